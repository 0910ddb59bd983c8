import { declaresChildren } from "../../core/config/children/tree.ts";
import { WINDOW_TRAILER, type WindowCalendar } from "../../core/config/windows/calendar.ts";
import { hasTrailer } from "../../core/model/base/trailer.ts";
import { parseRollouts } from "../../core/plan/inventory/rollout-history.ts";
import type { WindowHoldStatus } from "../../core/report/documents/incident-status.ts";
import {
  HELD_STACK_PREFIX,
  type RolloutRecord,
} from "../../core/report/documents/rollout-record.ts";
import type { StackStatus } from "../../core/report/documents/status-document.ts";
import type { StackSetup } from "../runtime/setup.ts";
import type { InheritingStateStore } from "../state/inheriting-store.ts";
import { type CommitWithInputs, type Comparer, type Difference, isSame } from "./comparer.ts";
import type { StackInputs } from "./inputs.ts";

interface Parts {
  readonly setup: Pick<StackSetup, "config" | "ports">;
  readonly state: Pick<
    InheritingStateStore,
    "read" | "readStatus" | "ancestorRollouts" | "suspension"
  >;
  readonly inputs: Pick<StackInputs, "readNewest" | "idOf">;
  readonly comparer: Comparer;
  readonly calendar: WindowCalendar;
}

/** The newest valid revision. */
interface Candidate extends CommitWithInputs {
  readonly message: string;
  readonly content: () => string;
  /** Whether an ancestor passes it on after a trailer has overridden the windows. */
  readonly isOverriddenByAncestor: boolean;
}

export type WindowDecision =
  | { readonly kind: "open" | "overridden" | "unchanged" }
  | {
      readonly kind: "held";
      /** Where the stack stays. `undefined` if it has applied nothing yet. */
      readonly point: CommitWithInputs | undefined;
      readonly difference: Difference;
      readonly status: WindowHoldStatus;
    };

/** Decides whether a revision may become active, given the stack's windows. @throws {ClusterError} */
export async function decideWindow(candidate: Candidate, parts: Parts): Promise<WindowDecision> {
  const { config, ports } = parts.setup;
  const nowMs = ports.clock.now();
  const isWriting = !["observe", "off"].includes(config.mode);
  if (!isWriting || parts.calendar.assess(config, nowMs, "").kind === "open") {
    return { kind: "open" };
  }
  const records = parseRollouts((await parts.state.read()).content.rollouts);
  const [newest] = records;
  // A trailer covers one rollout: not later changes of the inputs, nor a return after a rollback.
  const message = records.some(({ commit }) => commit === candidate.commit)
    ? ""
    : candidate.message;
  const isInAncestorRollout = parts.state.ancestorRollouts.some((each) =>
    isStillPendingFor(each, newest, config),
  );
  const isLeftOut = await wasLeftOut(isInAncestorRollout, parts.state);
  const hasBegunInAncestor =
    candidate.isOverriddenByAncestor || (isInAncestorRollout && !isLeftOut);
  const windows = config.windows?.filter((each) => !hasBegunInAncestor || !each.inheritedFrom);
  const verdict = parts.calendar.assess({ ...config, windows }, nowMs, message);
  if (verdict.kind !== "closed") {
    return candidate.isOverriddenByAncestor ? { kind: "overridden" } : verdict;
  }
  // For a stack without children, compare with the digest in the rollout's record, which saves rendering
  // that commit.
  if (!declaresChildren(config) && newest?.content === candidate.content()) {
    return { kind: "unchanged" };
  }
  const point = await findBegunRollout(newest, parts);
  const difference = point
    ? await parts.comparer.compare(point, candidate)
    : new Set([config.name]);
  if (isSame(difference)) return { kind: "unchanged" };
  const status = {
    ...statusOf(verdict, isLeftOut),
    ...findIgnoredOverride(message, difference, config),
  };
  return { kind: "held", point, difference, status };
}

