import type { Integration } from "../schema/integration.ts";
import type { Operator, OperatorTarget } from "../schema/operator.ts";

const SERVICE_NAME = { fields: ["spec.service.name"], defaultField: "spec.targetRef" };
const ROUTE = { ...SERVICE_NAME, takesOver: [{ path: ["spec"] }] };

/** @see https://github.com/fluxcd/flagger/tree/HEAD/pkg/router */
export const FLAGGER_OPERATOR: Operator = {
  name: "Flagger",
  manager: "flagger",
  kind: "Canary.flagger.app",
  version: "v1beta1",
  suffixes: ["-primary", "-canary"],
  marks: ["kustomize.toolkit.fluxcd.io/reconcile", "helm.toolkit.fluxcd.io/driftDetection"],
  ignoresDeletion: true,
  targets: new Map<string, OperatorTarget>([
    ["Deployment.apps", { fields: ["spec.targetRef"] }],
    ["DaemonSet.apps", { fields: ["spec.targetRef"] }],
    ["ScaledObject.keda.sh", { fields: ["spec.autoscalerRef"] }],
    [
      "Service",
      {
        ...SERVICE_NAME,
        takesOver: [
          { path: ["spec", "selector"] },
          { path: ["spec", "ports"], advice: "give the Service the ports of its Canary" },
        ],
      },
    ],
    ["HTTPRoute.gateway.networking.k8s.io", ROUTE],
    ["VirtualService.networking.istio.io", ROUTE],
  ]),
};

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
