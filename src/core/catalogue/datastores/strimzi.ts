import type { Integration } from "../schema/integration.ts";

const FAILED_EXPRESSION = `condition(NotReady) && status.conditions[type=NotReady].reason in ["InvalidResourceException", "InvalidConfigurationException", "UnsupportedKafkaVersionException", "KafkaUpgradeException"]`;

export const STRIMZI: Integration = {
  name: "Strimzi",
  sources: [
    "https://github.com/strimzi/strimzi-kafka-operator/blob/HEAD/operator-common/src/main/java/io/strimzi/operator/common/model/StatusUtils.java",
    "https://github.com/strimzi/strimzi-kafka-operator/tree/HEAD/cluster-operator/src/main/java/io/strimzi/operator/cluster",
    "https://github.com/strimzi/strimzi-kafka-operator/tree/HEAD/install/cluster-operator",
  ],
  health: [
    {
      kind: "Kafka.kafka.strimzi.io",
      version: { declared: "spec.kafka.version", running: "status.kafkaVersion" },
    },
    // A node pool has no Ready condition. The Kafka resource reports readiness for its pools.
    { kind: "KafkaNodePool.kafka.strimzi.io", ready: "exists(status.nodeIds)" },
    {
      kind: "KafkaRebalance.kafka.strimzi.io",
      ready: `condition(Ready) || condition(ProposalReady) || metadata.annotations["strimzi.io/rebalance-template"] == "true"`,
      failed: FAILED_EXPRESSION,
      observedGeneration: "optional",
    },
    {
      kind: "*.kafka.strimzi.io",
      ready: "condition(Ready)",
      progressing: "condition(NotReady) || condition(ReconciliationPaused)",
      failed: FAILED_EXPRESSION,
    },
  ],
  associations: [
    ...[
      "KafkaTopic.kafka.strimzi.io",
      "KafkaUser.kafka.strimzi.io",
      "KafkaRebalance.kafka.strimzi.io",
    ].map((kind) => ({
      kind,
      field: `metadata.labels["strimzi.io/cluster"]`,
      target: "Kafka.kafka.strimzi.io",
      gate: "ready",
      optional: true,
    })),
    {
      kind: "KafkaConnector.kafka.strimzi.io",
      field: `metadata.labels["strimzi.io/cluster"]`,
      target: "KafkaConnect.kafka.strimzi.io",
      gate: "ready",
      optional: true,
    },
  ],
  secrets: {
    references: [
      // Lockstep does not label these with their Secrets' uids, because the operator copies labels
      // to its pod templates.
      {
        kinds: [
          "Kafka.kafka.strimzi.io",
          "KafkaNodePool.kafka.strimzi.io",
          "KafkaConnect.kafka.strimzi.io",
          "KafkaConnector.kafka.strimzi.io",
          "KafkaBridge.kafka.strimzi.io",
          "KafkaMirrorMaker2.kafka.strimzi.io",
          "KafkaUser.kafka.strimzi.io",
        ],
        secrets: [
          "spec.**.secretName",
          "spec.**.secretKeyRef",
          "spec.**.imagePullSecrets[]",
          "spec.**.pullSecret",
          "spec.**.pushSecret",
        ],
        configMaps: ["spec.**.configMapKeyRef", "spec.**.configMap", "spec.**.fromConfigMap"],
        uidLabel: false,
      },
    ],
  },
  apply: {
    neverRecreate: [
      {
        kind: "KafkaNodePool.kafka.strimzi.io",
        unless: `!(exists(spec.storage.deleteClaim) && spec.storage.deleteClaim) && !any(spec.storage.volumes, exists(deleteClaim) && deleteClaim)`,
        reason: "its PersistentVolumeClaims would be deleted too",
      },
    ],
  },
};
