import {
  isJsonEqual,
  isJsonObject,
  type JsonObject,
  listAt,
  objectAt,
  textAt,
} from "../../../src/core/model/object/json.ts";
import { withAnnotations, withMetadata, withoutStatus } from "../base/fields.ts";
import { forbidden, groupKind } from "../base/status-error.ts";
import { formatTimestamp } from "../base/timestamps.ts";
import type { Schema } from "../schema/schema.ts";
import { warningsOf } from "./admission/object-warnings.ts";
import { admitPod, admitPodUpdate } from "./admission/pod-admission.ts";
import { claimTemplateErrors } from "./apps/workload-checks.ts";
import { applyBuiltInDefaults } from "./defaults/built-in-defaults.ts";
import { TEMPLATE_GENERATION_ANNOTATION } from "./defaults/object-defaults.ts";
import { crdNameErrors } from "./extensions/crd-checks.ts";
import { STORAGE_CLASSES, VOLUME_CLAIMS } from "./model/collections.ts";
import { quantityNanos } from "./model/quantity.ts";
import {
  type ApiResource,
  type ClusterContext,
  createStrategy,
  type Strategy,
} from "./model/resource.ts";
import { allocateService, reallocateService } from "./network/allocation.ts";
import { validatorOf } from "./object-checks.ts";
import { updateValidatorOf } from "./update-checks.ts";

type StrategyOverrides = Partial<Strategy>;

/**
 * The kinds that need their own preparation or validation, keyed by `Kind.group`. A strategy says how a
 * kind is defaulted, prepared and validated, like a REST strategy in kube-apiserver.
 */
const STRATEGY_OVERRIDES: ReadonlyMap<string, StrategyOverrides> = new Map<
  string,
  StrategyOverrides
>([
  [
    "CustomResourceDefinition.apiextensions.k8s.io",
    {
      prepareCreate: withoutStatus,
      prepareUpdate: addStoredVersion,
      validateCreate: crdNameErrors,
    },
  ],
  ["DaemonSet.apps", { prepareCreate: prepareDaemonSet, prepareUpdate: updateTemplateGeneration }],
  ["Ingress.networking.k8s.io", { prepareCreate: prepareIngress }],
  ["Job.batch", { prepareCreate: prepareJob }],
  ["Namespace", { prepareCreate: prepareNamespace, prepareUpdate: keepSpec }],
  ["Node", { prepareCreate: prepareNode }],
  ["PersistentVolume", { prepareCreate: preparePersistentVolume }],
  ["PersistentVolumeClaim", { prepareCreate: prepareClaim, prepareUpdate: admitClaimUpdate }],
  ["Pod", { prepareCreate: admitPod, prepareUpdate: admitPodUpdate }],
  [
    "PriorityClass.scheduling.k8s.io",
    { prepareCreate: withFirstGeneration, prepareUpdate: keepGeneration },
  ],
  ["Service", { prepareCreate: allocateService, prepareUpdate: reallocateService }],
  ["StatefulSet.apps", { validateCreate: claimTemplateErrors }],
]);

/**
 * The kinds that have `metadata.generation`, and which changes increment it. `spec` means any
 * change outside metadata and status.
 */
const GENERATION_RULES: ReadonlyMap<string, Strategy["generation"]> = new Map([
  ["CronJob.batch", "spec"],
  ["CustomResourceDefinition.apiextensions.k8s.io", "spec"],
  ["DaemonSet.apps", "spec"],
  ["Deployment.apps", "spec-and-annotations"],
  ["EndpointSlice.discovery.k8s.io", "spec"],
  ["Ingress.networking.k8s.io", "spec"],
  ["IngressClass.networking.k8s.io", "spec"],
  ["Job.batch", "spec"],
  ["MutatingWebhookConfiguration.admissionregistration.k8s.io", "spec"],
  ["NetworkPolicy.networking.k8s.io", "spec"],
  ["Pod", "spec"],
  ["PodDisruptionBudget.policy", "spec"],
  ["PodTemplate", "spec"],
  ["ReplicaSet.apps", "spec"],
  ["ReplicationController", "spec"],
  ["StatefulSet.apps", "spec"],
  ["ValidatingAdmissionPolicy.admissionregistration.k8s.io", "spec"],
  ["ValidatingAdmissionPolicyBinding.admissionregistration.k8s.io", "spec"],
  ["ValidatingWebhookConfiguration.admissionregistration.k8s.io", "spec"],
]);

