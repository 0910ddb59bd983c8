import type { Integration } from "../schema/integration.ts";

export const RABBITMQ: Integration = {
  name: "RabbitMQ",
  sources: [
    "https://github.com/rabbitmq/cluster-operator/tree/HEAD/internal/status",
    "https://github.com/rabbitmq/messaging-topology-operator/blob/HEAD/api/v1beta1/conditions.go",
  ],
  health: [
    {
      kind: "RabbitmqCluster.rabbitmq.com",
      ready: "condition(AllReplicasReady) && condition(ReconcileSuccess)",
      progressing: "!condition(ClusterAvailable)",
      failed: `status.conditions[type=ReconcileSuccess].reason in ["InvalidConfiguration", "FailedReconcilePVC", "Error"]`,
    },
    { kind: "*.rabbitmq.com", ready: "condition(Ready)" },
  ],
};
