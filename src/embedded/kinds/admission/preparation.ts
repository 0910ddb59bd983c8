import {
  isJsonEqual,
  isJsonObject,
  type JsonObject,
  listAt,
  objectAt,
  textAt,
} from "../../../core/object/json.ts";
import { withAnnotations, withMetadata, withoutStatus } from "../../base/fields.ts";
import { forbidden } from "../../base/status-error.ts";
import { timeText } from "../../base/time-text.ts";
import { TEMPLATE_GENERATION } from "../defaults/object-defaults.ts";
import { STORAGE_CLASSES, VOLUME_CLAIMS } from "../model/collections.ts";
import { quantityNanos } from "../model/quantity.ts";
import type { Strategy, World } from "../model/resource.ts";

type Prepare = Strategy["prepareCreate"];

const NOT_READY: JsonObject = { key: "node.kubernetes.io/not-ready", effect: "NoSchedule" };

/** A finalizer that keeps an object while it is used. */
export function withFinalizer(name: string): Prepare {
  return (object) => {
    const finalizers = listAt(object, "metadata", "finalizers");
    if (finalizers.includes(name)) return object;
    return withMetadata(object, { finalizers: [...finalizers, name] });
  };
}

/** The class named by an annotation of the default class, the newest of several. */
export function withDefaultClass(classes: {
  readonly group: string;
  readonly plural: string;
  readonly annotation: string;
  readonly field: string;
}): Prepare {
  return (object, world) => {
    const spec = objectAt(object, "spec") ?? {};
    const [chosen] = world.store
      .list(classes)
      .items.filter(
        (each) => textAt(each, "metadata", "annotations", classes.annotation) === "true",
      )
      .toSorted(newestFirst);
    if (chosen === undefined || spec[classes.field] !== undefined) return object;
    return {
      ...object,
      spec: { ...spec, [classes.field]: textAt(chosen, "metadata", "name") ?? "" },
    };
  };
}

export function prepareVolume(object: JsonObject, world: World): JsonObject {
  const status = { phase: "Pending", lastPhaseTransitionTime: timeText(world.now()) };
  return { ...object, status };
}

export function prepareNamespace(object: JsonObject): JsonObject {
  const finalizers = listAt(object, "spec", "finalizers");
  const isHeld = finalizers.includes("kubernetes");
  return {
    ...withoutStatus(object),
    spec: { finalizers: isHeld ? finalizers : [...finalizers, "kubernetes"] },
  };
}

/** The finalizers of a namespace are changed by its own subresource only. */
export function keepSpec(next: JsonObject, live: JsonObject): JsonObject {
  return { ...next, spec: live["spec"] ?? {} };
}

/** Versions in which objects were ever stored are remembered. */
export function keepStoredVersions(next: JsonObject, live: JsonObject): JsonObject {
  const stored = listAt(live, "status", "storedVersions");
  const version = listAt(next, "spec", "versions").find(
    (each) => objectAt(each)?.["storage"] === true,
  );
  const name = textAt(version, "name");
  if (name === undefined || stored.includes(name)) return next;
  const status = { ...objectAt(next, "status"), storedVersions: [...stored, name] };
  return { ...next, status };
}

/** No pod goes to a node before it says that it is ready. */
export function prepareNode(object: JsonObject): JsonObject {
  const taints = listAt(object, "spec", "taints").filter(isJsonObject);
  const isTainted = taints.some(
    (each) => each["key"] === NOT_READY["key"] && each["effect"] === NOT_READY["effect"],
  );
  if (isTainted) return object;
  return { ...object, spec: { ...objectAt(object, "spec"), taints: [...taints, NOT_READY] } };
}

/** These count from 1, and no change moves the count. */
export function withFirstGeneration(object: JsonObject): JsonObject {
  return withMetadata(object, { generation: 1 });
}

export function keepGeneration(next: JsonObject, live: JsonObject): JsonObject {
  const generation = objectAt(live, "metadata")?.["generation"];
  return generation === undefined ? next : withMetadata(next, { generation });
}

