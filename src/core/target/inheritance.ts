import type { StoredRollback } from "../state/holds/stored-rollback.ts";
import { indexOfRollout, withChildrenOnly } from "../state/rollback/tree-history.ts";
import type { RollbackStatus } from "../state/status/incident-status.ts";
import type { RolloutRecord } from "../state/status/rollout-record.ts";
import type { ActivationFacts, HistoryAtTarget, PinForChildren } from "./facts.ts";
import type { StackHold } from "./holds.ts";
import { findHold } from "./holds.ts";

type Facts = ActivationFacts<{ readonly commit: string }>;

/**
 * The rollback and window that apply to a stack, its own or its ancestors'. Its children inherit them.
 * @param commit The commit that the stack runs.
 */
export function findPinForChildren(
  facts: Facts,
  commit: string | undefined,
  isAtTip: boolean,
): PinForChildren {
  const { holds, rollouts, origin } = facts;
  const { rollback } = findHold(holds, "rollback") ?? {};
  const window = findHold(holds, "window");
  const ownRollback = rollback && {
    rolledBackAt: rollback.since,
    rollback: statusOf(rollback, facts.parent),
  };
  const rolledBack: PinForChildren | undefined =
    ownRollback ?? (isAtTip ? inheritRollback(facts, commit) : findEndedRollback(rollouts, commit));
  const windowHold = window ? windowHoldOf(window) : inheritWindow(facts);
  const history = rolledBack && (rolledBack.history ?? splitAtTarget(facts, commit));
  const isBehindTip = window !== undefined || isCommitBehindTip(facts);
  return {
    ...(rolledBack && { ...rolledBack, history }),
    ...(isBehindTip && { isBehindTip }),
    ...(windowHold && { window: windowHold }),
    overrodeWindow: facts.windows === "overridden",
    origin,
  };
}

/** Whether a child's commit is not the newest, because an ancestor's window holds a later one. */
export function isCommitBehindTip({ stack, parent }: Pick<Facts, "stack" | "parent">): boolean {
  return stack.parent?.sharesCommit === true && parent?.isBehindTip === true;
}

/**
 * The parent's rollback, if this child follows it. A child with its own repository or ref follows
 * only to a commit that it rolled out before that rollback, or in a rollback.
 */
export function inheritRollback(
  { stack, parent, rollouts }: Pick<Facts, "stack" | "parent" | "rollouts">,
  commit: string | undefined,
): PinForChildren | undefined {
  const { rolledBackAt, rollback, history } = parent ?? {};
  if (rolledBackAt === undefined || stack.parent === undefined) return undefined;
  const follows =
    stack.parent.sharesCommit ||
    rollouts.some(
      (each) =>
        each.commit === commit && (each.start <= rolledBackAt || each.trigger === "rollback"),
    );
  if (!follows) return undefined;
  const inheritedFrom = rollback?.inheritedFrom ?? stack.parent.name;
  if (rollback === undefined) return { rolledBackAt, history };
  const { awaitedFix: _, ...shared } = rollback;
  const own = { ...shared, to: commit ?? rollback.to, inheritedFrom };
  return { rolledBackAt, rollback: own, history };
}

/**
 * The rollout that a child ran when its parent was last at the target of its rollback. A child
 * stays at the last commit that changed it, so that rollout may be of an earlier commit.
 */
export function findRolloutBefore(
  { undone, kept }: HistoryAtTarget,
  rollouts: readonly RolloutRecord[],
): RolloutRecord | undefined {
  const [firstUndone, targetEnd = ""] = [undone.at(-1), kept[0]?.end];
  return rollouts.find(({ commit, start, trigger }) => {
    // A later rollout counts only if it caught up with the target, as after a suspension.
    const isKept = kept.some((each) => each.commit === commit);
    if (start > targetEnd && (!isKept || trigger === "rollback")) return false;
    if (firstUndone === undefined) return true;
    // An undone rollout may have returned to a commit that is kept.
    return start < firstUndone.start && (isKept || !undone.some((each) => each.commit === commit));
  });
}

/**
 * Treats an ended rollback as in effect while its rollout is the newest and its commit is active.
 * The stack would otherwise run the old hooks, and prune the data that the rollback kept.
 */
function findEndedRollback(
  [newest]: readonly RolloutRecord[],
  commit: string | undefined,
): PinForChildren | undefined {
  const isAtRolledBackRevision = newest?.trigger === "rollback" && newest.commit === commit;
  return isAtRolledBackRevision ? { rolledBackAt: newest.start } : undefined;
}

/** `undefined` if the history no longer has the rollout of `commit`. */
function splitAtTarget(
  { childRollouts, holds, rollouts }: Facts,
  commit: string | undefined,
): HistoryAtTarget | undefined {
  const { rollback } = findHold(holds, "rollback") ?? {};
  if (rollback?.span !== undefined) {
    const history = withChildrenOnly(rollouts, childRollouts);
    const from = Math.max(0, indexOfRollout(history, rollback.span.from));
    const to = indexOfRollout(history, rollback.span.to);
    return to < 0 ? undefined : { undone: history.slice(from, to), kept: history.slice(to) };
  }
  // The newest records may be those of this rollback.
  const first = rollouts.findIndex((each) => each.commit !== commit || each.trigger !== "rollback");
  const earlier = rollouts.slice(Math.max(0, first));
  const index = earlier.findIndex(
    (each) =>
      each.commit === commit &&
      each.outcome === "succeeded" &&
      (rollback === undefined || each.inputs === rollback.toInputs),
  );
  return index < 0 ? undefined : { undone: earlier.slice(0, index), kept: earlier.slice(index) };
}

function inheritWindow({ stack, parent }: Facts): PinForChildren["window"] {
  if (parent?.window === undefined || stack.parent === undefined) return undefined;
  const status = { inheritedFrom: stack.parent.name, ...parent.window.status };
  return { ...parent.window, status };
}

function windowHoldOf({ status, difference }: StackHold<"window">): PinForChildren["window"] {
  if (difference === "pending") return undefined;
  if (difference === "unknown") return { status, stacks: new Set(), mayChangeAll: true };
  return { status, stacks: difference };
}

/** A rollback that outlasts the parent's is shown as the child's own, so that it is still reported. */
function statusOf(rollback: StoredRollback, parent: PinForChildren | undefined): RollbackStatus {
  const {
    toInputs: _,
    fromInputs: __,
    seen: ___,
    follows: ____,
    span: _____,
    inheritedFrom,
    ...own
  } = rollback;
  const isRequested = inheritedFrom !== undefined && parent?.request?.rollback.since === own.since;
  return isRequested ? { ...own, inheritedFrom } : own;
}
