import type { Integration } from "../schema/integration.ts";

const ANALYSIS = {
  ready: `status.phase == "Successful"`,
  failed: `status.phase in ["Failed", "Error", "Inconclusive"]`,
} as const;

export const ARGO_ROLLOUTS: Integration = {
  name: "Argo Rollouts",
  sources: [
    "https://github.com/argoproj/argo-rollouts/blob/HEAD/utils/rollout/rolloututil.go",
    "https://github.com/argoproj/argo-rollouts/tree/HEAD/pkg/apis/rollouts/v1alpha1",
    "https://github.com/argoproj/argo-rollouts/tree/HEAD/manifests/crds",
  ],
  health: [
    {
      kind: "Rollout.argoproj.io",
      ready: `status.phase == "Healthy"`,
      progressing: `status.phase in ["Progressing", "Paused"] || status.workloadObservedGeneration != metadata.annotations["rollout.argoproj.io/workload-generation"]`,
      failed: `status.phase == "Degraded"`,
    },
    { kind: "AnalysisRun.argoproj.io", ...ANALYSIS },
    { kind: "Experiment.argoproj.io", ...ANALYSIS },
  ],
  associations: [
    {
      kind: "Rollout.argoproj.io",
      field: "spec.workloadRef",
      target: "Deployment.apps",
      gate: "exists",
      optional: true,
    },
  ],
  secrets: {
    references: [
      { kinds: ["AnalysisTemplate.argoproj.io"], secrets: ["spec.args[].valueFrom.secretKeyRef"] },
    ],
  },
};
