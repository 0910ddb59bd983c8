import {
  isJsonObject,
  type JsonObject,
  listAt,
  numberAt,
  objectAt,
  textAt,
} from "../../model/object/json.ts";
import { podTemplateOrPodOf, workloadFamilyOf } from "../../model/object/kind-family.ts";
import { idOf } from "../../model/object/live-object.ts";
import { objectKey } from "../../model/object/object-id.ts";
import { isStoredAs } from "../../plan/desired/live-match.ts";
import type { WriteStep } from "../../plan/model/plan.ts";
import { listRuns, listWorkloads } from "../../rollout/crashes/runs.ts";
import { findConfigReferences } from "../../rollout/references/config-references.ts";
import { configSourceId } from "../../rollout/restart/source-view.ts";
import type { RolloutStatus } from "../../rollout/rollout-status.ts";
import type { WatchedWorkload } from "../../state/status/judgement.ts";

/** The fields of a pod that decide which nodes have room for it, apart from its containers' resources. */
const PLACEMENT_FIELDS = [
  "affinity",
  "nodeName",
  "nodeSelector",
  "priorityClassName",
  "resources",
  "runtimeClassName",
  "schedulerName",
  "tolerations",
  "topologySpreadConstraints",
  "volumes",
];

/** A container's fields that the API server fills in. */
const DEFAULTED_FIELDS = new Set([
  "imagePullPolicy",
  "resources",
  "terminationMessagePath",
  "terminationMessagePolicy",
]);

/** What a write changes in a workload's pods. */
export function describePodChange({
  expected,
  live,
}: Pick<WriteStep, "expected" | "live">): Pick<WatchedWorkload, "containers" | "keepsPlacement"> {
  const [before, after] = [live, expected].map(
    (each) => each && objectAt(podTemplateOrPodOf(each), "spec"),
  );
  if (before === undefined || after === undefined) return {};
  const pairs = containersOf(after).map((container) => {
    const name = textAt(container, "name") ?? "";
    return { name, container, old: containersOf(before).find((each) => each["name"] === name) };
  });
  const containers = pairs.flatMap(({ container, name, old }) =>
    isSameContainer(container, old) ? [] : name,
  );
  const keepsPlacement =
    PLACEMENT_FIELDS.every((key) => isStoredAs(after[key] ?? null, before[key])) &&
    pairs.every(({ container, old }) =>
      ["resources", "ports"].every((key) => isStoredAs(container[key] ?? null, old?.[key])),
    );
  // A change outside the containers, such as of a volume, may break any of them.
  const isConfined = containers.length > 0 && isStoredAs(withoutContainers(after), before);
  return { ...(isConfined && { containers }), ...(keepsPlacement && { keepsPlacement }) };
}

/** How many pods a workload has before a write, or is meant to have if that is fewer. */
export function countEarlierPods({ expected, live }: WriteStep): Pick<WatchedWorkload, "replicas"> {
  const family = workloadFamilyOf(expected);
  if (family !== "Deployment" && family !== "StatefulSet") return {};
  const counts = [live, expected].flatMap((each) => numberAt(each, "spec", "replicas") ?? []);
  // An autoscaler may never give a new workload a pod.
  const unstated = live === undefined ? 0 : 1;
  return { replicas: counts.length === 0 ? unstated : Math.min(...counts) };
}

function containersOf(podSpec: JsonObject): readonly JsonObject[] {
  return ["initContainers", "containers"]
    .flatMap((key) => listAt(podSpec, key))
    .filter(isJsonObject);
}

function withoutContainers(podSpec: JsonObject): JsonObject {
  return { ...podSpec, containers: null, initContainers: null };
}

function isSameContainer(wanted: JsonObject, live: JsonObject | undefined): boolean {
  const keys = Object.keys(live ?? {});
  return (
    isStoredAs(wanted, live) && keys.every((key) => key in wanted || DEFAULTED_FIELDS.has(key))
  );
}

/** The ConfigMaps and Secrets that an object's pods read, and whether they do so only at their start. */
export function listReadSources(rollout: RolloutStatus): ReadonlyMap<string, boolean> {
  const sources = new Map<string, boolean>();
  for (const { object } of listWorkloads(rollout)) {
    const spec = objectAt(podTemplateOrPodOf(object), "spec") ?? {};
    const updated = listUpdatedVolumes(spec);
    for (const { isImagePullSecret, ...reference } of findConfigReferences(spec)) {
      const id = objectKey(configSourceId(reference, idOf(object).namespace));
      const isReadAtStart = !updated.has(reference.location) && sources.get(id) !== false;
      if (!isImagePullSecret) sources.set(id, isReadAtStart);
    }
  }
  return sources;
}

/** The kubelet updates a mounted volume, unless the mount has a `subPath`. */
function listUpdatedVolumes(podSpec: JsonObject): ReadonlySet<string> {
  const mounts = listAt(podSpec, "containers").flatMap((each) => listAt(each, "volumeMounts"));
  return new Set(
    mounts.flatMap((mount) =>
      (textAt(mount, "subPath") ?? textAt(mount, "subPathExpr"))
        ? []
        : `volume ${textAt(mount, "name")}`,
    ),
  );
}

/** Whether a pod is ready whose containers have all started since a time. */
export function hasStartedSince(rollout: RolloutStatus | undefined, time: string): boolean {
  const runs = rollout === undefined ? [] : listRuns(rollout).filter((each) => each.isPodReady);
  const older = runs.filter(({ runningSinceMs = 0 }) => runningSinceMs < Date.parse(time));
  return runs.some(({ podUid }) => older.every((each) => each.podUid !== podUid));
}
