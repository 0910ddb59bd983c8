import type { Declarations } from "../../core/children/declarations/declarations.ts";
import { declaresChildren } from "../../core/children/settings/names.ts";
import { WINDOW_TRAILER, type WindowCalendar } from "../../core/config/windows/calendar.ts";
import { hasTrailer } from "../../core/model/base/trailer.ts";
import { parseRollouts } from "../../core/state/records/rollout-history.ts";
import { parseRollback } from "../../core/state/records/stored-rollback.ts";
import type { WindowHoldStatus } from "../../core/state/status/incident-status.ts";
import { HELD_STACK_PREFIX, type RolloutRecord } from "../../core/state/status/rollout-record.ts";
import type { StackStatus } from "../../core/state/status/status-document.ts";
import type {
  ChangedStacks,
  CommitWithInputs,
  PinForChildren,
  WindowDecision,
} from "../../core/target/facts.ts";
import { isCommitBehindTip } from "../../core/target/inheritance.ts";
import type { UnchangedCommits } from "../changes/unchanged-commits.ts";
import type { StackSetup } from "../runtime/setup.ts";
import type { InheritingStateStore } from "../state/inheriting-store.ts";
import { type Comparer, isKnownUnchanged } from "./comparer.ts";
import type { StackInputs } from "./inputs.ts";
import type { ReleasedChildren } from "./released-children.ts";

interface Deps {
  readonly unchanged: UnchangedCommits;
  readonly setup: Pick<StackSetup, "config" | "ports" | "stacks">;
  readonly state: Pick<
    InheritingStateStore,
    "read" | "readStatus" | "ancestorHistories" | "suspension"
  >;
  readonly inputs: Pick<StackInputs, "current" | "readLastApplied" | "idOf">;
  readonly comparer: Comparer;
  readonly releasedChildren: Pick<ReleasedChildren, "listChangedBy">;
  readonly calendar: WindowCalendar;
  readonly parentPin: () => PinForChildren | undefined;
}

/** The newest valid revision, which the windows may hold back. */
interface Candidate extends CommitWithInputs {
  readonly message: string;
  readonly declarations: Declarations | undefined;
  readonly contentDigest: () => string;
  /** Whether a commit trailer let this commit through an ancestor stack's closed window. */
  readonly areAncestorWindowsOverridden: boolean;
}

/** Decides whether a revision may become active, given the stack's windows. @throws {ClusterError} */
export async function decideWindow(candidate: Candidate, deps: Deps): Promise<WindowDecision> {
  const { config, ports } = deps.setup;
  const nowMs = ports.clock.now();
  const modeAllowsWrites = !["observe", "off"].includes(config.mode);
  if (!modeAllowsWrites || deps.calendar.assess(config, nowMs, "").kind === "open") {
    return { kind: "open" };
  }
  const { content } = await deps.state.read();
  const records = parseRollouts(content.rollouts);
  const [newestRollout] = records;
  // A released child is ahead of its ancestors, so its commit is part of none of their rollouts.
  const isAncestorRolloutPending =
    deps.parentPin()?.isReleased !== true &&
    deps.state.ancestorHistories.some(
      ([each]) => each && isStillPendingFor(each, newestRollout, config),
    );
  const wasSkipped = await wasSkippedByAncestorRollout(isAncestorRolloutPending, deps.state);
  const hasBegunInAncestor =
    candidate.areAncestorWindowsOverridden || (isAncestorRolloutPending && !wasSkipped);
  const isSpent = isTrailerSpent(candidate, records, hasBegunInAncestor, deps);
  const message = isSpent ? "" : candidate.message;
  // An ancestor's rollout that has begun may finish, so the inherited windows do not apply to it.
  const windows = config.windows?.filter((each) => !hasBegunInAncestor || !each.inheritedFrom);
  const verdict = deps.calendar.assess({ ...config, windows }, nowMs, message);
  if (verdict.kind !== "closed") {
    return candidate.areAncestorWindowsOverridden ? { kind: "overridden" } : verdict;
  }
  return decideClosed({ candidate, message, isSpent, records, verdict, wasSkipped }, deps);
}

interface ClosedWindow {
  readonly candidate: Candidate;
  /** The candidate's message, unless its trailer is spent. */
  readonly message: string;
  readonly isSpent: boolean;
  readonly records: readonly RolloutRecord[];
  readonly verdict: Parameters<typeof statusOf>[0];
  readonly wasSkipped: boolean;
}

