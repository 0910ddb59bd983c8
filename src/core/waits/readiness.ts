import { readinessOf } from "../compat/stack-order.ts";
import type { StackConfig } from "../config/agent-config.ts";
import { listHealthCheckRefs } from "../config/health-checks.ts";
import { descendsFrom, followSameRef } from "../config/stack-set.ts";
import { objectKey } from "../model/object/object-id.ts";
import { isPinned } from "../state/status/holds.ts";
import type { ObjectStatus, StackStatus } from "../state/status/status-document.ts";
import { hasSkippedChange, isSettled, withoutReady } from "../state/status/status-predicates.ts";
import { assess } from "../state/verdict/assessment.ts";
import type { ChangeStart } from "./change-order.ts";
import { findFirstUnapplied, precedes } from "./change-order.ts";
import type { StackRecord } from "./record.ts";
import { checkRollout, readDependency } from "./rollout.ts";
import { sharesInputs } from "./shared-inputs.ts";
import { type StacksView, type Wait } from "./view.ts";

/** The gates that compare no versions. Flux has none of them. */
const ORDER_GATES: ReadonlySet<string> = new Set(["exists", "ready", "rolled-out"]);

const FIRST_BATCH_SIZE = 16;

/**
 * Like `checkRollout`, but passes a dependency that Flux would call ready, if all that is unfinished there came
 * before the waiting stack's changes.
 */
export function checkReadiness(record: StackRecord, view: StacksView): Wait | undefined {
  const wait = checkRollout(record, view);
  const start = wait && findFirstUnapplied(view);
  if (start === undefined) return wait;
  return mayPass(record, true, { view, start, visited: new Set() }) ? undefined : wait;
}

interface Search {
  readonly view: StacksView;
  /** Where the changes begin that the waiting stack has not applied. */
  readonly start: ChangeStart;
  readonly visited: Set<string>;
}

/** @param isAwaited Whether Flux would wait for this stack to be ready. */
function mayPass(record: StackRecord, isAwaited: boolean, search: Search): boolean {
  const { config } = record;
  const wait = checkRollout(record, search.view);
  if (wait === undefined) return true;
  const isOpen = wait.reason === "Cycle" || wait.reason === "NotObserved";
  if (isOpen || wait.exempt !== undefined || record.readError !== undefined) return false;
  if ((isAwaited || isJudged(config)) && !isReady(record)) return false;
  if (isAwaited && !mayPassChecked(config, search)) return false;
  return hasOnlyEarlierChanges(record, search) && mayPassChildren(record, isAwaited, search);
}

function mayPassChildren(record: StackRecord, isAwaited: boolean, search: Search): boolean {
  const { rolledOut = 0, total = 0 } = record.status.children ?? {};
  if (rolledOut === total) return true;
  const children = search.view.stacks.childrenOf(record.config.name);
  const awaitsChildren = isAwaited && readinessOf(record.config) !== "checked";
  return children.length >= total && mayPassAll(children, awaitsChildren, search);
}

/** The stacks that `healthChecks` names. Its own checks do not run while an object is unsettled. */
function mayPassChecked(config: StackConfig, search: Search): boolean {
  const names = (config.gates.healthChecks ?? [])
    .flatMap(({ stack }) => stack ?? [])
    .filter((name) => !descendsFrom(config, name));
  const stacks = names.flatMap((name) => search.view.stacks.get(name) ?? []);
  return stacks.length === names.length && mayPassAll(stacks, true, search);
}

function mayPassAll(stacks: readonly StackConfig[], isAwaited: boolean, search: Search): boolean {
  const { view, visited } = search;
  const unvisited = stacks.filter(
    ({ name, parent }) => parent?.isRemoved !== true && !visited.has(`${name} ${isAwaited}`),
  );
  for (const { name } of unvisited) visited.add(`${name} ${isAwaited}`);
  // A batch is asked for before any of it is judged, so that it is read together. The first may already decide.
  for (let size = FIRST_BATCH_SIZE; unvisited.length > 0; size *= 2) {
    const records = unvisited.splice(0, size).map((each) => readDependency(each, view));
    if (!records.every((each) => mayPass(each, isAwaited, search))) return false;
  }
  return true;
}

function hasOnlyEarlierChanges(record: StackRecord, { start, view }: Search): boolean {
  function isEarlier(commit: string): boolean {
    return commit !== "" && precedes(commit, start, view);
  }
  const { own, stacks } = view;
  const { changedBy = "", config, rollouts, status, tip } = record;
  if (status.tip !== tip.commit) return false;
  // Commits cannot tell when a variable arrived.
  const { trigger, commit: changedAt = "" } = rollouts[0] ?? {};
  const isVariableUnfinished =
    trigger === "inputs" &&
    listUnfinishedCommits(record, changedAt).includes(changedAt) &&
    sharesInputs(stacks.lineageOf(config), view);
  if (isVariableUnfinished) return false;
  if (followSameRef(config, own.config)) {
    const lastChange = config.parent?.sharesCommit ? changedBy : tip.commit;
    return isEarlier(lastChange) || listUnfinishedCommits(record, lastChange).every(isEarlier);
  }
  // A commit of the waiting stack's source can change a stack of another source only by declaring it.
  const lineage = stacks.lineageOf(config);
  const index = lineage.findLastIndex((each) => followSameRef(each, own.config));
  const declared = index < 0 ? undefined : lineage[index + 1];
  return declared === undefined || isEarlier(view.recordOf(declared).changedBy ?? "");
}

