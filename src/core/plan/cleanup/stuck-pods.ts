import { parseTime } from "../../model/base/time.ts";
import { type Json, type JsonObject, listAt, textAt, valueAt } from "../../model/object/json.ts";
import { createdAt, podTemplateOf } from "../../model/object/live-object.ts";
import { kindKey, type ObjectKey } from "../../model/object/object-id.ts";
import { findUnreplacedPods, wasNeverReady } from "../../rollout/pods/replacement.ts";
import { findFreshQueries } from "../context/endpoints.ts";
import {
  findEarlierManifest,
  joinQueried,
  type PlanContext,
  type Queried,
  withoutQueries,
} from "../context/plan-context.ts";
import { isStoredAs } from "../desired/live-match.ts";
import type { ObjectState } from "../desired/object-state.ts";
import type { OrphanPlan } from "../model/plan.ts";
import { planCleanup } from "./deletion.ts";

/** A rollout's start is the agent's time, and a pod's creation is the API server's. */
const CLOCK_SKEW_MS = 5_000;

const CAUSE = {
  cleanup: "stuck-pod",
  reason: "onFailure.deletePods lets its StatefulSet replace it",
} as const;

/** Plans the deletes of `onFailure.deletePods`. Each follows a fresh read of the StatefulSet and its pods. */
export function planStuckPodDeletes(context: PlanContext): Queried<readonly OrphanPlan[]> {
  const { snapshot, states } = context;
  if (snapshot.isRollback !== true || snapshot.rules.deletesStuckPods !== true) {
    return withoutQueries([]);
  }
  return joinQueried(
    [...context.select(selectStatefulSet).keys()].flatMap((key) => {
      const item = states.get(key);
      if (item === undefined) return [];
      const { value: pods, queries } = findStuckPods(item, context);
      const value = pods.map((pod) => planCleanup(pod, CAUSE, snapshot));
      const isDeleting = value.some(({ step }) => step !== undefined);
      return {
        value,
        queries: isDeleting ? [...queries, ...findFreshQueries(context, [item.ref])] : queries,
      };
    }),
  );
}

/**
 * The pods that a rollback may delete: they keep a StatefulSet that is back at its earlier template from replacing
 * them, have never been ready, and are of a rollout that the rollback undoes.
 */
export function findStuckPods(
  item: ObjectState,
  context: PlanContext,
): Queried<readonly JsonObject[]> {
  const { snapshot } = context;
  const rollout = mayDeletePods(item, context) ? snapshot.rollouts.get(item.key) : undefined;
  const pods = (rollout && findUnreplacedPods(rollout)?.blocking.filter(wasNeverReady)) ?? [];
  if (pods.length === 0) return withoutQueries([]);
  const undone = (snapshot.undoneRollouts ?? []).map(({ commit, start }) => ({
    startMs: parseTime(start) ?? Infinity,
    ...findEarlierManifest(item.ref, commit, context),
  }));
  const value = pods.filter((pod) =>
    undone.some(
      ({ startMs, value: manifest }) =>
        typeof manifest === "object" &&
        (parseTime(createdAt(pod)) ?? 0) >= startMs - CLOCK_SKEW_MS &&
        runsTemplateOf(pod, manifest.body),
    ),
  );
  return { value, queries: undone.flatMap(({ queries }) => queries) };
}

function mayDeletePods(item: ObjectState, { snapshot }: PlanContext): boolean {
  return (
    snapshot.isRollback === true &&
    snapshot.rules.deletesStuckPods === true &&
    snapshot.staleState === undefined &&
    item.isMember &&
    !item.isPending &&
    item.mode.mode === "enforce" &&
    item.skipStatus.skip === undefined &&
    snapshot.hotfixes?.objects.get(item.key) === undefined
  );
}

function selectStatefulSet(key: ObjectKey, { states }: PlanContext): true | undefined {
  const id = states.get(key)?.ref.id;
  return id !== undefined && kindKey(id) === "StatefulSet.apps" ? true : undefined;
}

/** Admission may add containers and variables to a pod, and point its images to another registry. */
function runsTemplateOf(pod: JsonObject, statefulSet: JsonObject): boolean {
  return ["initContainers", "containers"].every((field) =>
    listAt(podTemplateOf(statefulSet), "spec", field).every((declared) =>
      listAt(pod, "spec", field).some((actual) => isSameContainer(declared, actual)),
    ),
  );
}

function isSameContainer(declared: Json, actual: Json): boolean {
  const [image = "", actualImage = ""] = [declared, actual].map((each) =>
    textAt(each, "image")?.split("/").at(-1),
  );
  return (
    (actualImage === image || actualImage.startsWith(`${image}@`)) &&
    ["name", "command", "args"].every((field) =>
      isStoredAs(valueAt(declared, field) ?? null, valueAt(actual, field)),
    ) &&
    listAt(declared, "env").every((variable) =>
      listAt(actual, "env").some((each) => isStoredAs(variable, each)),
    )
  );
}