async function decideClosed(closed: ClosedWindow, deps: Deps): Promise<WindowDecision> {
  const { candidate, isSpent, message, records, verdict, wasSkipped } = closed;
  const { config } = deps.setup;
  const { content } = await deps.state.read();
  const { begunRollout, difference: own } = await compareWithBegunRollout(
    candidate,
    records[0],
    deps,
  );
  // A return to the declaration that this stack runs is a change for a child that has left it.
  const redeclared = await deps.releasedChildren.listChangedBy(candidate.declarations);
  const isComplete = typeof own === "string" || redeclared.every((name) => own.has(name));
  const difference = isComplete ? own : new Set([...own, ...redeclared]);
  if (isKnownUnchanged(difference)) return { kind: "unchanged" };
  if (verdict.mayOverride && !isSpent && (await hasEarlierOverride(candidate, deps))) {
    return { kind: "overridden" };
  }
  if (verdict.mayOverride && declaresChildren(config)) {
    await deps.unchanged.readHeld(begunRollout?.commit ?? "", candidate.commit, (each) =>
      each.toLowerCase().includes(WINDOW_TRAILER.toLowerCase()),
    );
  }
  const mayRelease = verdict.mayOverride && parseRollback(content.rollback) === undefined;
  const heldStacks = [...(typeof difference === "string" ? [] : difference)].filter(
    (name) => !mayRelease || deps.setup.stacks.current.get(name)?.parent?.sharesCommit !== true,
  );
  const status = {
    ...statusOf(verdict, wasSkipped),
    ...findIgnoredOverride(message, heldStacks, config),
  };
  return { kind: "held", begunRollout, difference, status };
}

/**
 * An override trailer counts only for the commit's first rollout, not for a later change of inputs or a
 * return to the commit after a rollback. A later change of the stack cancels it, unless its rollout has begun.
 */
function isTrailerSpent(
  candidate: Candidate,
  records: readonly RolloutRecord[],
  hasBegunInAncestor: boolean,
  { parentPin, setup }: Deps,
): boolean {
  if (records.some(({ commit }) => commit === candidate.commit)) return true;
  const parent = parentPin();
  const { mayChangeAll, stacks } = parent?.window ?? {};
  const mayChangeLater = mayChangeAll === true || stacks?.has(setup.config.name) !== false;
  return (
    !hasBegunInAncestor && mayChangeLater && isCommitBehindTip({ stack: setup.config, parent })
  );
}

/** Whether an earlier commit has an unused trailer, and neither the stack nor a descendant has changed since. */
async function hasEarlierOverride(
  candidate: Candidate,
  { comparer, setup: { config }, unchanged }: Deps,
): Promise<boolean> {
  const content = candidate.contentDigest();
  const found = await unchanged.findWindowOverride(candidate.commit, content);
  if (found === undefined) return false;
  if (!declaresChildren(config)) return true;
  const before = { commit: found.id, inputs: candidate.inputs };
  return isKnownUnchanged(await comparer.compare(before, candidate, { countsUnknown: true }));
}

interface Comparison {
  readonly begunRollout: CommitWithInputs | undefined;
  readonly difference: ChangedStacks;
}

async function compareWithBegunRollout(
  candidate: Candidate,
  newest: RolloutRecord | undefined,
  deps: Deps,
): Promise<Comparison> {
  const { config } = deps.setup;
  // For a stack without children, compare with the digest in the rollout's record, which saves rendering
  // that commit.
  if (!declaresChildren(config) && newest?.content === candidate.contentDigest()) {
    return compareModeAnnotations(candidate, deps);
  }
  const begunRollout = await findBegunRollout(newest, deps);
  if (begunRollout === undefined) return { begunRollout, difference: new Set([config.name]) };
  const difference = await deps.comparer.compare(begunRollout, candidate);
  if (isKnownUnchanged(difference) || !declaresChildren(config)) {
    return { begunRollout, difference };
  }
  // Invalid files of a child hold no commit. But while it is held, that child is not in sync either.
  const options = { countsUnknown: true };
  return {
    begunRollout,
    difference: await deps.comparer.compare(begunRollout, candidate, options),
  };
}

/**
 * Looks for a changed mode annotation when the content digests are equal. The digest omits that
 * annotation for manifests that depend on inputs, and changing it begins no rollout. So a candidate
 * with the same inputs is compared with the recorded commit. If that fails, it counts as unchanged.
 */
async function compareModeAnnotations(
  candidate: Candidate,
  { state, inputs, comparer }: Deps,
): Promise<Comparison> {
  const unchanged = { begunRollout: undefined, difference: new Set<string>() };
  const { revision } = (await state.read()).content;
  if (candidate.inputs === undefined || revision === "") return unchanged;
  const recorded = await withLastAppliedInputs(revision, inputs);
  if (recorded.inputs !== candidate.inputs) return unchanged;
  const difference = await comparer.compare(recorded, candidate);
  // The commit that removed a child is recorded too, but has no files for it.
  const hasFailed =
    difference === "unknown" ||
    (!isKnownUnchanged(difference) &&
      (await comparer.render(revision, inputs.current)) === "invalid");
  return hasFailed ? unchanged : { begunRollout: recorded, difference };
}

async function withLastAppliedInputs(
  commit: string,
  inputs: Deps["inputs"],
): Promise<CommitWithInputs> {
  const applied = await inputs.readLastApplied();
  return { commit, inputs: applied && (await inputs.idOf(applied.options)) };
}

