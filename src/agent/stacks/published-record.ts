import { hasTipFailed } from "../../core/target/target.ts";
import type { StackRecord } from "../../core/waits/record.ts";
import type { RunningStack } from "../children/running-stack.ts";
import type { SlowRequests } from "../runtime/slow-requests.ts";
import type { ActiveRevision } from "../target/tracker.ts";
/**
 * The record of a stack, whether it runs in this process or was opened only to be planned.
 * @param lastPass Absent until a pass has ended.
 */
export function publishRecord(
  stack: RunningStack & { readonly requests: Pick<SlowRequests, "hasLoopStopped"> },
  lastPass: { readonly revision?: ActiveRevision | undefined } | undefined,
): StackRecord {
  const { errors, source } = stack;
  const { active, target, tipRevision } = source;
  const isPinned = target.kind === "pinned";
  const isChosen =
    (active !== undefined && tipRevision === active) || isPinned || hasTipFailed(target.tip);
  const hasRun = lastPass !== undefined;
  return {
    config: stack.setup.config,
    origin: "here",
    hasAgent: !stack.requests.hasLoopStopped,
    // A parent may have to summarize thousands of children for it.
    get status() {
      return stack.status;
    },
    ownStatus: stack.ownStatus,
    hasRun,
    hasReported: isChosen && hasRun && (active === undefined || lastPass.revision === active),
    isFailing: errors.has("cluster") || errors.has("source"),
    allowsWrites: source.holds.allowsWrites,
    tip: target.tip,
    isPinned,
    pin: target.status,
    hasReviewedTip: source.hasReviewedTip,
    staysOutOf: (since) => source.holds.rollback.ofParent.staysOutOf(since),
    areWindowsClosed: target.areWindowsClosed,
    active,
    atTip: tipRevision,
    inputVersions: source.inputs.sourceVersions,
    hasNewVersion: source.chart.hasNewerThan(stack.ownStatus),
    rollouts: stack.rollouts.records,
    log: source.changes.log,
    changedBy: source.changedBy,
  };
}