const withDefaultIngressClass = withDefaultClass({
  group: "networking.k8s.io",
  plural: "ingressclasses",
  annotation: "ingressclass.kubernetes.io/is-default-class",
  field: "ingressClassName",
});

const withDefaultStorageClass = withDefaultClass({
  ...STORAGE_CLASSES,
  annotation: "storageclass.kubernetes.io/is-default-class",
  field: "storageClassName",
});

/**
 * Builds the strategy of a built-in kind from its defaults, validators and warnings, and its entry in
 * `STRATEGY_OVERRIDES`.
 */
export function builtInStrategy(apiResource: ApiResource, schema: Schema): Strategy {
  const key = groupKind(apiResource);
  return createStrategy({
    setDefaults: (object) => applyBuiltInDefaults(object, schema),
    prepareCreate: schema.properties.has("status") ? withoutStatus : (object) => object,
    generation: GENERATION_RULES.get(key) ?? "none",
    validate: validatorOf(key),
    validateUpdate: updateValidatorOf(key),
    warnings: warningsOf(key),
    ...STRATEGY_OVERRIDES.get(key),
  });
}

function prepareIngress(object: JsonObject, context: ClusterContext): JsonObject {
  return withDefaultIngressClass(withoutStatus(object), context);
}

function prepareClaim(object: JsonObject, context: ClusterContext): JsonObject {
  const withClass = withDefaultStorageClass(withoutStatus(object), context);
  return withFinalizer("kubernetes.io/pvc-protection")(withClass, context);
}

function preparePersistentVolume(object: JsonObject, context: ClusterContext): JsonObject {
  return withFinalizer("kubernetes.io/pv-protection")(withPendingPhase(object, context), context);
}

type Prepare = Strategy["prepareCreate"];

const NOT_READY_TAINT: JsonObject = { key: "node.kubernetes.io/not-ready", effect: "NoSchedule" };

/** Returns a step that adds a protection finalizer to a new object. */
function withFinalizer(name: string): Prepare {
  return (object) => {
    const finalizers = listAt(object, "metadata", "finalizers");
    if (finalizers.includes(name)) return object;
    return withMetadata(object, { finalizers: [...finalizers, name] });
  };
}

/**
 * Returns a step that gives an object without a class, such as an Ingress or PersistentVolumeClaim, the
 * class that is annotated as default. If several are, the newest wins.
 */
function withDefaultClass(classKind: {
  readonly group: string;
  readonly plural: string;
  readonly annotation: string;
  readonly field: string;
}): Prepare {
  return (object, context) => {
    const spec = objectAt(object, "spec") ?? {};
    const [defaultClass] = context.store
      .list(classKind)
      .items.filter(
        (each) => textAt(each, "metadata", "annotations", classKind.annotation) === "true",
      )
      .toSorted(newestFirst);
    if (defaultClass === undefined || spec[classKind.field] !== undefined) return object;
    return {
      ...object,
      spec: { ...spec, [classKind.field]: textAt(defaultClass, "metadata", "name") ?? "" },
    };
  };
}

function withPendingPhase(object: JsonObject, context: ClusterContext): JsonObject {
  const status = { phase: "Pending", lastPhaseTransitionTime: formatTimestamp(context.now()) };
  return { ...object, status };
}

function prepareNamespace(object: JsonObject): JsonObject {
  const finalizers = listAt(object, "spec", "finalizers");
  const hasFinalizer = finalizers.includes("kubernetes");
  return {
    ...withoutStatus(object),
    spec: { finalizers: hasFinalizer ? finalizers : [...finalizers, "kubernetes"] },
  };
}

/**
 * Keeps a namespace's live spec in an update, because `spec.finalizers` can be changed only through
 * the `finalize` subresource.
 */
function keepSpec(next: JsonObject, live: JsonObject): JsonObject {
  return { ...next, spec: live["spec"] ?? {} };
}

/** Adds the current storage version to `status.storedVersions`. */
function addStoredVersion(next: JsonObject, live: JsonObject): JsonObject {
  const storedVersions = listAt(live, "status", "storedVersions");
  const storageVersion = listAt(next, "spec", "versions").find(
    (each) => objectAt(each)?.["storage"] === true,
  );
  const name = textAt(storageVersion, "name");
  if (name === undefined || storedVersions.includes(name)) return next;
  const status = { ...objectAt(next, "status"), storedVersions: [...storedVersions, name] };
  return { ...next, status };
}

