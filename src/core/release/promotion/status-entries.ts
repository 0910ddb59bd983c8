import type { StackConfig } from "../../config/agent-config.ts";
import { followsBranch } from "../../config/git/ref.ts";
import { hideValues } from "../../edits/proposals/private-values.ts";
import type { Footprint } from "../../manifests/files/footprint.ts";
import { folderOf } from "../../manifests/files/source-tree.ts";
import type { ReportedCommit, ReportedStack, StatusFile } from "../../report/fleet/status-file.ts";
import { describeStack } from "../../report/messages/overview.ts";
import type { StoredMessage } from "../../rollout/messages/arguments.ts";
import { wordsOf } from "../../rollout/messages/message.ts";
import type { StackStatus } from "../../state/status/status-document.ts";
import { isOpenDrift } from "../../state/status/status-predicates.ts";
import { assess, isHeld } from "../../state/verdict/assessment.ts";
import type { PromotionCandidate } from "./candidate-log.ts";
import { shorterPeriod } from "./soak.ts";

const VERSIONS_MAX = 500;
const PATHS_MAX = 10;

/**
 * A stack's line in the status file. It has no value of a drifted field.
 * @param hide Hides the values that must stay out of Git.
 */
export function toReportedStack(
  status: StackStatus,
  facts: {
    readonly mode: StackConfig["mode"];
    readonly isHealthy: boolean;
    readonly commitUrl: string | undefined;
    readonly hide: (text: string) => string;
  },
): ReportedStack {
  const { name, objects, parent, revision } = status;
  const { commitUrl, hide, isHealthy, mode } = facts;
  const drift = status.drift.filter(isOpenDrift).map((each) => hideValues(each));
  const { cause, group, state } = describeStack({ status: { ...status, drift }, mode });
  const versions = objects
    .filter(({ version }) => version.declared !== null || version.running.length > 0)
    .slice(0, VERSIONS_MAX)
    .map(({ id, version: { declared, notStarted = [], running } }) => {
      const wanted = declared && hide(declared);
      // A private version may replace one that came from an earlier value of the same variable.
      const show = wanted === declared ? hide : () => `${wanted}`;
      return {
        id,
        running: running.filter((each) => !notStarted.includes(each)).map(show),
        wanted,
      };
    });
  return {
    name,
    ...(parent !== undefined && { parent }),
    commit: revision,
    ...(commitUrl !== undefined && { commitUrl }),
    // Released readers reject a file with another value.
    verdict: group === "approval" ? "on-hold" : group,
    ...(group === "approval" && { approval: true }),
    ...(isHeld(status, assess(status, mode)) && { held: true }),
    ...(group !== "in-sync" && { cause: hide(cause || state) }),
    ...(!isHealthy && { unhealthy: true }),
    versions,
    drifted: new Set(drift.map(({ id }) => id)).size,
  };
}

export function toReportedHold(
  hold: StoredMessage | undefined,
): Pick<StatusFile, "heldStack" | "hold"> {
  return { ...(hold && { hold: wordsOf(hold) }), ...(hold?.stack && { heldStack: hold.stack }) };
}

/** What places a top-level stack in the waves. */
export function toReportedWave(
  { promote, source }: StackConfig,
  status: StackStatus["promotion"],
): Pick<StatusFile, "branch" | "promotion"> {
  const {
    interruption,
    why,
    proposal: _,
    reportBranches: __,
    failureNotified: ___,
    ...rest
  } = status ?? {};
  // An interruption may quote private values, and so may its message.
  const current = { ...rest, ...(why && interruption === undefined && { why }) };
  return {
    ...(followsBranch(source) && { branch: source.branch }),
    ...(promote && { promotion: { branch: promote.branch, ...current } }),
  };
}

/** Folders stand in for a long list of paths, and for a path that must stay out of Git. */
export function toReportedPaths(paths: Footprint, hide: (text: string) => string): Footprint {
  const shown = paths.map((each) => (hide(each) === each ? each : "."));
  if (shown.length <= PATHS_MAX) return shown;
  const depth = Math.max(...shown.map((each) => each.split("/").length));
  const shorter = shown.map((each) => (each.split("/").length === depth ? folderOf(each) : each));
  return toReportedPaths([...new Set(shorter)], hide);
}

function timeText(timeMs: number): string {
  return new Date(timeMs).toISOString();
}

export function toReportedCommit(candidate: PromotionCandidate): ReportedCommit {
  const { commit, fetchedAtMs, periods, skipped, undone } = candidate;
  const period = shorterPeriod(periods?.running, periods?.ended);
  return {
    commit,
    fetchedAt: timeText(fetchedAtMs),
    ...(period && { healthy: { from: timeText(period.fromMs), to: timeText(period.toMs) } }),
    ...(skipped && { skipped }),
    ...(undone && { undone }),
  };
}
