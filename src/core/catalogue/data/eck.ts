import type { Integration } from "../schema/integration.ts";

export const ECK: Integration = {
  name: "Elastic Cloud on Kubernetes",
  sources: ["https://github.com/elastic/cloud-on-k8s/tree/HEAD/pkg/apis"],
  health: [
    // Yellow is the normal health of a single node. For the other kinds it means that only some pods are ready.
    {
      kind: "Elasticsearch.elasticsearch.k8s.elastic.co",
      ready: `status.health in ["green", "yellow"]`,
      progressing: `status.phase != "Ready"`,
      failed: `status.phase in ["Invalid", "Stalled"]`,
    },
    {
      kind: "ElasticsearchAutoscaler.autoscaling.k8s.elastic.co",
      ready: "condition(Active) && condition(Healthy)",
    },
    {
      kind: "StackConfigPolicy.stackconfigpolicy.k8s.elastic.co",
      ready: `status.phase == "Ready"`,
      progressing: `status.phase != "Ready"`,
      failed: `status.phase in ["Invalid", "Error", "Conflict"]`,
    },
    {
      kind: "AutoOpsAgentPolicy.autoops.k8s.elastic.co",
      ready: `status.phase in ["Ready", "NoMonitoredResources"]`,
      progressing: `status.phase == "ApplyingChanges"`,
      failed: `status.phase in ["Invalid", "Error"]`,
    },
    { kind: "*.k8s.elastic.co", ready: `status.health == "green"` },
  ],
};
