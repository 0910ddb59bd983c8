import type { ToolName } from "./tool-names.ts";

/** How to recognise another GitOps agent in a cluster. */
export interface AgentFacts {
  readonly title: string;
  /** The value of `app.kubernetes.io/part-of` on the workloads of its controllers. */
  readonly partOf: string;
  readonly workloadKinds: readonly string[];
  readonly controllers: readonly Controller[];
  /** Path patterns of the labels and annotations that the agent adds when it applies an object. */
  readonly trackingPaths: readonly string[];
  /** The field manager of the agent's CLI, which also applies the agent's Namespace. */
  readonly installer?: string;
}

export interface Controller {
  /**
   * A substring of the workload's name or component label. Sharding and Helm charts add prefixes or
   * suffixes.
   */
  readonly name: string;
  /** Selects its workload, if that lacks the `part-of` label of the agent. */
  readonly labelSelector?: string;
  /** The name of its leader election Lease. */
  readonly lease?: string;
  /** The kinds that it reconciles, as `Kind.group`. */
  readonly kinds: readonly string[];
}

const HELM_RELEASE = "HelmRelease.helm.toolkit.fluxcd.io";
export const RESOURCE_SET = "ResourceSet.fluxcd.controlplane.io";

/**
 * @see https://github.com/controlplaneio-fluxcd/flux-operator/blob/main/config/manager/deployment.yaml
 * @see https://github.com/fluxcd/kustomize-controller/blob/main/main.go
 * @see https://github.com/fluxcd/helm-controller/blob/main/internal/postrender/build.go
 * @see https://github.com/argoproj/argo-cd/blob/master/util/argo/resource_tracking.go
 */
export const GITOPS_TOOL_FACTS: Readonly<Record<ToolName, AgentFacts>> = {
  flux: {
    title: "Flux",
    partOf: "flux",
    installer: "flux",
    workloadKinds: ["Deployment"],
    controllers: [
      {
        name: "kustomize-controller",
        lease: "kustomize-controller-leader-election",
        kinds: ["Kustomization.kustomize.toolkit.fluxcd.io"],
      },
      { name: "helm-controller", lease: "helm-controller-leader-election", kinds: [HELM_RELEASE] },
      // Its Lease is not watched, because the roles of earlier releases do not allow that.
      {
        name: "flux-operator",
        labelSelector: "app.kubernetes.io/name=flux-operator",
        kinds: [RESOURCE_SET],
      },
    ],
    trackingPaths: [
      "/metadata/labels/*.toolkit.fluxcd.io~1name",
      "/metadata/labels/*.toolkit.fluxcd.io~1namespace",
      "/metadata/labels/resourceset.fluxcd.controlplane.io~1*",
    ],
  },
  argocd: {
    title: "Argo CD",
    partOf: "argocd",
    workloadKinds: ["Deployment", "StatefulSet"],
    controllers: [
      {
        name: "application-controller",
        kinds: ["Application.argoproj.io", "ApplicationSet.argoproj.io"],
      },
    ],
    trackingPaths: [
      "/metadata/annotations/argocd.argoproj.io~1tracking-id",
      "/metadata/annotations/argocd.argoproj.io~1installation-id",
      "/metadata/annotations/kubectl.kubernetes.io~1last-applied-configuration",
      "/metadata/labels/app.kubernetes.io~1instance",
      // The label that users usually choose with Argo CD's setting `application.instanceLabelKey`.
      "/metadata/labels/argocd.argoproj.io~1instance",
    ],
  },
};
