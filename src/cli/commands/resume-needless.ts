import type { StackStatus } from "../../core/state/status/status-document.ts";
import type { CommandRun, InvocationOf } from "../invocation/invocation.ts";
import { showDocument } from "../output/document.ts";
import { EXIT_CODES } from "../output/exit-code.ts";
import { printable } from "../terminal/line.ts";
import { readStatuses } from "./status.ts";
import { renderSuspension, resume, type SuspensionResult } from "./suspend.ts";

/** `resume --needless`. @throws {ClusterError} */
export async function resumeNeedless(invocation: InvocationOf<"resume">): Promise<number> {
  await invocation.checkCluster();
  return endNeedlessRollbacks(invocation, await readStatuses(invocation), async (name) => {
    const named = invocation.select(invocation.loaded.stacks.filter((each) => each.name === name));
    const [outcome] = await named.withEachStack(async ({ stack }) => resume(stack));
    return { stack: name, suspension: undefined, ...outcome };
  });
}

/**
 * Resumes each stack whose rollback was needless, and names those that stay rolled back. A suspended one stays,
 * because `resume` would end its suspension instead.
 */
export async function endNeedlessRollbacks(
  { command, context }: CommandRun<"resume">,
  statuses: readonly StackStatus[],
  resumeOne: (name: string) => Promise<SuspensionResult>,
): Promise<number> {
  const stacks: object[] = [];
  for (const { name, needlessRollback, rollback, suspended } of statuses) {
    if (rollback === undefined) continue;
    const isEnded = needlessRollback === true && (suspended?.manual ?? suspended === undefined);
    const result = isEnded ? await resumeOne(name) : undefined;
    const { rollback: { failure, isEnded: hasEnded = false } = {} } = result ?? {};
    stacks.push({ name, [hasEnded ? "endedRollbackTo" : "rolledBackTo"]: rollback.to, failure });
    const stays = `${name}: stays rolled back; see lockstep status ${name}`;
    // A later stack may fail, so each is printed at once.
    if (command.output === "json") continue;
    context.stdout(result ? renderSuspension(result, "text") : `${printable(stays)}\n`);
  }
  showDocument(command, { stacks }, context, () => (stacks[0] ? "" : "no stack is rolled back\n"));
  return EXIT_CODES.success;
}
