import {
  isJsonList,
  isJsonObject,
  type Json,
  type JsonObject,
  listAt,
  objectAt,
  textAt,
} from "../../../../src/core/model/object/json.ts";
import { withMetadata } from "../../base/fields.ts";
import { TYPES_WITH_CLUSTER_IP } from "../network/service-fields.ts";

const RBAC_GROUP = "rbac.authorization.k8s.io";

export const TEMPLATE_GENERATION_ANNOTATION = "deprecated.daemonset.template.generation";

/** With `backoffLimitPerIndex`, a Job's `backoffLimit` defaults to the largest int32. */
const NO_BACKOFF_LIMIT = 2_147_483_647;

/** `rollingUpdate` gets defaults only for the RollingUpdate type. */
export function rollingUpdateDefaults(strategy: JsonObject): JsonObject {
  return strategy["type"] === "RollingUpdate" ? { rollingUpdate: {}, ...strategy } : strategy;
}

/** A StatefulSet gets `rollingUpdate` defaults only if it omits the strategy's type. */
export function statefulUpdateDefaults(strategy: JsonObject): JsonObject {
  if (strategy["type"] !== undefined) return strategy;
  return { rollingUpdate: {}, ...strategy, type: "RollingUpdate" };
}

export function daemonSetDefaults(object: JsonObject): JsonObject {
  const annotations = {
    [TEMPLATE_GENERATION_ANNOTATION]: "0",
    ...objectAt(object, "metadata", "annotations"),
  };
  return withMetadata(object, { annotations });
}

/** Fills in a Job's spec. A Job without labels also gets those of its pod template. */
export function jobDefaults(job: JsonObject): JsonObject {
  const spec = objectAt(job, "spec") ?? {};
  const isSingleCompletion = spec["completions"] === undefined && spec["parallelism"] === undefined;
  return {
    ...withTemplateLabels(job),
    spec: {
      parallelism: 1,
      ...(isSingleCompletion ? { completions: 1 } : {}),
      backoffLimit: spec["backoffLimitPerIndex"] === undefined ? 6 : NO_BACKOFF_LIMIT,
      completionMode: "NonIndexed",
      suspend: false,
      manualSelector: false,
      podReplacementPolicy:
        spec["podFailurePolicy"] === undefined ? "TerminatingOrFailed" : "Failed",
      ...spec,
    },
  };
}

export function replicationControllerDefaults(object: JsonObject): JsonObject {
  const spec = objectAt(object, "spec") ?? {};
  const labels = objectAt(spec, "template", "metadata", "labels");
  const withLabels = withTemplateLabels(object);
  const hasSelector = Object.keys(objectAt(spec, "selector") ?? {}).length > 0;
  if (labels === undefined || hasSelector) return withLabels;
  return { ...withLabels, spec: { ...spec, selector: labels } };
}

/** Adds the label that lets a namespace be selected by name. */
export function namespaceDefaults(object: JsonObject): JsonObject {
  const name = textAt(object, "metadata", "name") ?? "";
  if (name === "") return object;
  const labels = { ...objectAt(object, "metadata", "labels"), "kubernetes.io/metadata.name": name };
  return withMetadata(object, { labels });
}

export function networkPolicySpecDefaults(spec: JsonObject): JsonObject {
  if (listAt(spec, "policyTypes").length > 0) return spec;
  const hasEgress = listAt(spec, "egress").length > 0;
  return { ...spec, policyTypes: ["Ingress", ...(hasEgress ? ["Egress"] : [])] };
}

/** Sets a claim's apiVersion and kind, which a StatefulSet's claim templates may omit. */
export function claimDefaults(claim: JsonObject): JsonObject {
  return { ...claim, apiVersion: "v1", kind: "PersistentVolumeClaim" };
}

/** Keeps `podCIDR` and `podCIDRs` consistent. If they disagree, `podCIDRs` is replaced. */
export function nodeSpecDefaults(spec: JsonObject): JsonObject {
  const [firstCidr = ""] = listAt(spec, "podCIDRs");
  const cidr = spec["podCIDR"] ?? firstCidr;
  if (cidr === "") return spec;
  return {
    ...spec,
    podCIDR: cidr,
    podCIDRs: firstCidr === cidr ? listAt(spec, "podCIDRs") : [cidr],
  };
}

