import type { ChangedStacks } from "../../../core/changes/content.ts";
import type { Declarations } from "../../../core/children/declarations/declarations.ts";
import { declaresChildren } from "../../../core/children/settings/names.ts";
import { WINDOW_TRAILER, type WindowCalendar } from "../../../core/config/windows/calendar.ts";
import { hasTrailer } from "../../../core/model/base/trailer.ts";
import { parseRollouts } from "../../../core/state/records/rollout-history.ts";
import type { WindowHoldStatus } from "../../../core/state/status/incident-status.ts";
import type { CommitWithInputs } from "../../../core/state/status/rollout-record.ts";
import { type RolloutRecord, STACK_PREFIX } from "../../../core/state/status/rollout-record.ts";
import type { StackStatus } from "../../../core/state/status/status-document.ts";
import type { ActivationFacts } from "../../../core/target/facts.ts";
import type { StackHold } from "../../../core/target/holds.ts";
import { inheritRollback, isCommitBehindTip } from "../../../core/target/inheritance.ts";
import type { StackSetup } from "../../runtime/setup.ts";
import { isKnownUnchanged } from "../../source/comparer.ts";
import type { LoadedRevision } from "../../source/revision.ts";
import type { HoldContext } from "./context.ts";
import { ReleasedChildren } from "./released-children.ts";
import { findSuspension } from "./stored.ts";

type Windows = ActivationFacts<unknown>["windows"];

/** Without a hold, the windows are as the text says. */
type WindowDecision = Windows | StackHold<"window">;

interface Deps extends HoldContext {
  readonly releasedChildren: ReleasedChildren;
}

/** The newest valid revision, which the windows may hold back. */
interface Candidate extends CommitWithInputs {
  readonly message: string;
  readonly declarations: Declarations | undefined;
  readonly contentDigest: () => string;
  /** Whether a commit trailer let this commit through an ancestor stack's closed window. */
  readonly areAncestorWindowsOverridden: boolean;
}

/** Keeps a stack at its last rollout while its windows are closed. Async methods throw `ClusterError`. */
export class WindowHold {
  isPreview = false;
  /** As of the last review. */
  hold: StackHold<"window"> | undefined;
  readonly releasedChildren: ReleasedChildren;
  readonly #deps: Deps;

  constructor(context: HoldContext) {
    this.releasedChildren = new ReleasedChildren(context);
    this.#deps = { ...context, releasedChildren: this.releasedChildren };
  }

  /** What the calendar says now, whatever the stack runs. */
  get isClosed(): boolean {
    return this.#closedWindow !== undefined;
  }

  /** Children that follow commits which this stack does not run get their new settings once its window opens. */
  get holdOfDeclarations(): StackHold | undefined {
    const closed = this.#deps.state.current?.content.childrenAhead && this.#closedWindow;
    return closed && { cause: "window-of-declarations", endsAtMs: endTimeOf(closed) };
  }

  /** Returns a function that tells whether the windows, if they are open now, have closed since. */
  watchForClosing(): () => boolean {
    const wasClosed = this.isClosed;
    return () => !wasClosed && this.isClosed;
  }

  async review(newest: LoadedRevision | undefined): Promise<Windows> {
    const decision = await this.#decide(newest);
    this.hold = typeof decision === "string" ? undefined : decision;
    return typeof decision === "string" ? decision : "closed";
  }

