import type { Integration } from "../schema/integration.ts";

export const EKS: Integration = {
  name: "Amazon EKS",
  sources: [
    "https://github.com/kubernetes-sigs/aws-load-balancer-controller/blob/HEAD/pkg/annotations/constants.go",
  ],
  ownership: {
    allow: [
      {
        manager: "*",
        kinds: ["TargetGroupBinding.elbv2.k8s.aws"],
        paths: ["/metadata/annotations/elbv2.k8s.aws~1checkpoint*"],
        addsOnly: true,
        reason: "the targets that were last registered",
      },
    ],
  },
};
