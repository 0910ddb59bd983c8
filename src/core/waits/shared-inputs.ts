import type { StackConfig } from "../config/agent-config.ts";
import { clusterSourcesOf } from "../config/input-sources.ts";
import { descendsFrom, type StackSet } from "../config/stack-set.ts";
import { isSameDataObject } from "../manifests/inputs/data-objects.ts";
import type { StackRecord } from "./record.ts";
import { listRunning, type StacksView, type Wait } from "./view.ts";
/** Whether one ConfigMap or Secret in the cluster can change both the waiting stack and one of the others. */
export function sharesInputs(others: readonly StackConfig[], { own, stacks }: StacksView): boolean {
  const sources = stacks.lineageOf(own.config).flatMap(clusterSourcesOf);
  return others
    .flatMap(clusterSourcesOf)
    .some((id) => sources.some((each) => isSameDataObject(each, id)));
}

/** Whether the stack has another version of a variable than the waiting stack has. One of their watches lags. */
export function hasOtherInputs({ inputVersions }: StackRecord, view: StacksView): boolean {
  return view.listInputVersions().some(([key, own]) => (inputVersions.get(key) ?? own) !== own);
}

/** Whether the stack's status is of its newest revision, with the same variables as the waiting stack has. */
export function hasCaughtUp(record: StackRecord, view: StacksView): boolean {
  return record.hasReported && !hasOtherInputs(record, view);
}

/** The stack and those of its ancestors that have not caught up. The waiting stack's own ancestors do not count. */
export function listBehind(record: StackRecord, view: StacksView): readonly StackRecord[] {
  if (record.origin !== "here") return record.hasReported ? [] : [record];
  const lineage = listRunning(listOtherLineage(record.config, view), view);
  return lineage.filter((each) => !hasCaughtUp(each, view));
}

/** Holds a dependent until its dependency has reported on the variables that both take from the cluster. */
export function checkSharedInputs(record: StackRecord, view: StacksView): Wait | undefined {
  const { own, stacks } = view;
  const { config, hasAgent, origin, status, tip } = record;
  if (origin !== "here" || !sharesInputs(stacks.lineageOf(own.config), view)) return undefined;
  const isShared = sharesInputs(listOtherLineage(config, view), view);
  const candidates = descendsFrom(own.config, config.name) ? [] : stacks.all;
  const readers = candidates.filter(
    (it) => descendsFrom(it, config.name) && sharesInputs([it], view) && isCounted(it, stacks),
  );
  // A parent learns of a child's rollout only in its next pass.
  const isSummaryOld = listRunning(readers, view).some(
    (each) =>
      !hasCaughtUp(each, view) ||
      (each.status.rollout === "incomplete" && status.rollout !== "incomplete"),
  );
  if (isSummaryOld || (isShared && listBehind(record, view).length > 0)) {
    const reason = hasAgent ? "NotObserved" : "Stalled";
    return { reason, have: "it has not reported on the changed variables yet" };
  }
  return isShared && tip.state === "invalid"
    ? { reason: "Refused", have: "it is invalid with its variables" }
    : undefined;
}

/** The other stack, and those of its ancestors that the waiting one does not have. */
function listOtherLineage(other: StackConfig, { own, stacks }: StacksView): readonly StackConfig[] {
  return stacks
    .lineageOf(other)
    .filter((each) => each === other || !descendsFrom(own.config, each.name));
}

/** Neither a removed child nor an environment is part of its ancestors' rollout. */
function isCounted(stack: StackConfig, stacks: StackSet): boolean {
  return stacks.lineageOf(stack).every(({ parent }) => !parent?.isRemoved && !parent?.environment);
}
