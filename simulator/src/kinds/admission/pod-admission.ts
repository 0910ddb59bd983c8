import {
  isJsonObject,
  type Json,
  type JsonObject,
  listAt,
  numberAt,
  objectAt,
  textAt,
} from "../../../../src/core/model/object/json.ts";
import { withoutStatus } from "../../base/fields.ts";
import { forbidden } from "../../base/status-error.ts";
import { formatTimestamp } from "../../base/timestamps.ts";
import { PODS } from "../model/collections.ts";
import { quantityNanos } from "../model/quantity.ts";
import type { ClusterContext } from "../model/resource.ts";

const SCHEDULING_GATED_MESSAGE = "Scheduling is blocked due to non-empty scheduling gates";

/**
 * Admits a new pod, in the order of the real server's admission plugins.
 *
 * @throws {StatusError} 403 if its service account, priority class or runtime class is missing.
 * @see https://kubernetes.io/docs/reference/access-authn-authz/admission-controllers/
 */
export function admitPod(pod: JsonObject, context: ClusterContext): JsonObject {
  const podWithoutStatus = withoutStatus(pod);
  const spec = {
    ...objectAt(podWithoutStatus, "spec"),
    ...gracePeriodOverride(podWithoutStatus),
    ...priorityFields(podWithoutStatus, context),
  };
  const podWithAccount = addServiceAccount({ ...podWithoutStatus, spec }, context);
  const specWithTolerations = addTolerations(objectAt(podWithAccount, "spec") ?? {});
  checkRuntimeClass(podWithAccount, context);
  return {
    ...podWithAccount,
    spec: specWithTolerations,
    status: initialStatus(specWithTolerations, context.now()),
  };
}

/**
 * Restores the priority, preemption policy and default tolerations that admission set on create, if an
 * update omits them.
 */
export function admitPodUpdate(next: JsonObject, live: JsonObject): JsonObject {
  const spec = objectAt(next, "spec") ?? {};
  const liveSpec = objectAt(live, "spec") ?? {};
  const restoredFields = ["priority", "preemptionPolicy"].flatMap((field): [string, Json][] => {
    const value = liveSpec[field];
    return value === undefined || spec[field] !== undefined ? [] : [[field, value]];
  });
  return { ...next, spec: addTolerations({ ...spec, ...Object.fromEntries(restoredFields) }) };
}

/** A negative grace period becomes one second. */
function gracePeriodOverride(pod: JsonObject): JsonObject {
  const seconds = numberAt(objectAt(pod, "spec"), "terminationGracePeriodSeconds") ?? 0;
  return seconds < 0 ? { terminationGracePeriodSeconds: 1 } : {};
}

function checkRuntimeClass(pod: JsonObject, context: ClusterContext): void {
  const name = textAt(pod, "spec", "runtimeClassName");
  if (name === undefined) return;
  const location = { group: "node.k8s.io", plural: "runtimeclasses", namespace: "", name };
  if (context.store.get(location) !== undefined) return;
  throw admissionError(pod, `pod rejected: RuntimeClass "${name}" not found`);
}

function initialStatus(spec: JsonObject, now: number): JsonObject {
  const isGated = listAt(spec, "schedulingGates").some(isJsonObject);
  return {
    phase: "Pending",
    ...(isGated ? { conditions: [gatedCondition(now)] } : {}),
    qosClass: qosClass(spec),
  };
}

function gatedCondition(now: number): JsonObject {
  return {
    type: "PodScheduled",
    status: "False",
    lastProbeTime: null,
    lastTransitionTime: formatTimestamp(now),
    reason: "SchedulingGated",
    message: SCHEDULING_GATED_MESSAGE,
  };
}

/** How long a pod tolerates a node that is not ready or unreachable. */
const TOLERATION_SECONDS = 300;

const DEFAULT_TOLERATED_TAINTS = ["node.kubernetes.io/not-ready", "node.kubernetes.io/unreachable"];

/** Like the DefaultTolerationSeconds admission plugin, adds the tolerations that the pod lacks. */
function addTolerations(spec: JsonObject): JsonObject {
  const tolerations = listAt(spec, "tolerations").filter(isJsonObject);
  const missingTaintKeys = DEFAULT_TOLERATED_TAINTS.filter(
    (key) => !tolerations.some((each) => toleratesNoExecute(each, key)),
  );
  if (missingTaintKeys.length === 0) return spec;
  const addedTolerations = missingTaintKeys.map((key) => ({
    key,
    operator: "Exists",
    effect: "NoExecute",
    tolerationSeconds: TOLERATION_SECONDS,
  }));
  return { ...spec, tolerations: [...tolerations, ...addedTolerations] };
}

