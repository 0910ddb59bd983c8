import { isJsonEqual } from "../../model/object/json.ts";
import { workloadFamilyOf } from "../../model/object/kind-family.ts";
import { type ObjectKey, objectKey } from "../../model/object/object-id.ts";
import { listOpenAddresses } from "../../rollout/graph/calls/open-addresses.ts";
import { isPausedByStrategy } from "../../rollout/health/workloads.ts";
import { entryOf } from "../../rollout/versions/image-history.ts";
import type { PodChange } from "../../state/status/pod-change.ts";
import { isLiveRolledOut } from "../context/endpoints.ts";
import { findNeighbours, mayTakePart } from "../context/neighbours.ts";
import type { PlanContext } from "../context/plan-context.ts";
import { hasChange } from "../desired/hook-runs.ts";
import { isStoredAs } from "../desired/live-match.ts";
import type { ObjectState } from "../desired/object-state.ts";
import { imagesOf } from "../images/change.ts";
import { isHeldAfterUpgrade } from "../policy/upgrade.ts";
import { isServing } from "../prune/handover.ts";
import { withRestartState } from "../restart/marks.ts";
import { findDirection, listSteps, templateOf, withSteps } from "./direction.ts";
import { waitsForCallee } from "./order.ts";

/** Brings the object's `history.podChange` up to date. Call it once its restart state is known. */
export function withPodChange(item: ObjectState, context: PlanContext): ObjectState {
  const podChange = advance(item, context);
  if (podChange === item.history.podChange) return item;
  const steps = listSteps(item, listCommittedSources(item, context), context);
  const settingsOrder = withSteps(item.history.settingsOrder, steps);
  return { ...item, history: { ...item.history, podChange, settingsOrder } };
}

/** Another workload's change as this plan has it, even if that workload is decided later. */
export function findPodChange(key: ObjectKey, context: PlanContext): PodChange | undefined {
  const [plan, item] = [context.decided.get(key), context.states.get(key)];
  if (plan !== undefined) return plan.nextHistory.podChange;
  return item && advance(withRestartState(item, context).value, context);
}

function advance(item: ObjectState, context: PlanContext): PodChange | undefined {
  const known = item.history.podChange;
  const sources = listCommittedSources(item, context);
  const isPending = sources.length > 0 || changesTemplate(item, context);
  if ((known === undefined && !isPending) || !isRolledOutByAgent(item, context)) return undefined;
  if (isPending) {
    const mayStart =
      known !== undefined || (mayTakePart(item.key, context) && isRunning(item, context));
    return mayStart ? recordPending(item, sources, context) : undefined;
  }
  // A callee may still fail while its callers wait for something else.
  const isAwaited = findNeighbours(item.key, context).fromCallers.some(
    ({ dependent }) =>
      context.states.get(objectKey(dependent))?.history.podChange?.isApplied === false,
  );
  const isDone = !isAwaited && isLiveRolledOut(item.manifest.id, context);
  if (isDone || known === undefined) return undefined;
  return known.isApplied ? known : { ...known, isApplied: true };
}

function recordPending(
  item: ObjectState,
  sources: readonly ObjectKey[],
  context: PlanContext,
): PodChange {
  const { desired, digest, isSuspended, nowMs } = context.snapshot;
  const now = { commit: desired.revision, atMs: nowMs };
  const sourceHashes = sources.map((key) => context.states.get(key)?.wanted.hash);
  const current = {
    direction: findDirection(item, listSteps(item, sources, context), context),
    images: entryOf(
      [...imagesOf(item.manifest.body, context.snapshot).images.values()].join(),
      digest,
    ),
    content: digest(JSON.stringify([templateOf(item.manifest.body), sourceHashes])),
  };
  const known = item.history.podChange;
  if (known === undefined || known.isApplied || isReplaced(known, current, item, context)) {
    return { first: now, last: now, ...current, isApplied: false, isStuck: false };
  }
  // Commits that arrive during a suspension, or wait for one approval, roll out together.
  const isNewer =
    differs(known, current) || (isSuspended === true && known.last.commit !== now.commit);
  return { ...known, ...current, last: isNewer ? now : known.last };
}

type Content = Pick<PodChange, "images" | "content">;

function differs(known: Content, { content, images }: Content): boolean {
  return known.images !== images || (known.content ?? content) !== content;
}

/**
 * Whether a commit gives the workload something else than the change that a failed callee holds. Other
 * settings for the same new images are still that change.
 */
function isReplaced(
  known: PodChange,
  current: Content,
  { key }: ObjectState,
  context: PlanContext,
): boolean {
  const isOther =
    known.direction === "same" ? differs(known, current) : known.images !== current.images;
  if (!isOther) return false;
  // Another stack may not have reported yet, so its callee is judged by what it last did to this change.
  const mayCallOut = listOpenAddresses(key, context.snapshot.desired.graph).length > 0;
  if (known.isStuck && mayCallOut) return true;
  return findNeighbours(key, context).toCallees.some(({ target }) => {
    const callee = findPodChange(objectKey(target), context);
    return callee?.isStuck === true && waitsForCallee(known, callee);
  });
}

/** The ConfigMaps and Secrets for which a commit restarts the pods. */
function listCommittedSources(
  { restart }: ObjectState,
  { states }: PlanContext,
): readonly ObjectKey[] {
  const predicted = restart.predictedSources.filter((key) => states.get(key)?.isPending);
  return restart.isFromCommit ? [...new Set([...restart.changedSources, ...predicted])] : predicted;
}

function changesTemplate(item: ObjectState, { snapshot }: PlanContext): boolean {
  const { lastApplied, live, restart, wanted } = item;
  if (!item.isPending || restart.isRestartOnly) return false;
  const template = templateOf(wanted.body);
  if (template === undefined) return false;
  const isChanged =
    lastApplied.kind === "known"
      ? !isJsonEqual(template, templateOf(lastApplied.desired.body))
      : live !== undefined && !isStoredAs(template, templateOf(live));
  return isChanged && hasChange(item, snapshot.memos);
}

/** No workload waits for a change that Lockstep does not apply, or whose pods someone replaces by hand. */
function isRolledOutByAgent(item: ObjectState, { snapshot }: PlanContext): boolean {
  const { isOwnedByOther, key, live, manifest, mode, skipStatus, wanted } = item;
  const isApplied =
    mode.mode === "enforce" &&
    skipStatus.skip === undefined &&
    !isOwnedByOther &&
    !isHeldAfterUpgrade(key, snapshot);
  return (
    isApplied &&
    manifest.hook === undefined &&
    !isPausedByStrategy(item.isPending ? wanted.expected : (live ?? {}))
  );
}

function isRunning({ live }: ObjectState, context: PlanContext): boolean {
  return live !== undefined && (workloadFamilyOf(live) === "CronJob" || isServing(live, context));
}
