import type { JsonObject } from "../object/json.ts";
import { idOf } from "../object/live-object.ts";
import { kindKey } from "../object/object-id.ts";

/** How an operator rolls out pods, where owner references and its status do not say it. */
interface RolloutFacts {
  /** The field of `spec` that names the workload whose pod template it copies. By default `workloadRef`. */
  readonly templateRef?: string;
  /** What it appends to the names of the ConfigMaps and Secrets in that copy. */
  readonly copySuffix?: string;
  /** The annotation on an old ReplicaSet that it keeps running for a rollback. */
  readonly keptAnnotation?: string;
  /** It leaves `status.observedGeneration` as it is when a reconciliation fails. */
  readonly observesOnlySuccess?: boolean;
  /** An expression about the object, and what the rollout waits for while it is true. */
  readonly pause?: { readonly when: string; readonly message: string };
}

/** By `Kind.group`. */
const ROLLOUT_FACTS: ReadonlyMap<string, RolloutFacts> = new Map<string, RolloutFacts>([
  [
    // https://github.com/argoproj/argo-rollouts/blob/HEAD/pkg/apis/rollouts/v1alpha1/types.go
    "Rollout.argoproj.io",
    {
      keptAnnotation: "scale-down-deadline",
      pause: {
        when: `status.phase == "Paused" && (!exists(spec.paused) || !spec.paused)`,
        message:
          "it waits for promotion (kubectl argo rollouts promote) or for a timed pause to end",
      },
    },
  ],
  [
    // https://github.com/fluxcd/flagger/blob/HEAD/pkg/canary/config_tracker.go
    "Canary.flagger.app",
    { templateRef: "targetRef", copySuffix: "-primary" },
  ],
  [
    // https://github.com/rabbitmq/cluster-operator/blob/HEAD/internal/controller/rabbitmqcluster_controller.go
    "RabbitmqCluster.rabbitmq.com",
    { observesOnlySuccess: true },
  ],
]);

export function rolloutFactsOf(object: JsonObject): RolloutFacts {
  return ROLLOUT_FACTS.get(kindKey(idOf(object))) ?? {};
}
