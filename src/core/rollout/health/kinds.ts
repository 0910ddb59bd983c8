import type { JsonObject } from "../../object/json.ts";
import { idOf } from "../../object/live-object.ts";
import { kindKey } from "../../object/object-id.ts";
import type { RolloutReading } from "../reading.ts";
import { awaitCondition, conditionOf } from "../status.ts";
import { OK, type Verdict } from "../verdict.ts";
import { assessApiService, assessCrd, assessInjection } from "./api-extensions.ts";
import {
  assessAutoscaler,
  assessDisruptionBudget,
  assessNamespace,
  assessService,
} from "./other-kinds.ts";
import { assessJob, assessPod } from "./pods.ts";
import { assessClaim, assessVolume } from "./storage.ts";
import {
  assessDaemonSet,
  assessDeployment,
  assessReplicaSet,
  assessStatefulSet,
} from "./workloads.ts";

/** Says how far an object of its kind is; the generic checks are behind it. */
type KindRule = (reading: RolloutReading) => Verdict;

/**
 * Kinds with a rule of their own. `isThere`: nobody has to write a status. That is so of an Ingress, too: its controller
 * need not publish an address, so who waits for one says it in a health rule of the config.
 */
const RULES: ReadonlyMap<string, KindRule> = new Map<string, KindRule>([
  ["Deployment.apps", assessDeployment],
  ["StatefulSet.apps", assessStatefulSet],
  ["DaemonSet.apps", assessDaemonSet],
  ["ReplicaSet.apps", assessReplicaSet],
  ["ReplicationController", assessReplicaSet],
  ["Job.batch", assessJob],
  ["CronJob.batch", isThere],
  ["Pod", assessPod],
  ["PersistentVolume", assessVolume],
  ["PersistentVolumeClaim", assessClaim],
  ["Service", assessService],
  ["Ingress.networking.k8s.io", isThere],
  ["Namespace", assessNamespace],
  ["ConfigMap", isThere],
  ["Secret", isThere],
  ["HorizontalPodAutoscaler.autoscaling", assessAutoscaler],
  ["PodDisruptionBudget.policy", assessDisruptionBudget],
  ["CustomResourceDefinition.apiextensions.k8s.io", assessCrd],
  ["APIService.apiregistration.k8s.io", assessApiService],
  ["ValidatingWebhookConfiguration.admissionregistration.k8s.io", assessInjection],
  ["MutatingWebhookConfiguration.admissionregistration.k8s.io", assessInjection],
]);

/** The health rule of a built-in kind, whatever its version. */
export function chooseKindRule(body: JsonObject): KindRule {
  return RULES.get(kindKey(idOf(body))) ?? assessByConditions;
}

function isThere(): Verdict {
  return OK;
}

/** Other built-in kinds: the condition Ready, else Available, must be true if it is there. */
function assessByConditions({ object }: RolloutReading): Verdict {
  const type = ["Ready", "Available"].find((each) => conditionOf(object, each) !== undefined);
  return type === undefined ? OK : awaitCondition(object, type);
}
