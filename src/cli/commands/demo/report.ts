import { reportPaths } from "../../../core/report/plan.ts";
import type { Playing } from "./playing.ts";

/** Between two looks at the ledger, in milliseconds. */
const LOOK_MS = 50;

/** The report for people at the tip of the ledger, with the command that shows it. */
interface ShownReport {
  readonly command: string;
  readonly text: string;
}

/** Waits until the report names a field manager; the deadline of the act ends it. */
export async function readReport(playing: Playing, manager: string): Promise<ShownReport> {
  const { config, clusterName, ports } = playing.stack.setup;
  const { branch, path } = config.reports;
  const { markdown } = reportPaths({ path, cluster: clusterName, stack: config.name });
  for (;;) {
    const text = (await ports.ledger.readFiles([markdown])).get(markdown) ?? "";
    if (text.includes(manager)) return { command: `git show ${branch}:${markdown}`, text };
    await playing.pause(LOOK_MS);
  }
}

/** What comes before the picture of the order, which only a forge can draw. */
export function excerptReport(markdown: string): string {
  const [text = ""] = markdown.split("\n## Order\n");
  return text.trimEnd();
}

/** The rows of a report's tables that name somebody, without the rest. */
export function rowsNaming(manager: string, markdown: string): readonly string[] {
  return markdown.split("\n").filter((line) => line.startsWith("|") && line.includes(manager));
}