export function nodeStatusDefaults(status: JsonObject): JsonObject {
  const { capacity, allocatable } = status;
  return capacity === undefined || allocatable !== undefined
    ? status
    : { ...status, allocatable: capacity };
}

export function persistentVolumeDefaults(object: JsonObject): JsonObject {
  const { persistentVolumeReclaimPolicy: policy = "", ...spec } = objectAt(object, "spec") ?? {};
  const reclaimPolicy = policy === "" ? "Retain" : policy;
  return {
    ...object,
    spec: { volumeMode: "Filesystem", ...spec, persistentVolumeReclaimPolicy: reclaimPolicy },
  };
}

export function probeDefaults(probe: JsonObject): JsonObject {
  const grpc = objectAt(probe, "grpc");
  return grpc === undefined
    ? probe
    : { ...probe, grpc: { ...grpc, service: grpc["service"] ?? "" } };
}

/** Merges `stringData` into `data`. */
export function secretDefaults({ stringData, ...secret }: JsonObject): JsonObject {
  const stringEntries = Object.entries(isJsonObject(stringData) ? stringData : {});
  if (stringEntries.length === 0) return secret;
  const data = stringEntries.map(([key, value]): [string, string] => [
    key,
    Buffer.from(typeof value === "string" ? value : "").toString("base64"),
  ]);
  return { ...secret, data: { ...objectAt(secret, "data"), ...Object.fromEntries(data) } };
}

/** Users and groups default to the RBAC API group. Service accounts stay in the core group. */
export function subjectDefaults(subject: JsonObject): JsonObject {
  const isUserOrGroup = subject["kind"] === "User" || subject["kind"] === "Group";
  return isUserOrGroup && subject["apiGroup"] === undefined
    ? { ...subject, apiGroup: RBAC_GROUP }
    : subject;
}

/** A volume without a source is an `emptyDir`. */
export function volumeDefaults(volume: JsonObject): JsonObject {
  const hasSource = Object.entries(volume).some(
    ([field, value]) => field !== "name" && isJsonObject(value),
  );
  return hasSource ? volume : { ...volume, emptyDir: {} };
}

export function crdDefaults(crd: JsonObject): JsonObject {
  const spec = objectAt(crd, "spec") ?? {};
  const names = objectAt(spec, "names") ?? {};
  const kind = textAt(names, "kind") ?? "";
  const derivedNames: JsonObject =
    kind === "" ? {} : { singular: kind.toLowerCase(), listKind: `${kind}List` };
  return {
    ...crd,
    spec: { ...spec, names: { ...derivedNames, ...withoutEmpty(names) } },
    status: { ...storedVersionsOf(spec), ...withoutEmpty(objectAt(crd, "status") ?? {}) },
  };
}

function storedVersionsOf(spec: JsonObject): JsonObject {
  const storageVersion = listAt(spec, "versions").find(
    (each) => objectAt(each)?.["storage"] === true,
  );
  return storageVersion === undefined
    ? {}
    : { storedVersions: [textAt(storageVersion, "name") ?? ""] };
}

/** Drops nulls, empty strings and empty lists. */
function withoutEmpty(object: JsonObject): JsonObject {
  const nonEmptyEntries = Object.entries(object).filter(
    ([, value]) => value !== "" && value !== null && !(isJsonList(value) && value.length === 0),
  );
  return Object.fromEntries(nonEmptyEntries);
}

/** Drops an empty conversion webhook. */
export function crdConversionDefaults({ webhook, ...conversion }: JsonObject): JsonObject {
  const hasWebhookSettings =
    objectAt(webhook, "clientConfig") !== undefined ||
    listAt(webhook, "conversionReviewVersions").length > 0;
  return webhook === undefined || !hasWebhookSettings ? conversion : { ...conversion, webhook };
}

function withTemplateLabels(object: JsonObject): JsonObject {
  const metadata = objectAt(object, "metadata") ?? {};
  const labels = objectAt(object, "spec", "template", "metadata", "labels");
  const hasLabels = Object.keys(objectAt(metadata, "labels") ?? {}).length > 0;
  return labels === undefined || hasLabels
    ? object
    : { ...object, metadata: { ...metadata, labels } };
}