function toleratesNoExecute(toleration: JsonObject, key: string): boolean {
  const { key: tolerationKey = "", effect = "" } = toleration;
  return (
    (tolerationKey === key || tolerationKey === "") && (effect === "NoExecute" || effect === "")
  );
}

const PRIORITY_CLASSES = { group: "scheduling.k8s.io", plural: "priorityclasses" };

/** The values of the built-in priority classes. */
const SYSTEM_CLASSES: ReadonlyMap<string, number> = new Map([
  ["system-cluster-critical", 2_000_000_000],
  ["system-node-critical", 2_000_001_000],
]);

interface Priority {
  readonly className: string;
  readonly value: number;
  readonly preemptionPolicy: string;
}

/**
 * The fields that a new pod gets from its priority class.
 *
 * @throws {StatusError} 403 if the class is missing, or the pod's values conflict with it.
 * @see https://kubernetes.io/docs/concepts/scheduling-eviction/pod-priority-preemption/
 */
function priorityFields(pod: JsonObject, context: ClusterContext): JsonObject {
  const { className, value, preemptionPolicy } = priorityOf(pod, context);
  const declaredPriority = numberAt(pod, "spec", "priority");
  if (declaredPriority !== undefined && declaredPriority !== value) {
    throw admissionError(
      pod,
      `the integer value of priority (${declaredPriority}) must not be provided in pod spec; priority admission controller computed ${value} from the given PriorityClass name`,
    );
  }
  const policy = textAt(pod, "spec", "preemptionPolicy");
  if (policy !== undefined && policy !== preemptionPolicy) {
    throw admissionError(
      pod,
      `the string value of PreemptionPolicy (${policy}) must not be provided in pod spec; priority admission controller computed ${preemptionPolicy} from the given PriorityClass name`,
    );
  }
  return {
    ...(className === "" ? {} : { priorityClassName: className }),
    priority: value,
    preemptionPolicy,
  };
}

function priorityOf(pod: JsonObject, context: ClusterContext): Priority {
  const name = textAt(pod, "spec", "priorityClassName") ?? "";
  if (name === "") return defaultPriority(context);
  const storedClass = context.store.get({ ...PRIORITY_CLASSES, namespace: "", name });
  if (storedClass !== undefined) return priorityOfClass(storedClass);
  const value = SYSTEM_CLASSES.get(name);
  if (value === undefined) {
    throw admissionError(pod, `no PriorityClass with name ${name} was found`);
  }
  return { className: name, value, preemptionPolicy: "PreemptLowerPriority" };
}

/**
 * The priority of a pod without a class: that of the PriorityClass with `globalDefault`, or 0. If
 * several classes have that flag, the lowest value wins.
 */
function defaultPriority(context: ClusterContext): Priority {
  const classes = context.store
    .list(PRIORITY_CLASSES)
    .items.filter((each) => each["globalDefault"] === true)
    .map(priorityOfClass)
    .toSorted((a, b) => a.value - b.value);
  return classes[0] ?? { className: "", value: 0, preemptionPolicy: "PreemptLowerPriority" };
}

function priorityOfClass(object: JsonObject): Priority {
  return {
    className: textAt(object, "metadata", "name") ?? "",
    value: numberAt(object, "value") ?? 0,
    preemptionPolicy: textAt(object, "preemptionPolicy") ?? "PreemptLowerPriority",
  };
}

function admissionError(pod: JsonObject, detail: string): Error {
  const name = textAt(pod, "metadata", "name") ?? "";
  return forbidden(PODS, { name, detail });
}

const QOS_RESOURCES = ["cpu", "memory"];

/** @see https://kubernetes.io/docs/concepts/workloads/pods/pod-qos/ */
function qosClass(spec: JsonObject): "Guaranteed" | "Burstable" | "BestEffort" {
  const podResources = objectAt(spec, "resources");
  const resourceRequirements =
    podResources === undefined
      ? [...listAt(spec, "containers"), ...listAt(spec, "initContainers")].map(
          (each) => objectAt(each, "resources") ?? {},
        )
      : [podResources];
  if (!resourceRequirements.some((each) => hasRequestsOrLimits(each))) return "BestEffort";
  return resourceRequirements.every((each) =>
    QOS_RESOURCES.every((name) => requestEqualsLimit(each, name)),
  )
    ? "Guaranteed"
    : "Burstable";
}

function hasRequestsOrLimits(resources: JsonObject): boolean {
  return QOS_RESOURCES.some(
    (name) => amountOf(resources, "requests", name) + amountOf(resources, "limits", name) > 0n,
  );
}

