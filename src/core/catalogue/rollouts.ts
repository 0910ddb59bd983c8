import { type JsonObject, textAt, valueAt } from "../model/object/json.ts";
import { idOf } from "../model/object/live-object.ts";
import { kindKey } from "../model/object/object-id.ts";

/** Facts about an operator's rollouts that owner references and its status do not reveal. */
interface RolloutFacts {
  /**
   * If the operator copies another workload's pod template, the field of `spec` that names that
   * workload. Defaults to `workloadRef`.
   */
  readonly templateRef?: string;
  /** The suffix that the operator appends to ConfigMap and Secret names in the copied template. */
  readonly copySuffix?: string;
  /**
   * The copy of the workload (the primary) serves in its place, and gets a change only after an analysis.
   * `manager` writes the primary. `ignoredKeys` matches the keys in which the two templates may differ.
   */
  readonly primary?: {
    readonly manager: string;
    readonly ignoredKeys: RegExp;
    /** Whether the primary has taken the target's place. */
    readonly serves: (resource: JsonObject, target: JsonObject | undefined) => boolean;
    /** Keeps the resource until the target is ready, and its Service selects the target again. */
    readonly revertFinalizer: string;
  };
  /** Status fields of this kind that change as a rollout moves towards its end. */
  readonly progressFields?: readonly string[];
  /** The annotation that marks an old ReplicaSet as kept running for a rollback. */
  readonly rollbackAnnotation?: string;
  /** The operator does not advance `status.observedGeneration` when a reconciliation fails. */
  readonly observesGenerationOnlyOnSuccess?: boolean;
  /**
   * While the expression `when` is true the rollout is paused, and `message` explains what it waits
   * for.
   */
  readonly pause?: { readonly when: string; readonly message: string };
}

/** Rollout facts by `Kind.group`. */
const ROLLOUT_FACTS: ReadonlyMap<string, RolloutFacts> = new Map<string, RolloutFacts>([
  [
    // https://github.com/argoproj/argo-rollouts/blob/HEAD/pkg/apis/rollouts/v1alpha1/types.go
    "Rollout.argoproj.io",
    {
      rollbackAnnotation: "scale-down-deadline",
      pause: {
        when: `status.phase == "Paused" && (!exists(spec.paused) || !spec.paused)`,
        message:
          "it waits for promotion (kubectl argo rollouts promote) or for a timed pause to end",
      },
    },
  ],
  [
    // https://github.com/fluxcd/flagger/blob/HEAD/pkg/canary/config_tracker.go
    // https://github.com/fluxcd/flagger/blob/HEAD/pkg/canary/util.go
    // https://github.com/fluxcd/flagger/blob/HEAD/pkg/canary/daemonset_controller.go
    // https://github.com/fluxcd/flagger/blob/HEAD/pkg/controller/scheduler.go
    // https://github.com/fluxcd/flagger/blob/HEAD/pkg/controller/finalizer.go
    "Canary.flagger.app",
    {
      templateRef: "targetRef",
      copySuffix: "-primary",
      primary: {
        manager: "flagger",
        // `kubectl rollout restart` may be used on either workload.
        ignoredKeys:
          /toolkit\.fluxcd\.io|^(?:flagger-id|flagger\.app\/scale-to-zero|kubectl\.kubernetes\.io\/restartedAt|lockstep\.dev\/restarted-at)$/,
        serves: hasFlaggerTakenOver,
        revertFinalizer: "finalizer.flagger.app",
      },
      // `failedChecks` ends the analysis when it reaches the threshold.
      progressFields: ["iterations", "failedChecks"],
    },
  ],
  [
    // https://github.com/rabbitmq/cluster-operator/blob/HEAD/internal/controller/rabbitmqcluster_controller.go
    "RabbitmqCluster.rabbitmq.com",
    { observesGenerationOnlyOnSuccess: true },
  ],
  // https://github.com/external-secrets/external-secrets/blob/HEAD/pkg/controllers/externalsecret/externalsecret_controller.go
  ["ExternalSecret.external-secrets.io", { observesGenerationOnlyOnSuccess: true }],
  // https://github.com/external-secrets/external-secrets/blob/HEAD/pkg/controllers/pushsecret/pushsecret_controller.go
  ["PushSecret.external-secrets.io", { observesGenerationOnlyOnSuccess: true }],
]);

/** Flagger stops the target before it writes the routes, and stays `Initializing` if those fail. */
function hasFlaggerTakenOver(canary: JsonObject, target: JsonObject | undefined): boolean {
  const phase = textAt(canary, "status", "phase") ?? "";
  if (phase !== "Initializing") return phase !== "";
  const nodeSelector = valueAt(target, "spec", "template", "spec", "nodeSelector");
  return (
    valueAt(target, "spec", "replicas") === 0 ||
    valueAt(nodeSelector, "flagger.app/scale-to-zero") !== undefined
  );
}

export function rolloutFactsOf(object: JsonObject): RolloutFacts {
  return ROLLOUT_FACTS.get(kindKey(idOf(object))) ?? {};
}
