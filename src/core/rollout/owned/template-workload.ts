import { rolloutFactsOf } from "../../catalogue/rollouts.ts";
import {
  isJsonList,
  isJsonObject,
  type Json,
  type JsonObject,
  listAt,
  objectAt,
  textAt,
  valueAt,
} from "../../model/object/json.ts";
import { generationOf, idOf, podTemplateOf } from "../../model/object/live-object.ts";
import { groupOf, type ObjectKey, objectKey } from "../../model/object/object-id.ts";
import type { RolloutStatus } from "../rollout-status.ts";
import { OK, type Verdict, waiting } from "../verdict.ts";

/** The workload from which a custom resource takes its pod template. */
export function findTemplateWorkload(object: JsonObject): ObjectKey | undefined {
  const reference = objectAt(object, "spec", rolloutFactsOf(object).templateRef ?? "workloadRef");
  const [kind, name] = [textAt(reference, "kind"), textAt(reference, "name")];
  if (kind === undefined || name === undefined) return undefined;
  const group = groupOf(textAt(reference, "apiVersion") ?? "apps/v1");
  return objectKey({ group, kind, namespace: idOf(object).namespace, name });
}

/**
 * Some operators copy the pod template of another workload (the original) into their own workloads.
 * Returns `waiting` while the custom resource reports a different generation of the original, or a
 * copy is outdated. A workload counts as a copy if it shares a container name with the original.
 */
export function assessTemplateCopies(
  { object, owned }: RolloutStatus,
  workloads: readonly RolloutStatus[],
): Verdict {
  const original = owned?.templateWorkload;
  if (original === undefined) return OK;
  const originalName = `${idOf(original).kind} ${idOf(original).name}`;
  const generation = generationOf(original);
  const observed = Number(valueAt(object, "status", "workloadObservedGeneration") || Number.NaN);
  if (generation !== undefined && Number.isInteger(observed) && observed !== generation) {
    const message = `generation ${generation} of ${originalName}, observed ${observed}`;
    return waiting("NotObserved", message);
  }
  const originalSpec = podSpecOf(original);
  const { copySuffix = "" } = rolloutFactsOf(object);
  const originalNames = containerNamesOf(originalSpec);
  const outdatedWorkload = workloads.find((each) => {
    const copy = podSpecOf(each.object);
    return (
      containerNamesOf(copy).some((name) => originalNames.includes(name)) &&
      COPIED_FIELDS.some((key) => !containsOriginal(copy?.[key], originalSpec?.[key], copySuffix))
    );
  });
  if (outdatedWorkload === undefined) return OK;
  const id = idOf(outdatedWorkload.object);
  return waiting("RollingOut", `${id.kind} ${id.name} has an older template than ${originalName}`);
}

/**
 * The pod spec fields that are compared. Labels and scheduling rules are not, because operators
 * change them in the copy.
 */
const COPIED_FIELDS = ["containers", "initContainers", "volumes"];

/** The pod spec of a workload, or of a PodTemplate, whose template is a top-level field. */
function podSpecOf(workload: JsonObject): JsonObject | undefined {
  return objectAt(podTemplateOf(workload) ?? workload["template"], "spec");
}

function containerNamesOf(podSpec: JsonObject | undefined): readonly (string | undefined)[] {
  return listAt(podSpec, "containers").map((each) => textAt(each, "name"));
}

/**
 * Whether a copy contains everything in the original. An operator may add to it, for example a
 * sidecar, and may append `suffix` to strings.
 */
export function containsOriginal(
  copy: Json | undefined,
  original: Json | undefined,
  suffix: string,
): boolean {
  if (isJsonList(original)) {
    return original.every((item) =>
      listAt(copy).some((each) => containsOriginal(each, item, suffix)),
    );
  }
  if (isJsonObject(original)) {
    return Object.entries(original).every(([key, value]) =>
      containsOriginal(valueAt(copy, key), value, suffix),
    );
  }
  return (
    original === undefined ||
    copy === original ||
    (typeof original === "string" && copy === original + suffix)
  );
}
