import type { ClockPort } from "../../../src/ports/clock-port.ts";
import type { ReportBranchChange } from "../../../src/ports/report-branch-port.ts";
import { SYSTEM_CLOCK } from "../time/system-ports.ts";
import { git } from "./git-repository.ts";

/** The report branch in tests, and the path of its report. */
export const BRANCH = "lockstep/demo/shop";
export const REPORT_PATH = "drift-reports/demo/shop.md";

/** A clock that fires timers at once, so that retries do not wait. */
export const instantClock: ClockPort = {
  now: () => 1_700_000_000_000,
  after: (_, callback) => SYSTEM_CLOCK.after(0, callback),
  random: () => 0.5,
};

/** A report with this text. */
export function reportChange(text: string): ReportBranchChange {
  return { files: new Map([[REPORT_PATH, text]]), message: "Report drift" };
}

/** `git log` of the branch. */
export async function logOfBranch(
  folder: string,
  format: string,
  options: readonly string[] = [],
): Promise<string> {
  return (await git(folder, ["log", `--format=${format}`, ...options, BRANCH])).trim();
}

/** `path: text` of each file on the branch. */
export async function filesOnBranch(folder: string): Promise<readonly string[]> {
  const names = (await git(folder, ["ls-tree", "-r", "--name-only", BRANCH])).trim().split("\n");
  return await Promise.all(
    names.map(
      async (name) => `${name}: ${(await git(folder, ["show", `${BRANCH}:${name}`])).trimEnd()}`,
    ),
  );
}
