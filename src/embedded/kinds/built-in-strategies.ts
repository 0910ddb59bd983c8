import type { JsonObject } from "../../core/object/json.ts";
import { withoutStatus } from "../base/fields.ts";
import { groupKind } from "../base/status-error.ts";
import type { Schema } from "../schema/schema.ts";
import { warningsOf } from "./admission/object-warnings.ts";
import { admitPod, admitPodUpdate } from "./admission/pod-admission.ts";
import {
  admitClaimUpdate,
  keepGeneration,
  keepSpec,
  keepStoredVersions,
  keepTemplateGeneration,
  prepareDaemonSet,
  prepareJob,
  prepareNamespace,
  prepareNode,
  prepareVolume,
  withDefaultClass,
  withFinalizer,
  withFirstGeneration,
} from "./admission/preparation.ts";
import { claimTemplateFaults } from "./apps/workload-checks.ts";
import { fillBuiltIn } from "./defaults/built-in-defaults.ts";
import { definitionNameFaults } from "./extensions/definition-checks.ts";
import { STORAGE_CLASSES } from "./model/collections.ts";
import { makeStrategy, type ResourceRow, type Strategy, type World } from "./model/resource.ts";
import { allocateService, reallocateService } from "./network/allocation.ts";
import { checkOf } from "./object-checks.ts";
import { updateCheckOf } from "./update-checks.ts";

type Parts = Partial<Strategy>;

/** Kinds that do something of their own on their way to the store, by `Kind.group`. */
const PARTS: ReadonlyMap<string, Parts> = new Map<string, Parts>([
  [
    "CustomResourceDefinition.apiextensions.k8s.io",
    {
      prepareCreate: withoutStatus,
      prepareUpdate: keepStoredVersions,
      validateCreate: definitionNameFaults,
    },
  ],
  ["DaemonSet.apps", { prepareCreate: prepareDaemonSet, prepareUpdate: keepTemplateGeneration }],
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
  ["StatefulSet.apps", { validateCreate: claimTemplateFaults }],
]);

/** Kinds that count the changes of what is wanted. */
const COUNTING: ReadonlyMap<string, Strategy["generation"]> = new Map([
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

const withIngressClass = withDefaultClass({
  group: "networking.k8s.io",
  plural: "ingressclasses",
  annotation: "ingressclass.kubernetes.io/is-default-class",
  field: "ingressClassName",
});

const withStorageClass = withDefaultClass({
  ...STORAGE_CLASSES,
  annotation: "storageclass.kubernetes.io/is-default-class",
  field: "storageClassName",
});

/** The strategy of a built-in kind: defaults by its type, and what is its own. */
export function chooseStrategy(row: ResourceRow, schema: Schema): Strategy {
  const key = groupKind(row);
  return makeStrategy({
    setDefaults: (object) => fillBuiltIn(object, schema),
    prepareCreate: schema.properties.has("status") ? withoutStatus : (object) => object,
    generation: COUNTING.get(key) ?? "none",
    validate: checkOf(key),
    validateUpdate: updateCheckOf(key),
    warn: warningsOf(key),
    ...PARTS.get(key),
  });
}

function prepareIngress(object: JsonObject, world: World): JsonObject {
  return withIngressClass(withoutStatus(object), world);
}

function prepareClaim(object: JsonObject, world: World): JsonObject {
  const classed = withStorageClass(withoutStatus(object), world);
  return withFinalizer("kubernetes.io/pvc-protection")(classed, world);
}

function preparePersistentVolume(object: JsonObject, world: World): JsonObject {
  return withFinalizer("kubernetes.io/pv-protection")(prepareVolume(object, world), world);
}