/** Adds the not-ready taint, which a new node has until it reports that it is ready. */
function prepareNode(object: JsonObject): JsonObject {
  const taints = listAt(object, "spec", "taints").filter(isJsonObject);
  const isTainted = taints.some(
    (each) =>
      each["key"] === NOT_READY_TAINT["key"] && each["effect"] === NOT_READY_TAINT["effect"],
  );
  if (isTainted) return object;
  return { ...object, spec: { ...objectAt(object, "spec"), taints: [...taints, NOT_READY_TAINT] } };
}

/**
 * Sets the generation to 1. It is for PriorityClass, which has a generation that the real server never
 * increments.
 */
function withFirstGeneration(object: JsonObject): JsonObject {
  return withMetadata(object, { generation: 1 });
}

function keepGeneration(next: JsonObject, live: JsonObject): JsonObject {
  const generation = objectAt(live, "metadata")?.["generation"];
  return generation === undefined ? next : withMetadata(next, { generation });
}

function prepareDaemonSet(object: JsonObject): JsonObject {
  return withTemplateGeneration(withoutStatus(object), 1);
}

/** Increments the template generation annotation when the template changes. */
function updateTemplateGeneration(next: JsonObject, live: JsonObject): JsonObject {
  const generation = Number(
    textAt(live, "metadata", "annotations", TEMPLATE_GENERATION_ANNOTATION) ?? "0",
  );
  const isUnchanged = isJsonEqual(
    objectAt(next, "spec", "template"),
    objectAt(live, "spec", "template"),
  );
  return withTemplateGeneration(next, isUnchanged ? generation : generation + 1);
}

function withTemplateGeneration(object: JsonObject, generation: number): JsonObject {
  return withAnnotations(object, { [TEMPLATE_GENERATION_ANNOTATION]: String(generation) });
}

/** Orders objects by creation time, newest first, and then by name. */
function newestFirst(a: JsonObject, b: JsonObject): number {
  const [timeOfA = "", timeOfB = ""] = [a, b].map(
    (each) => textAt(each, "metadata", "creationTimestamp") ?? "",
  );
  if (timeOfA !== timeOfB) return timeOfA > timeOfB ? -1 : 1;
  const [nameOfA = "", nameOfB = ""] = [a, b].map((each) => textAt(each, "metadata", "name") ?? "");
  return nameOfA < nameOfB ? -1 : 1;
}

/**
 * Generates a Job's selector and pod labels, unless it has `manualSelector`.
 *
 * @see https://kubernetes.io/docs/concepts/workloads/controllers/job/#job-labels
 */
function prepareJob(object: JsonObject): JsonObject {
  const job = withoutStatus(object);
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
  const templateLabels = objectAt(template, "metadata", "labels");
  const selector = objectAt(spec, "selector") ?? {};
  // On the real server, a Job whose labels were defaulted from its template shares one Go map with
  // it, so both get the generated labels.
  const sharesTemplateLabels = isJsonEqual(objectAt(job, "metadata", "labels"), templateLabels);
  return {
    ...job,
    metadata: {
      ...objectAt(job, "metadata"),
      ...(sharesTemplateLabels ? { labels: { ...labels, ...templateLabels } } : {}),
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
        metadata: { ...objectAt(template, "metadata"), labels: { ...labels, ...templateLabels } },
      },
    },
  };
}

const RESIZE_FORBIDDEN_MESSAGE =
  "only dynamically provisioned pvc can be resized and the storageclass that provisions the pvc must support resize";

/**
 * Rejects resizing a bound claim, unless its storage class allows expansion.
 * @throws {StatusError} 403
 * @see
 * https://kubernetes.io/docs/concepts/storage/persistent-volumes/#expanding-persistent-volumes-claims
 */
function admitClaimUpdate(next: JsonObject, live: JsonObject, context: ClusterContext): JsonObject {
  const isBound = textAt(live, "status", "phase") === "Bound";
  if (!isBound || requestedStorage(next) <= requestedStorage(live)) return next;
  const name = textAt(live, "spec", "storageClassName") ?? "";
  const location = { ...STORAGE_CLASSES, namespace: "", name };
  if (objectAt(context.store.get(location))?.["allowVolumeExpansion"] === true) return next;
  throw forbidden(VOLUME_CLAIMS, {
    name: textAt(live, "metadata", "name") ?? "",
    detail: RESIZE_FORBIDDEN_MESSAGE,
  });
}

function requestedStorage(claim: JsonObject): bigint {
  return quantityNanos(textAt(claim, "spec", "resources", "requests", "storage") ?? "0");
}