function requestEqualsLimit(resources: JsonObject, name: string): boolean {
  const limit = amountOf(resources, "limits", name);
  return limit > 0n && amountOf(resources, "requests", name) === limit;
}

function amountOf(resources: JsonObject, listName: string, name: string): bigint {
  return quantityNanos(textAt(resources, listName, name) ?? "0");
}

const TOKEN_MOUNT_PATH = "/var/run/secrets/kubernetes.io/serviceaccount";

/**
 * The lifetime of an injected token. The real server recognizes injected tokens by this exact
 * value.
 */
const TOKEN_SECONDS = 3607;

const VOLUME_SUFFIX_LENGTH = 5;

/**
 * Adds the service account, its pull secrets and the token volume to a pod.
 *
 * @throws {StatusError} 403 if the account is missing. `default` is exempt, because it is created
 * shortly after its namespace.
 * @see https://kubernetes.io/docs/tasks/configure-pod-container/configure-service-account/
 */
function addServiceAccount(pod: JsonObject, context: ClusterContext): JsonObject {
  const declaredSpec = objectAt(pod, "spec") ?? {};
  const name = textAt(declaredSpec, "serviceAccountName") ?? "default";
  const account = accountOf(pod, { name, context });
  const spec = {
    ...declaredSpec,
    serviceAccountName: name,
    serviceAccount: name,
    ...inheritedPullSecrets(declaredSpec, account),
  };
  return { ...pod, spec: shouldMountToken(spec, account) ? withToken(spec, context) : spec };
}

function accountOf(
  pod: JsonObject,
  { name, context }: { readonly name: string; readonly context: ClusterContext },
): JsonObject {
  const namespace = textAt(pod, "metadata", "namespace") ?? "";
  const account = context.store.get({ group: "", plural: "serviceaccounts", namespace, name });
  if (account !== undefined) return account;
  if (name === "default") return {};
  throw forbidden(PODS, {
    name: textAt(pod, "metadata", "name") ?? "",
    detail: `error looking up service account ${namespace}/${name}: serviceaccount "${name}" not found`,
  });
}

function inheritedPullSecrets(spec: JsonObject, account: JsonObject): JsonObject {
  const secrets = listAt(account, "imagePullSecrets");
  const hasPullSecrets = listAt(spec, "imagePullSecrets").length > 0;
  return hasPullSecrets || secrets.length === 0 ? {} : { imagePullSecrets: secrets };
}

function shouldMountToken(spec: JsonObject, account: JsonObject): boolean {
  return (
    (spec["automountServiceAccountToken"] ?? account["automountServiceAccountToken"]) !== false
  );
}

function withToken(spec: JsonObject, context: ClusterContext): JsonObject {
  const containers = [...listAt(spec, "containers"), ...listAt(spec, "initContainers")];
  if (containers.every(hasTokenMount)) return spec;
  const volumeName = `kube-api-access-${context.randomString(VOLUME_SUFFIX_LENGTH)}`;
  return {
    ...spec,
    volumes: [...listAt(spec, "volumes"), tokenVolume(volumeName)],
    ...containersWithTokenMount(spec, "containers", volumeName),
    ...containersWithTokenMount(spec, "initContainers", volumeName),
  };
}

function containersWithTokenMount(spec: JsonObject, field: string, volumeName: string): JsonObject {
  if (spec[field] === undefined) return {};
  const mount = { name: volumeName, readOnly: true, mountPath: TOKEN_MOUNT_PATH };
  const containers = listAt(spec, field).map((each): Json => {
    if (!isJsonObject(each) || hasTokenMount(each)) return each;
    return { ...each, volumeMounts: [...listAt(each, "volumeMounts"), mount] };
  });
  return { [field]: containers };
}

function hasTokenMount(container: Json): boolean {
  return listAt(container, "volumeMounts").some(
    (each) => textAt(each, "mountPath") === TOKEN_MOUNT_PATH,
  );
}

function tokenVolume(name: string): JsonObject {
  return {
    name,
    projected: {
      sources: [
        { serviceAccountToken: { expirationSeconds: TOKEN_SECONDS, path: "token" } },
        { configMap: { name: "kube-root-ca.crt", items: [{ key: "ca.crt", path: "ca.crt" }] } },
        {
          downwardAPI: {
            items: [
              {
                path: "namespace",
                fieldRef: { apiVersion: "v1", fieldPath: "metadata.namespace" },
              },
            ],
          },
        },
      ],
      defaultMode: 0o644,
    },
  };
}
