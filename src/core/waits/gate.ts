import { dequal } from "dequal";
import type { StackConfig } from "../config/agent-config.ts";
import { followSameRef } from "../config/stack-set.ts";
import { indexOfKey } from "../manifests/parsing/reassembly.ts";
import { findReachable } from "../model/base/collections.ts";
import type { Json, JsonObject } from "../model/object/json.ts";
import type { ObjectKey } from "../model/object/object-id.ts";
import type { ReasonCode } from "../rollout/verdict.ts";
import { STACK_PREFIX } from "../state/status/rollout-record.ts";
import type { ObjectStatus } from "../state/status/status-document.ts";
import { isSettled, withoutReady } from "../state/status/status-predicates.ts";
import { isStalled } from "../state/verdict/stuck-objects.ts";
import type { StackRecord } from "./record.ts";
import { listBehind, sharesInputs } from "./shared-inputs.ts";
import { awaitsWindow, type StacksView, type Wait } from "./view.ts";
/** The gate of `dependent` has a target in the stack `to`. */
export interface GateEdge {
  readonly kind: "gate";
  readonly to: StackConfig;
  readonly target: ObjectKey;
  readonly dependent: ObjectKey;
}

/** The target is left as it is, or it goes back only after its dependents. */
const NOT_AWAITED: ReadonlySet<string> = new Set<ReasonCode>([
  "HeldAfterUpgrade",
  "DependentFirst",
  "VersionAhead",
]);

/** Waits while the target's stack has a change of it still to roll out, or may have one. */
export function checkGate(edge: GateEdge, view: StacksView): Wait | undefined {
  const record = view.readObjects(edge.to);
  if (record.origin === "unknown") return notObserved(edge.to);
  const wait =
    findUnknownChange(record, view) ??
    findPinnedChange(record, edge.target, view) ??
    findUnfinishedChange(record, edge.target);
  return wait && !waitsForDependent(edge, record, view) ? wait : undefined;
}

export function notObserved({ name }: StackConfig): Wait {
  const have = `its stack ${name} has not reported on the newest change yet`;
  return { reason: "NotObserved", have };
}

/** Whether one commit or variable can change both stacks. If not, only a change that is known holds. */
export function mayChangeTogether(stack: StackConfig, view: StacksView): boolean {
  const [own, other] = [view.stacks.lineageOf(view.own.config), view.stacks.lineageOf(stack)];
  return sharesInputs(other, view) || own.some((a) => other.some((b) => followSameRef(a, b)));
}

function findUnknownChange(record: StackRecord, view: StacksView): Wait | undefined {
  const { config, tip } = record;
  const behind = listBehind(record, view);
  if (behind.some(({ isFailing }) => !isFailing)) return notObserved(config);
  const isUnread =
    behind.length > 0 || (tip.state === "unreadable" && tip.commit !== view.own.tip.commit);
  if (!(isUnread || tip.state === "invalid") || !mayChangeTogether(config, view)) return undefined;
  const subject = `its stack ${config.name}`;
  return isUnread
    ? { reason: "Stalled", have: `${subject} cannot read whether the commit changes it` }
    : { reason: "Refused", have: `${subject} has an invalid commit, which may change it` };
}

/** The status of a pinned stack says nothing about its tip. A child of a pinned parent does not get that tip. */
export function findPinnedChange(
  { active, atTip, config, pin }: StackRecord,
  key: ObjectKey,
  view: StacksView,
  partOf: (body: JsonObject) => Json | undefined = (body) => body,
): Wait | undefined {
  const { rollback, window } = pin ?? {};
  if (rollback === undefined && !awaitsWindow(window, config, view)) return undefined;
  const [running, wanted] = [active, atTip].map((each) => {
    const manifests = each?.desired.manifests ?? [];
    return partOf(manifests[indexOfKey(manifests, key)]?.body ?? {});
  });
  const hasTip = rollback !== undefined || active !== atTip;
  if (hasTip && dequal(running, wanted)) return undefined;
  return rollback === undefined
    ? { reason: "WaitingForWindow", have: "" }
    : { reason: "RolledBack", have: `its stack ${config.name} is rolled back` };
}

/** Why an object has not rolled out, according to the status of its own stack. */
export function findUnfinishedChange(record: StackRecord, key: ObjectKey): Wait | undefined {
  const { name, objects, refusals, suspended } = record.ownStatus;
  if (refusals.some(({ id }) => id === key)) {
    return { reason: "Refused", have: `its change is rejected in stack ${name}` };
  }
  const object = withoutReady(objects).find(({ id }) => id === key);
  if (object === undefined || !isAwaited(object)) return undefined;
  if (isStalled(object)) return { reason: "Stalled", have: `it is stalled in stack ${name}` };
  if (object.phase === "ApplyingChanges" && object.writes === undefined) {
    return { reason: "RollingOut", have: `it is rolling out in stack ${name}` };
  }
  const unapplied = `its change in stack ${name} is not applied`;
  if (object.mode === "observe") return { reason: "Stalled", have: `${unapplied} in mode observe` };
  if (suspended !== undefined) {
    const state = suspended.manual === true ? "waits for approval" : "is suspended";
    return { reason: "Stalled", have: `${unapplied}, because that stack ${state}` };
  }
  return record.hasAgent
    ? { reason: "TargetNotApplied", have: `${unapplied} yet` }
    : { reason: "Stalled", have: `${unapplied}, and no agent is syncing that stack` };
}

/** As within one stack, a Secret that keeps changing does not hold the dependents of its consumers. */
function isAwaited(object: ObjectStatus): boolean {
  const { blockers, conditions, phase } = object;
  if (phase === "Ready" && conditions.some(({ type }) => type === "RestartsSlowed")) return false;
  return !isSettled(object) && !blockers.some(({ reason }) => NOT_AWAITED.has(reason));
}

/**
 * Whether the target waits for the dependent or its stack, directly or not. Then the dependent goes first,
 * because neither would otherwise. A wait for a report is no order, and ends by itself.
 */
export function waitsForDependent(
  { dependent, target }: Pick<GateEdge, "dependent" | "target">,
  record: StackRecord,
  view: StacksView,
): boolean {
  const { findOwners, own, recordOf, stacks } = view;
  function listAwaitedByObject(key: ObjectKey): readonly string[] {
    const records = [...findOwners(key).map(recordOf), record];
    return listAwaited(records.flatMap(listUnready).filter(({ id }) => id === key));
  }
  function listAwaitedByStack(name: string): readonly string[] {
    const stack = stacks.get(name);
    const children = stacks.childrenOf(name).map((each) => STACK_PREFIX + each.name);
    return [...listAwaited(stack ? listUnready(recordOf(stack)) : []), ...children];
  }
  const reached = findReachable<string>([target], (id) =>
    id.startsWith(STACK_PREFIX)
      ? listAwaitedByStack(id.slice(STACK_PREFIX.length))
      : // oxlint-disable-next-line typescript/no-unsafe-type-assertion -- a blocker names its target by key
        listAwaitedByObject(id as ObjectKey),
  );
  return reached.has(dependent) || reached.has(STACK_PREFIX + own.config.name);
}

function listUnready({ ownStatus }: StackRecord): readonly ObjectStatus[] {
  return withoutReady(ownStatus.objects);
}

function listAwaited(objects: readonly ObjectStatus[]): readonly string[] {
  return objects
    .flatMap(({ blockers }) => blockers)
    .flatMap(({ reason, to }) => (reason === "NotObserved" ? [] : to));
}
