import type { AssociationEntry, Integration } from "../schema/integration.ts";
import type { Operator, OperatorTarget } from "../schema/operator.ts";
import { POD_CONFIG_MAP_FIELDS } from "../schema/pod-fields.ts";

const ANALYSIS_HEALTH = {
  ready: `status.phase == "Successful"`,
  failed: `status.phase in ["Failed", "Error", "Inconclusive"]`,
} as const;

const BLUE_GREEN = "spec.strategy.blueGreen";
const CANARY = "spec.strategy.canary";
const ROUTING = `${CANARY}.trafficRouting`;

/** The fields of a Rollout that name another object, by that object's kind. */
const REFERENCE_FIELDS = {
  Service: [
    `${BLUE_GREEN}.activeService`,
    `${BLUE_GREEN}.previewService`,
    `${CANARY}.canaryService`,
    `${CANARY}.stableService`,
    `${CANARY}.pingPong.pingService`,
    `${CANARY}.pingPong.pongService`,
    `${ROUTING}.alb.rootService`,
    `${ROUTING}.smi.rootService`,
  ],
  "Ingress.networking.k8s.io": [
    `${ROUTING}.alb.ingress`,
    `${ROUTING}.alb.ingresses[]`,
    `${ROUTING}.nginx.stableIngress`,
    `${ROUTING}.nginx.stableIngresses[]`,
  ],
  "DestinationRule.networking.istio.io": [`${ROUTING}.istio.destinationRule`],
  "Mapping.getambassador.io": [`${ROUTING}.ambassador.mappings[]`],
  "TraefikService.traefik.io": [`${ROUTING}.traefik.weightedTraefikServiceName`],
  "ApisixRoute.apisix.apache.org": [`${ROUTING}.apisix.route`],
  "VirtualService.appmesh.k8s.aws": [`${ROUTING}.appMesh.virtualService`],
  "VirtualNode.appmesh.k8s.aws": [
    `${ROUTING}.appMesh.virtualNodeGroup.canaryVirtualNodeRef`,
    `${ROUTING}.appMesh.virtualNodeGroup.stableVirtualNodeRef`,
  ],
} as const;

/** For each kind, its fields that name an AnalysisTemplate or ClusterAnalysisTemplate. */
const TEMPLATE_FIELDS = {
  "Rollout.argoproj.io": [
    `${BLUE_GREEN}.prePromotionAnalysis.templates[]`,
    `${BLUE_GREEN}.postPromotionAnalysis.templates[]`,
    `${CANARY}.analysis.templates[]`,
    `${CANARY}.steps[].analysis.templates[]`,
    `${CANARY}.steps[].experiment.analyses[]`,
  ],
  "Experiment.argoproj.io": ["spec.analyses[]"],
  "AnalysisTemplate.argoproj.io": ["spec.templates[]"],
  "ClusterAnalysisTemplate.argoproj.io": ["spec.templates[]"],
} as const;

function rolloutAssociation(field: string, target: string): AssociationEntry {
  return { kind: "Rollout.argoproj.io", field, target, gate: "exists", optional: true };
}

export const ROLLOUTS_OPERATOR: Operator = {
  name: "Argo Rollouts",
  manager: "rollouts-controller",
  kind: "Rollout.argoproj.io",
  version: "v1alpha1",
  targets: new Map<string, OperatorTarget>([
    ["Deployment.apps", { fields: ["spec.workloadRef"] }],
    ...Object.entries(REFERENCE_FIELDS).map(([kind, fields]) => [kind, { fields }] as const),
    [
      "VirtualService.networking.istio.io",
      {
        fields: [`${ROUTING}.istio.virtualService`, `${ROUTING}.istio.virtualServices[]`],
        crossesNamespaces: true,
      },
    ],
  ]),
};

export const ARGO_ROLLOUTS: Integration = {
  name: "Argo Rollouts",
  sources: [
    "https://github.com/argoproj/argo-rollouts/blob/HEAD/utils/rollout/rolloututil.go",
    "https://github.com/argoproj/argo-rollouts/tree/HEAD/pkg/apis/rollouts/v1alpha1",
    "https://github.com/argoproj/argo-rollouts/tree/HEAD/manifests/crds",
    "https://github.com/argoproj/argo-rollouts/blob/HEAD/utils/ingress/ingress.go",
    "https://github.com/argoproj/argo-rollouts/blob/HEAD/rollout/scale_utils.go",
    "https://github.com/argoproj/argo-rollouts/blob/HEAD/utils/istio/istio.go",
  ],
  health: [
    {
      kind: "Rollout.argoproj.io",
      version: { declared: "spec.template.spec.containers[0].image" },
      ready: `status.phase == "Healthy"`,
      progressing: `status.phase in ["Progressing", "Paused"] || status.workloadObservedGeneration != metadata.annotations["rollout.argoproj.io/workload-generation"]`,
      failed: `status.phase == "Degraded"`,
    },
    { kind: "AnalysisRun.argoproj.io", ...ANALYSIS_HEALTH },
    { kind: "Experiment.argoproj.io", ...ANALYSIS_HEALTH },
  ],
  associations: [
    rolloutAssociation("spec.workloadRef", "Deployment.apps"),
    ...Object.entries(REFERENCE_FIELDS).flatMap(([target, fields]) =>
      fields.map((field) => rolloutAssociation(field, target)),
    ),
    ...["virtualService", "virtualServices[]"].map((field) => ({
      ...rolloutAssociation(`${ROUTING}.istio.${field}`, "VirtualService.networking.istio.io"),
      selector: "IstioVirtualService" as const,
    })),
    ...Object.entries(TEMPLATE_FIELDS).flatMap(([kind, fields]) =>
      fields.map((field) => ({
        ...rolloutAssociation(field, "AnalysisTemplate.argoproj.io"),
        kind,
        selector: "AnalysisTemplateRef" as const,
      })),
    ),
  ],
  secrets: {
    references: [
      {
        kinds: ["AnalysisTemplate.argoproj.io"],
        secrets: ["spec.**.secretKeyRef", "spec.**.secretRef", "spec.**.secretName"],
        configMaps: POD_CONFIG_MAP_FIELDS,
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
        kinds: [
          "VirtualRouter.appmesh.k8s.aws",
          "TraefikService.traefik.io",
          "TraefikService.traefik.containo.us",
          "ApisixRoute.apisix.apache.org",
        ],
        paths: [
          "/spec/routes/*/*/action/weightedTargets/*/weight",
          "/spec/weighted/services/*/weight",
          "/spec/http/*/backends/*/weight",
        ],
        reason: "canary weights",
      },
      {
        // The project's example has a placeholder in Git.
        manager: "rollouts-controller",
        kinds: ["VirtualNode.appmesh.k8s.aws"],
        paths: ["/spec/podSelector/matchLabels/rollouts-pod-template-hash"],
        reason: "routing to the stable or the canary pods",
      },
      {
        manager: "rollouts-controller",
        kinds: ["VirtualService.networking.istio.io"],
        paths: ["/spec/http/*"],
        addsOnly: true,
        reason: "header and mirror routes",
      },
      {
        // For an ALB, the route is inserted before Git's paths, so it is more than an addition.
        manager: "rollouts-controller",
        kinds: ["Ingress.networking.k8s.io"],
        paths: ["/spec/rules/*/http/paths"],
        marker: "rollouts.argoproj.io/managed-alb-annotations",
        reason: "header routes",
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
