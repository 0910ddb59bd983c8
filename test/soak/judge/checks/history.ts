import type { Evidence } from "../evidence/evidence.ts";
import type { Output } from "../evidence/outputs.ts";
import type { Verdict, Violation } from "../verdict.ts";

const WARNING = /commit \w+ is not a descendant of the previous commit [^"]+/;

/** Checks that no replica warns of a rewritten history. A run only adds commits, and never pushes by force. */
export async function checkHistory(
  { journal }: Pick<Evidence, "journal">,
  logLines: AsyncIterable<Output> | Iterable<Output>,
): Promise<Verdict> {
  const violations: Violation[] = [];
  let lineCount = 0;
  for await (const { text, object, atMs, agent, auditId } of logLines) {
    lineCount += 1;
    const [message] = WARNING.exec(text) ?? [];
    if (message !== undefined) violations.push({ object, atMs, agent, auditId, message });
  }
  return {
    rule: "no warning of a rewritten history",
    cases: { commits: journal.pushes.length, "log lines": lineCount },
    violations,
  };
}