  async wouldHold(revision: LoadedRevision | undefined): Promise<boolean> {
    return typeof (await this.#decide(revision)) !== "string";
  }

  get #closedWindow(): StackStatus["closedWindow"] {
    return findClosedWindow(this.#deps.setup, this.#deps.registry.calendar).closedWindow;
  }

  async #decide(revision: LoadedRevision | undefined): Promise<WindowDecision> {
    const { loader, parentPin, setup, state } = this.#deps;
    const { config: stack } = setup;
    if (!revision || this.isPreview || stack.parent?.isRemoved || !this.isClosed) return "open";
    const { commit, inputsId: inputs, checkout } = revision;
    const parent = parentPin();
    if (inheritRollback({ stack, parent, rollouts: state.rollouts }, commit)) return "open";
    const { declarations, desired, message } = checkout;
    const candidate = {
      commit,
      inputs,
      message,
      declarations,
      contentDigest: () => loader.digestContent(desired),
      areAncestorWindowsOverridden: parent?.overrodeWindow === true,
    };
    return decideWindow(candidate, this.#deps);
  }
}

/** Decides whether a revision may become active although the calendar is closed. */
async function decideWindow(candidate: Candidate, deps: Deps): Promise<WindowDecision> {
  const { config, ports } = deps.setup;
  const { content } = await deps.state.read();
  const records = parseRollouts(content.rollouts);
  const [newestRollout] = records;
  // A released child is ahead of its ancestors, so its commit is part of none of their rollouts.
  const isAncestorRolloutPending =
    deps.parentPin()?.isReleased !== true &&
    deps.state.ancestorHistories.some(
      ([each]) => each && isStillPendingFor(each, newestRollout, config),
    );
  // The ancestor's rollout has then continued without this stack.
  const wasSkipped = isAncestorRolloutPending && (await wasSuspended(deps));
  const hasBegunInAncestor =
    candidate.areAncestorWindowsOverridden || (isAncestorRolloutPending && !wasSkipped);
  const isSpent = isTrailerSpent(candidate, records, hasBegunInAncestor, deps);
  const message = isSpent ? "" : candidate.message;
  // An ancestor's rollout that has begun may finish, so the inherited windows do not apply to it.
  const windows = config.windows?.filter((each) => !hasBegunInAncestor || !each.inheritedFrom);
  const verdict = deps.registry.calendar.assess({ ...config, windows }, ports.clock.now(), message);
  if (verdict.kind !== "closed") {
    return candidate.areAncestorWindowsOverridden ? "overridden" : verdict.kind;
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
  if (isKnownUnchanged(difference)) return "closed";
  if (verdict.mayOverride && !isSpent && (await hasEarlierOverride(candidate, deps))) {
    return "overridden";
  }
  if (verdict.mayOverride && declaresChildren(config)) {
    await deps.unchanged.readHeld(begunRollout?.commit ?? "", candidate.commit, (each) =>
      each.toLowerCase().includes(WINDOW_TRAILER.toLowerCase()),
    );
  }
  const mayRelease = verdict.mayOverride && content.rollback === undefined;
  const heldStacks = [...(typeof difference === "string" ? [] : difference)].filter(
    (name) => !mayRelease || deps.setup.stacks.current.get(name)?.parent?.sharesCommit !== true,
  );
  const status = {
    ...statusOf(verdict, wasSkipped),
    ...findIgnoredOverride(message, heldStacks, config),
  };
  const isUndecided = typeof difference === "string";
  return {
    cause: "window",
    at: begunRollout,
    endsAtMs: endTimeOf(status),
    isUndecided,
    difference,
    status,
  };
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

/** `undefined` if the calendar has no next opening. */
function endTimeOf({ opensAt }: Pick<WindowHoldStatus, "opensAt">): number | undefined {
  return Date.parse(opensAt) || undefined;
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

/** Whether the stack is suspended, or was while its windows were closed. */
async function wasSuspended(context: HoldContext): Promise<boolean> {
  const { suspended, window } = (await context.state.readStatus()) ?? {};
  const suspensions = [findSuspension(context)?.suspension, suspended];
  return suspensions.some((each) => each && !("manual" in each)) || window?.wasSuspended === true;
}

/** Whether an ancestor's unfinished rollout has not reached this stack yet. */
function isStillPendingFor(
  { outcome, start, held = [] }: RolloutRecord,
  newestOwnRollout: RolloutRecord | undefined,
  { name, parent }: Deps["setup"]["config"],
): boolean {
  const names = [name, ...(parent?.lineage ?? [])];
  const isHeld = outcome === "failed" && names.some((each) => held.includes(STACK_PREFIX + each));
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