/** Whether the configuration asks to judge the stack's rollouts, which Flux cannot do. */
function isJudged({ gates, onFailure }: StackConfig): boolean {
  return [gates.stableFor, gates.analysis?.length, onFailure?.within].some(Boolean);
}

/** Whether Flux would call the stack's own objects ready. A judged stack must also be healthy. */
export function isReady(stack: StackRecord): boolean {
  const { config, status } = stack;
  const hasRejection = status.refusals.some(({ id }) => id !== "");
  if (!hasPlannedTip(stack) || hasRejection || hasUnmetCheck(status)) return false;
  const unsettled = listUnsettled(status);
  // Flux does not wait for what it skips, but a skipped change has not been judged.
  if (unsettled.length === 0) return !isJudged(config) || !hasSkip(status);
  if (isJudged(config) || !unsettled.every((each) => isDoneForFlux(each, status))) return false;
  switch (readinessOf(config)) {
    case "applied":
      return true;
    case "succeeded-once":
      return hasSucceededOnce(stack);
    case "checked":
      return passesObjectChecks(stack);
    case "rolled-out":
      return false;
  }
}

/**
 * The commits that brought the stack's unfinished changes, or later ones.
 * @param lastChange The commit that last changed the stack.
 */
function listUnfinishedCommits(stack: StackRecord, lastChange: string): readonly string[] {
  if (!hasPlannedTip(stack) || hasUnmetCheck(stack.status) || hasSkip(stack.status)) {
    return [lastChange];
  }
  // A restart follows the change of another object.
  const restarted = new Set(stack.status.restarts?.flatMap(({ consumers }) => consumers));
  return listUnsettled(stack.status).map((each) =>
    isApplied(each) && !restarted.has(each.id) ? each.appliedRevision : lastChange,
  );
}

function hasSkip({ objects }: StackStatus): boolean {
  return withoutReady(objects).some(hasSkippedChange);
}

function listUnsettled({ objects }: StackStatus): readonly ObjectStatus[] {
  return withoutReady(objects).filter((each) => !isSettled(each));
}

/** Whether the objects of the status are those of the newest commit and inputs. */
function hasPlannedTip({ status, tip, hasNewVersion }: StackRecord): boolean {
  const { chart, children, objects, problems, revision, rollout, unpinned = [] } = status;
  const isAssessed = revision === tip.commit && rollout !== undefined && !isPinned(status);
  const hasPendingInput = [chart, ...unpinned].some((each) => each?.pending !== undefined);
  const errorCount = problems.length + (children?.rejected.length ?? 0);
  // A stored status that is too large lists no objects.
  const isListed = objects.length + (children?.total ?? 0) > 0;
  return isAssessed && isListed && errorCount === 0 && !hasPendingInput && !hasNewVersion;
}

function hasUnmetCheck({ checks = [], healthChecks }: StackStatus): boolean {
  return healthChecks !== undefined || checks.some((each) => each.holds || each.state === "failed");
}

function isApplied({ action, appliedRevision, blockers, phase }: ObjectStatus): boolean {
  const isWaiting = phase === "Pending" || phase === "DelayingChanges" || blockers.length > 0;
  return appliedRevision !== "" && !isWaiting && !["apply", "recreate", "hold"].includes(action);
}

/**
 * Whether the object is applied, or Flux would have applied it and only Lockstep's own order keeps it
 * back. While that order still makes progress, the object is worth waiting for.
 */
function isDoneForFlux(object: ObjectStatus, status: StackStatus): boolean {
  const { blockers, conditions } = object;
  if (conditions.some(({ type }) => type === "Hook")) return false;
  if (isApplied(object)) return true;
  const isOnlyOrdered = blockers.every(
    ({ gate, reason }) => ORDER_GATES.has(gate) && reason !== "NotServed",
  );
  return blockers.length > 0 && isOnlyOrdered && assess(status).isQuiescent;
}

function hasSucceededOnce({ rollouts: [newest], status }: StackRecord): boolean {
  const hasEnded = newest?.outcome === "succeeded" || newest?.failedLate === true;
  return hasEnded && listUnsettled(status).every(isApplied);
}

/** A check of another stack's object has no result while an own object is unsettled. */
function passesObjectChecks({ config, status }: StackRecord): boolean {
  return listHealthCheckRefs(config).every(({ id }) => {
    const keys: readonly string[] = [objectKey(id), objectKey({ ...id, namespace: "" })];
    return status.objects.some((each) => keys.includes(each.id) && isSettled(each));
  });
}
