import { type JsonObject, textAt } from "../../object/json.ts";
import { isElasticKind } from "../../object/kind-family.ts";
import { idOf } from "../../object/live-object.ts";
import { kindKey } from "../../object/object-id.ts";
import type { RolloutReading } from "../reading.ts";
import { conditionOf, conditionStatus, conditionText } from "../status.ts";
import { failed, OK, type Verdict, waiting } from "../verdict.ts";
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

/** The health rule of an object's kind, whatever its version. */
export function chooseKindRule(body: JsonObject): KindRule {
  const rule = RULES.get(kindKey(idOf(body)));
  if (rule !== undefined) return rule;
  return isElasticKind(body) ? assessElastic : assessByConditions;
}

function isThere(): Verdict {
  return OK;
}

/**
 * Any kind without a rule of its own: its condition Ready, else Available, must be True when it is there. That a
 * custom kind has ever said anything is asked before (`hasNeverWrittenStatus`); Kubernetes' own kinds without conditions
 * are ready by being there.
 */
function assessByConditions({ object }: RolloutReading): Verdict {
  const type = ["Ready", "Available"].find((each) => conditionOf(object, each) !== undefined);
  if (type === undefined || conditionStatus(object, type) === "True") return OK;
  return waiting("NotReady", conditionText(object, type));
}

/**
 * An Elastic resource is ready when its phase, where it has one, is Ready and its health, where it says one, is green or
 * yellow. Yellow is the normal health of a cluster of one node.
 *
 * @see https://www.elastic.co/docs/reference/cloud-on-k8s/api-docs
 */
function assessElastic({ object }: RolloutReading): Verdict {
  const phase = textAt(object, "status", "phase") ?? "";
  if (phase === "Invalid" || phase === "Stalled") return failed(`phase ${phase}`);
  if (phase !== "" && phase !== "Ready") return waiting("RollingOut", `phase ${phase}`);
  const health = textAt(object, "status", "health") ?? "";
  return ["", "green", "yellow"].includes(health) ? OK : waiting("NotReady", `health ${health}`);
}
