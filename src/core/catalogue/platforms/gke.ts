import type { Integration } from "../schema/integration.ts";

export const GKE: Integration = {
  name: "Google Kubernetes Engine",
  sources: [
    "https://github.com/kubernetes/ingress-gce/blob/HEAD/pkg/annotations/ingress.go",
    "https://github.com/kubernetes/ingress-gce/blob/HEAD/pkg/l4/annotations/service.go",
    "https://github.com/GoogleCloudPlatform/gke-managed-certs/tree/HEAD/pkg/controller",
  ],
  ownership: {
    allow: [
      {
        manager: "glbc",
        kinds: ["Ingress.networking.k8s.io", "Service"],
        paths: [
          "/metadata/annotations/ingress.kubernetes.io~1*",
          "/metadata/annotations/service.kubernetes.io~1*",
        ],
        addsOnly: true,
        reason: "the load balancer's cloud resources",
      },
      {
        manager: "*",
        kinds: ["Ingress.networking.k8s.io"],
        paths: ["/metadata/annotations/ingress.gcp.kubernetes.io~1pre-shared-cert"],
        // Git may list certificates of its own, to which the controller adds the managed ones.
        annotation: "networking.gke.io/managed-certificates",
        reason: "the attached managed certificates",
      },
    ],
  },
};