/** The default timeout of ClientIP session affinity: three hours. */
const AFFINITY_SECONDS = 10_800;

/** Defaults that depend on the Service's type. */
export function serviceDefaults(service: JsonObject): JsonObject {
  const { sessionAffinityConfig, ...spec } = objectAt(service, "spec") ?? {};
  const type = textAt(spec, "type") ?? "ClusterIP";
  return {
    ...service,
    spec: {
      ...(TYPES_WITH_CLUSTER_IP.has(type) ? { internalTrafficPolicy: "Cluster" } : {}),
      ...(isExternallyAccessible(spec, type) ? { externalTrafficPolicy: "Cluster" } : {}),
      ...(type === "LoadBalancer" ? { allocateLoadBalancerNodePorts: true } : {}),
      ...spec,
      ...sessionAffinityDefaults(spec, sessionAffinityConfig),
    },
  };
}

/** `targetPort` defaults to `port`. */
export function servicePortDefaults(port: JsonObject): JsonObject {
  const target = port["targetPort"] ?? 0;
  return target === 0 || target === "" ? { ...port, targetPort: port["port"] ?? 0 } : port;
}

function isExternallyAccessible(spec: JsonObject, type: string): boolean {
  if (type === "NodePort" || type === "LoadBalancer") return true;
  return (
    type === "ClusterIP" && Array.isArray(spec["externalIPs"]) && spec["externalIPs"].length > 0
  );
}

function sessionAffinityDefaults(spec: JsonObject, config: Json | undefined): JsonObject {
  const affinity = textAt(spec, "sessionAffinity") ?? "";
  if (affinity === "" || affinity === "None") return {};
  if (affinity !== "ClientIP") return config === undefined ? {} : { sessionAffinityConfig: config };
  const timeoutSeconds = objectAt(config, "clientIP")?.["timeoutSeconds"] ?? AFFINITY_SECONDS;
  return { sessionAffinityConfig: { clientIP: { timeoutSeconds } } };
}

const CPU_METRIC: JsonObject = {
  type: "Resource",
  resource: { name: "cpu", target: { type: "Utilization", averageUtilization: 80 } },
};

const SCALE_DOWN_POLICIES: readonly JsonObject[] = [
  { type: "Percent", value: 100, periodSeconds: 15 },
];

const SCALE_UP_POLICIES: readonly JsonObject[] = [
  { type: "Pods", value: 4, periodSeconds: 15 },
  ...SCALE_DOWN_POLICIES,
];

/** Without metrics, an autoscaler targets CPU utilization. */
export function autoscalerSpecDefaults(spec: JsonObject): JsonObject {
  return listAt(spec, "metrics").length > 0 ? spec : { ...spec, metrics: [CPU_METRIC] };
}

/** Fills in the scale-up and scale-down rules that an autoscaler's `behavior` omits. */
export function autoscalerBehaviorDefaults(behavior: JsonObject): JsonObject {
  const scaleUp = { stabilizationWindowSeconds: 0, ...objectAt(behavior, "scaleUp") };
  return {
    scaleUp: scalingRules(scaleUp, SCALE_UP_POLICIES),
    scaleDown: scalingRules(objectAt(behavior, "scaleDown") ?? {}, SCALE_DOWN_POLICIES),
  };
}

function scalingRules(rules: JsonObject, policies: readonly JsonObject[]): JsonObject {
  return {
    selectPolicy: "Max",
    ...rules,
    ...(rules["policies"] === undefined ? { policies } : {}),
  };
}

/**
 * For containers, `default` falls back to `max`, and `defaultRequest` to the default limit or
 * else `min`.
 */
export function limitRangeItemDefaults(item: JsonObject): JsonObject {
  if (item["type"] !== "Container") return item;
  const limits = { ...objectAt(item, "max"), ...objectAt(item, "default") };
  const requests = { ...objectAt(item, "min"), ...limits, ...objectAt(item, "defaultRequest") };
  return {
    ...item,
    ...nonEmptyField("default", limits),
    ...nonEmptyField("defaultRequest", requests),
  };
}

function nonEmptyField(field: string, amounts: JsonObject): JsonObject {
  return Object.keys(amounts).length === 0 ? {} : { [field]: amounts };
}
