import type { Integration } from "../schema/integration.ts";

export const FLAGGER: Integration = {
  name: "Flagger",
  sources: [
    "https://github.com/fluxcd/flagger/blob/HEAD/pkg/apis/flagger/v1beta1/status.go",
    "https://github.com/fluxcd/flagger/tree/HEAD/artifacts/flagger",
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
};