/**
 * Finds an override trailer that had no effect, because the commit is held anyway. Only a trailer that
 * names this stack, an ancestor or a descendant that stays held is reported.
 */
function findIgnoredOverride(
  message: string,
  heldStacks: readonly string[],
  { name, parent }: Deps["setup"]["config"],
): Pick<WindowHoldStatus, "ignoredOverride"> {
  const namedStack = [name, ...(parent?.lineage ?? []), ...heldStacks].find(
    (each) => message.includes(each) && hasTrailer(message, WINDOW_TRAILER, each),
  );
  return namedStack === undefined ? {} : { ignoredOverride: namedStack };
}

/**
 * Checks the configured windows, without a request, and returns a status's `closedWindow` field.
 * @param message The commit message, whose trailer may override the windows.
 */
export function findClosedWindow(
  { config, ports }: Pick<StackSetup, "config" | "ports">,
  calendar: WindowCalendar,
  message = "",
): Pick<StackStatus, "closedWindow"> {
  if (["observe", "off"].includes(config.mode)) return {};
  const verdict = calendar.assess(config, ports.clock.now(), message);
  if (verdict.kind !== "closed") return {};
  return { closedWindow: { opensAt: statusOf(verdict, false).opensAt } };
}

/** What the calendar says now, whatever pins the stack. */
export function isClosedNow(
  setup: Pick<StackSetup, "config" | "ports">,
  calendar: WindowCalendar,
): boolean {
  return findClosedWindow(setup, calendar).closedWindow !== undefined;
}

/** Returns a function that tells whether the windows, if they are open now, have closed since. */
export function watchForClosing(
  setup: Pick<StackSetup, "config" | "ports">,
  calendar: WindowCalendar,
): () => boolean {
  const wasClosed = isClosedNow(setup, calendar);
  return () => !wasClosed && isClosedNow(setup, calendar);
}

function statusOf(
  {
    opensAtMs,
    mayOverride,
  }: { readonly opensAtMs: number | undefined; readonly mayOverride: boolean },
  wasSkipped: boolean,
): WindowHoldStatus {
  const opensAt = opensAtMs === undefined ? "" : new Date(opensAtMs).toISOString();
  return { opensAt, mayOverride, ...(wasSkipped && { wasSuspended: true }) };
}

/**
 * Whether an ancestor's rollout continued without this stack, because the stack was suspended while its
 * windows were closed.
 */
async function wasSkippedByAncestorRollout(
  isAncestorRolloutPending: boolean,
  state: Deps["state"],
): Promise<boolean> {
  if (!isAncestorRolloutPending) return false;
  const { suspended, window } = (await state.readStatus()) ?? {};
  const isSuspended = [state.suspension, suspended].some((each) => each && !("manual" in each));
  return isSuspended || window?.wasSuspended === true;
}

/** Whether an ancestor's unfinished rollout has not reached this stack yet. */
function isStillPendingFor(
  { outcome, start, held = [] }: RolloutRecord,
  newestOwnRollout: RolloutRecord | undefined,
  { name, parent }: Deps["setup"]["config"],
): boolean {
  const names = [name, ...(parent?.lineage ?? [])];
  const isHeld =
    outcome === "failed" && names.some((each) => held.includes(HELD_STACK_PREFIX + each));
  return (outcome === "in-progress" || isHeld) && start > (newestOwnRollout?.start ?? "");
}

/**
 * Finds the commit and inputs at which a held stack stays: those of its newest rollout. Prefers the
 * commit in the state ConfigMap if it has the same content, or if no rollout is recorded.
 */
async function findBegunRollout(
  newest: RolloutRecord | undefined,
  { state, inputs, comparer }: Deps,
): Promise<CommitWithInputs | undefined> {
  const { revision } = (await state.read()).content;
  if (newest === undefined) {
    // A revision is recorded even while all its objects are held, for example by another stack. Its
    // rollout has not begun in that case.
    const { objects = [] } = (await state.readStatus()) ?? {};
    const hasAppliedNothing =
      objects.length > 0 && objects.every((each) => each.appliedRevision === "");
    if (revision === "" || hasAppliedNothing) return undefined;
    return withLastAppliedInputs(revision, inputs);
  }
  if (revision === "" || newest.trigger === "rollback") return newest;
  const recorded = { commit: revision, inputs: newest.inputs };
  const difference = await comparer.compare(newest, recorded);
  // The comparison fails if a force-push removed the commit of an old rollout. The recorded commit
  // is then used, if it has rolled out completely.
  const succeededButIsIncomparable = difference === "unknown" && newest.outcome === "succeeded";
  return isKnownUnchanged(difference) ||
    (succeededButIsIncomparable && (await state.readStatus())?.rollout === "complete")
    ? recorded
    : newest;
}
