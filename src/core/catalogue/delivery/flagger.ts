import type { Integration } from "../schema/integration.ts";

export const FLAGGER: Integration = {
  name: "Flagger",
  sources: [
    "https://github.com/fluxcd/flagger/blob/HEAD/pkg/apis/flagger/v1beta1/status.go",
    "https://github.com/fluxcd/flagger/tree/HEAD/artifacts/flagger",
    "https://github.com/fluxcd/flagger/blob/HEAD/pkg/canary/deployment_controller.go",
    "https://github.com/fluxcd/flagger/blob/HEAD/pkg/router/kubernetes_default.go",
  ],
  health: [
    {
      kind: "Canary.flagger.app",
      ready: `status.phase in ["Initialized", "Succeeded"]`,
      failed: `status.phase == "Failed"`,
    },
    { kind: "*.flagger.app", ready: "true" },
  ],
  associations: [
    {
      kind: "Canary.flagger.app",
      field: "spec.targetRef",
      target: "Deployment.apps",
      gate: "exists",
      optional: true,
    },
    {
      kind: "Canary.flagger.app",
      field: "spec.analysis.metrics[].templateRef",
      target: "MetricTemplate.flagger.app",
      gate: "exists",
      optional: true,
    },
  ],
  secrets: {
    references: [
      {
        kinds: ["MetricTemplate.flagger.app", "AlertProvider.flagger.app"],
        secrets: ["spec.**.secretRef"],
      },
    ],
  },
  ownership: {
    allow: [
      {
        manager: "flagger",
        kinds: ["Deployment.apps"],
        paths: ["/spec/replicas"],
        reason: "it scales the canary to zero between analyses",
      },
      {
        manager: "flagger",
        kinds: ["Service"],
        paths: ["/spec/selector", "/spec/ports"],
        reason: "it points the Service at the primary pods and the Canary's ports",
      },
      {
        manager: "flagger",
        paths: [
          "/metadata/annotations/flagger.kubernetes.io~1*",
          "/metadata/annotations/autoscaling.keda.sh~1paused-replicas",
          "/spec/template/spec/nodeSelector",
        ],
        addsOnly: true,
        reason: "the paused canary and the original routing",
      },
    ],
  },
};
