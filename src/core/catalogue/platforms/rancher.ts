import type { Integration } from "../schema/integration.ts";

export const RANCHER: Integration = {
  name: "Rancher",
  sources: [
    "https://github.com/rancher/rancher/blob/HEAD/pkg/namespace/namespace_utils.go",
    "https://github.com/rancher/rancher/tree/HEAD/pkg/controllers/managementuser/resourcequota",
  ],
  ownership: {
    allow: [
      {
        manager: "/^(rancher|agent)$/",
        paths: [
          "/metadata/annotations/cattle.io~1status",
          "/metadata/annotations/lifecycle.cattle.io~1*",
          "/metadata/annotations/management.cattle.io~1*",
          "/metadata/annotations/field.cattle.io~1projectId",
          "/metadata/annotations/field.cattle.io~1publicEndpoints",
          "/metadata/annotations/field.cattle.io~1resourceQuota",
          "/metadata/annotations/field.cattle.io~1containerDefaultResourceLimit",
          "/metadata/labels/field.cattle.io~1projectId",
          "/metadata/finalizers",
        ],
        addsOnly: true,
        reason: "project membership, quotas and controller state",
      },
    ],
  },
};
