import type { Integration } from "../schema/integration.ts";

const SCALED_FIELDS = [
  {
    kinds: ["Deployment.apps", "StatefulSet.apps", "Rollout.argoproj.io", "Stack.zalando.org"],
    paths: ["/spec/replicas"],
  },
  { kinds: ["CronJob.batch", "Job.batch"], paths: ["/spec/suspend"] },
  { kinds: ["DaemonSet.apps"], paths: ["/spec/template/spec/nodeSelector"] },
  { kinds: ["AutoscalingRunnerSet.actions.github.com"], paths: ["/spec/minRunners"] },
  {
    kinds: ["ScaledObject.keda.sh"],
    paths: [
      "/metadata/annotations/autoscaling.keda.sh~1paused-replicas",
      "/metadata/annotations/downscaler~1original-pause-replicas",
    ],
  },
  { kinds: ["HorizontalPodAutoscaler.autoscaling"], paths: ["/spec/minReplicas"] },
  { kinds: ["PodDisruptionBudget.policy"], paths: ["/spec/minAvailable", "/spec/maxUnavailable"] },
];

export const KUBE_DOWNSCALER: Integration = {
  name: "kube-downscaler",
  sources: ["https://github.com/caas-team/py-kube-downscaler/blob/HEAD/kube_downscaler/scaler.py"],
  ownership: {
    // kube-downscaler's field manager has the generic name of a client library, so the rule matches
    // any manager that owns the `marker` annotation.
    allow: SCALED_FIELDS.map(({ kinds, paths }) => ({
      manager: "*",
      marker: "downscaler/original-replicas",
      kinds,
      paths: [...paths, "/metadata/annotations/downscaler~1original-replicas"],
      reason: "scaled down outside working hours",
    })),
  },
};
