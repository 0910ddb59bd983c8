import type { Integration } from "../schema/integration.ts";

const TOPOLOGY_KINDS = [
  "Binding.rabbitmq.com",
  "Exchange.rabbitmq.com",
  "Federation.rabbitmq.com",
  "OperatorPolicy.rabbitmq.com",
  "Permission.rabbitmq.com",
  "Policy.rabbitmq.com",
  "Queue.rabbitmq.com",
  "SchemaReplication.rabbitmq.com",
  "Shovel.rabbitmq.com",
  "SuperStream.rabbitmq.com",
  "TopicPermission.rabbitmq.com",
  "User.rabbitmq.com",
  "Vhost.rabbitmq.com",
];

export const RABBITMQ: Integration = {
  name: "RabbitMQ",
  sources: [
    "https://github.com/rabbitmq/cluster-operator/tree/HEAD/internal/status",
    "https://github.com/rabbitmq/messaging-topology-operator/blob/HEAD/api/v1beta1/conditions.go",
    "https://github.com/rabbitmq/cluster-operator/tree/HEAD/config/crd/bases",
    "https://github.com/rabbitmq/messaging-topology-operator/tree/HEAD/config/crd/bases",
    "https://github.com/rabbitmq/cluster-operator/blob/HEAD/internal/controller/reconcile_scale_zero.go",
    "https://github.com/rabbitmq/cluster-operator/blob/HEAD/internal/controller/reconcile_tls.go",
    "https://github.com/rabbitmq/cluster-operator/blob/HEAD/internal/resource/statefulset.go",
  ],
  health: [
    {
      kind: "RabbitmqCluster.rabbitmq.com",
      version: { declared: "spec.image", container: "rabbitmq" },
      ready: "condition(AllReplicasReady) && condition(ReconcileSuccess)",
      progressing: "!condition(ClusterAvailable)",
      failed: `status.conditions[type=ReconcileSuccess].reason in ["InvalidConfiguration", "FailedReconcilePVC", "UnsupportedOperation", "TLSError", "Error"]`,
    },
    // The Ready condition has the same reason for every error, even a temporary one such as a
    // virtual host that does not exist yet. So `failed` checks the message.
    {
      kind: "*.rabbitmq.com",
      ready: "condition(Ready)",
      failed: `status.conditions[type=Ready].message contains "not allowed to reference"`,
    },
  ],
  associations: TOPOLOGY_KINDS.map((kind) => ({
    kind,
    field: "spec.rabbitmqClusterReference",
    target: "RabbitmqCluster.rabbitmq.com",
    gate: "ready",
    optional: true,
  })),
  secrets: {
    references: [
      {
        kinds: ["RabbitmqCluster.rabbitmq.com"],
        secrets: [
          "spec.**.secretName",
          "spec.tls.caSecretName",
          "spec.secretBackend.externalSecret",
          "spec.**.secretKeyRef",
          "spec.**.sources.secret",
          "spec.**.imagePullSecrets[]",
          "spec.**.envFrom.secretRef",
        ],
        configMaps: [
          "spec.override.**.configMap",
          "spec.**.configMapKeyRef",
          "spec.**.envFrom.configMapRef",
        ],
      },
      {
        kinds: TOPOLOGY_KINDS,
        secrets: ["spec.*Secret", "spec.rabbitmqClusterReference.connectionSecret"],
      },
    ],
  },
  ownership: {
    allow: [
      {
        manager: "*",
        kinds: ["RabbitmqCluster.rabbitmq.com"],
        paths: [
          "/metadata/annotations/rabbitmq.com~1*version",
          "/metadata/annotations/rabbitmq.com~1queueRebalanceNeededAt",
          "/metadata/annotations/rabbitmq.com~1before-zero-replicas-configured",
        ],
        addsOnly: true,
        reason: "running versions and pending operations",
      },
    ],
  },
  apply: {
    neverRecreate: [
      {
        kind: "RabbitmqCluster.rabbitmq.com",
        reason: "its PersistentVolumeClaims may be deleted too",
      },
    ],
  },
};
