import type { Integration } from "../schema/integration.ts";
import { POD_CONFIG_MAPS } from "../schema/pod-fields.ts";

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
    "https://github.com/argoproj/argo-rollouts/blob/HEAD/utils/ingress/ingress.go",
    "https://github.com/argoproj/argo-rollouts/blob/HEAD/rollout/scale_utils.go",
  ],
  health: [
    {
      kind: "Rollout.argoproj.io",
      version: { declared: "spec.template.spec.containers[0].image" },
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
      {
        kinds: ["AnalysisTemplate.argoproj.io"],
        secrets: ["spec.**.secretKeyRef", "spec.**.secretRef", "spec.**.secretName"],
        configMaps: POD_CONFIG_MAPS,
      },
    ],
  },
  ownership: {
    allow: [
      {
        manager: "rollouts-controller",
        kinds: ["Service", "Ingress.networking.k8s.io", "DestinationRule.networking.istio.io"],
        paths: [
          "/metadata/annotations/*",
          "/spec/selector/rollouts-pod-template-hash",
          "/spec/subsets/*/labels/rollouts-pod-template-hash",
        ],
        addsOnly: true,
        reason: "routing to the stable or the canary pods",
      },
      {
        manager: "rollouts-controller",
        kinds: ["VirtualService.networking.istio.io"],
        paths: ["/spec/*/*/route/*/weight"],
        reason: "canary weights",
      },
      {
        manager: "rollouts-controller",
        kinds: ["VirtualService.networking.istio.io"],
        paths: ["/spec/http/*"],
        addsOnly: true,
        reason: "header and mirror routes",
      },
      {
        manager: "rollouts-controller",
        kinds: ["Deployment.apps"],
        paths: ["/spec/replicas"],
        reason: "it scales down the Deployment that a Rollout replaces",
      },
    ],
  },
};
