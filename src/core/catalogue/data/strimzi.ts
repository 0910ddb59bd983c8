import type { Integration } from "../schema/integration.ts";

export const STRIMZI: Integration = {
  name: "Strimzi",
  sources: [
    "https://github.com/strimzi/strimzi-kafka-operator/blob/HEAD/operator-common/src/main/java/io/strimzi/operator/common/model/StatusUtils.java",
    "https://github.com/strimzi/strimzi-kafka-operator/tree/HEAD/cluster-operator/src/main/java/io/strimzi/operator/cluster",
  ],
  health: [
    // A pool has no Ready condition; its Kafka reports for it.
    { kind: "KafkaNodePool.kafka.strimzi.io", ready: "exists(status.nodeIds)" },
    {
      kind: "KafkaRebalance.kafka.strimzi.io",
      ready: `condition(Ready) || condition(ProposalReady) || metadata.annotations["strimzi.io/rebalance-template"] == "true"`,
      failed: `condition(NotReady) && status.conditions[type=NotReady].reason in ["InvalidResourceException", "InvalidConfigurationException", "UnsupportedKafkaVersionException", "KafkaUpgradeException"]`,
      observedGeneration: "optional",
    },
    {
      kind: "*.kafka.strimzi.io",
      ready: "condition(Ready)",
      progressing: "condition(NotReady) || condition(ReconciliationPaused)",
      failed: `condition(NotReady) && status.conditions[type=NotReady].reason in ["InvalidResourceException", "InvalidConfigurationException", "UnsupportedKafkaVersionException", "KafkaUpgradeException"]`,
    },
  ],
};