/** The stack that a trailer of a held commit names, if it is this stack, an ancestor or a changed descendant. */
function findIgnoredOverride(
  message: string,
  difference: Difference,
  { name, parent }: Parts["setup"]["config"],
): Pick<WindowHoldStatus, "ignoredOverride"> {
  const changed = typeof difference === "string" ? [] : difference;
  const named = [name, ...(parent?.lineage ?? []), ...changed].find(
    (each) => message.includes(each) && hasTrailer(message, WINDOW_TRAILER, each),
  );
  return named === undefined ? {} : { ignoredOverride: named };
}

/**
 * The `closedWindow` field of a status, from the configuration alone.
 * @param message That of the commit in question, whose trailer may override the windows.
 */
export function findClosedWindow(
  { config, ports }: Parts["setup"],
  calendar: WindowCalendar,
  message = "",
): Pick<StackStatus, "closedWindow"> {
  if (["observe", "off"].includes(config.mode)) return {};
  const { parent, windows = [] } = config;
  // A parent holds its commit for all the children at that commit, even if the trailer names one of them.
  const asParent = parent?.sharesCommit === true && {
    ...config,
    name: parent.name,
    windows: windows.filter(({ inheritedFrom }) => inheritedFrom !== undefined),
  };
  const closed = (asParent ? [config, asParent] : [config])
    .map((each) => calendar.assess(each, ports.clock.now(), message))
    .find((each) => each.kind === "closed");
  return closed === undefined ? {} : { closedWindow: { opensAt: statusOf(closed, false).opensAt } };
}

function statusOf(
  {
    opensAtMs,
    mayOverride,
  }: { readonly opensAtMs: number | undefined; readonly mayOverride: boolean },
  isLeftOut: boolean,
): WindowHoldStatus {
  const opensAt = opensAtMs === undefined ? "" : new Date(opensAtMs).toISOString();
  return { opensAt, mayOverride, ...(isLeftOut && { wasSuspended: true }) };
}

/**
 * Whether an ancestor's rollout went on without this stack, because it has been suspended since its windows
 * closed.
 */
async function wasLeftOut(isInAncestorRollout: boolean, state: Parts["state"]): Promise<boolean> {
  if (!isInAncestorRollout) return false;
  const { suspended, window } = (await state.readStatus()) ?? {};
  const isSuspended = [state.suspension, suspended].some((each) => each && !("manual" in each));
  return isSuspended || window?.wasSuspended === true;
}

/** Whether an ancestor's unfinished rollout has not reached this stack yet. */
function isStillPendingFor(
  { outcome, start, held = [] }: RolloutRecord,
  own: RolloutRecord | undefined,
  { name, parent }: Parts["setup"]["config"],
): boolean {
  const names = [name, ...(parent?.lineage ?? [])];
  const isHeld =
    outcome === "failed" && names.some((each) => held.includes(HELD_STACK_PREFIX + each));
  return (outcome === "in-progress" || isHeld) && start > (own?.start ?? "");
}

/**
 * The commit and inputs of the newest rollout that has begun. If later commits did not change the stack,
 * the newest recorded one is used.
 */
async function findBegunRollout(
  newest: RolloutRecord | undefined,
  { state, inputs, comparer }: Parts,
): Promise<CommitWithInputs | undefined> {
  const { revision } = (await state.read()).content;
  if (newest === undefined) {
    // A revision is recorded even while all its objects are held, for example by another stack. It has not
    // begun in that case.
    const { objects = [] } = (await state.readStatus()) ?? {};
    const isNew = objects.length > 0 && objects.every((each) => each.appliedRevision === "");
    if (revision === "" || isNew) return undefined;
    const applied = await inputs.readNewest();
    return { commit: revision, inputs: applied && (await inputs.idOf(applied.options)) };
  }
  if (revision === "" || newest.trigger === "rollback") return newest;
  const recorded = { commit: revision, inputs: newest.inputs };
  const difference = await comparer.compare(newest, recorded);
  // The comparison fails if a force-push removed the commit of an old rollout.
  const isLost = difference === "unknown" && newest.outcome === "succeeded";
  return isSame(difference) || (isLost && (await state.readStatus())?.rollout === "complete")
    ? recorded
    : newest;
}