export function prepareDaemonSet(object: JsonObject): JsonObject {
  return withTemplateGeneration(withoutStatus(object), 1);
}

/** Counts the changes of the template. */
export function keepTemplateGeneration(next: JsonObject, live: JsonObject): JsonObject {
  const count = Number(textAt(live, "metadata", "annotations", TEMPLATE_GENERATION) ?? "0");
  const isSame = isJsonEqual(
    objectAt(next, "spec", "template"),
    objectAt(live, "spec", "template"),
  );
  return withTemplateGeneration(next, isSame ? count : count + 1);
}

function withTemplateGeneration(object: JsonObject, count: number): JsonObject {
  return withAnnotations(object, { [TEMPLATE_GENERATION]: String(count) });
}

/** By name where the times are equal. */
function newestFirst(a: JsonObject, b: JsonObject): number {
  const [timeOfA = "", timeOfB = ""] = [a, b].map(
    (each) => textAt(each, "metadata", "creationTimestamp") ?? "",
  );
  if (timeOfA !== timeOfB) return timeOfA > timeOfB ? -1 : 1;
  const [nameOfA = "", nameOfB = ""] = [a, b].map((each) => textAt(each, "metadata", "name") ?? "");
  return nameOfA < nameOfB ? -1 : 1;
}

/**
 * A Job that says no selector gets one for its own pods, and their labels.
 * @see https://kubernetes.io/docs/concepts/workloads/controllers/job/#job-labels
 */
export function prepareJob(written: JsonObject): JsonObject {
  const job = withoutStatus(written);
  const spec = objectAt(job, "spec") ?? {};
  if (spec["manualSelector"] === true) return job;
  const uid = textAt(job, "metadata", "uid") ?? "";
  const name = textAt(job, "metadata", "name") ?? "";
  const labels = {
    "batch.kubernetes.io/controller-uid": uid,
    "batch.kubernetes.io/job-name": name,
    "controller-uid": uid,
    "job-name": name,
  };
  const template = objectAt(spec, "template") ?? {};
  const ownLabels = objectAt(template, "metadata", "labels");
  const selector = objectAt(spec, "selector") ?? {};
  // Labels that were taken over from the template are one with it.
  const areShared = isJsonEqual(objectAt(job, "metadata", "labels"), ownLabels);
  return {
    ...job,
    metadata: {
      ...objectAt(job, "metadata"),
      ...(areShared ? { labels: { ...labels, ...ownLabels } } : {}),
    },
    spec: {
      ...spec,
      selector: {
        ...selector,
        matchLabels: {
          ...objectAt(selector, "matchLabels"),
          "batch.kubernetes.io/controller-uid": uid,
        },
      },
      template: {
        ...template,
        metadata: { ...objectAt(template, "metadata"), labels: { ...labels, ...ownLabels } },
      },
    },
  };
}

const NOT_RESIZED =
  "only dynamically provisioned pvc can be resized and the storageclass that provisions the pvc must support resize";

/**
 * A bound claim grows only when its class allows it.
 * @throws {StatusError} 403
 * @see https://kubernetes.io/docs/concepts/storage/persistent-volumes/#expanding-persistent-volumes-claims
 */
export function admitClaimUpdate(next: JsonObject, live: JsonObject, world: World): JsonObject {
  const isBound = textAt(live, "status", "phase") === "Bound";
  if (!isBound || sizeOf(next) <= sizeOf(live)) return next;
  const name = textAt(live, "spec", "storageClassName") ?? "";
  const place = { ...STORAGE_CLASSES, namespace: "", name };
  if (objectAt(world.store.get(place))?.["allowVolumeExpansion"] === true) return next;
  throw forbidden(VOLUME_CLAIMS, {
    name: textAt(live, "metadata", "name") ?? "",
    why: NOT_RESIZED,
  });
}

function sizeOf(claim: JsonObject): bigint {
  return quantityNanos(textAt(claim, "spec", "resources", "requests", "storage") ?? "0");
}
