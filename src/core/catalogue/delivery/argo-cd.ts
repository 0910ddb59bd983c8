import type { Integration } from "../schema/integration.ts";

export const ARGO_CD: Integration = {
  name: "Argo CD",
  sources: ["https://github.com/argoproj/argo-helm/issues/200"],
  ownership: {
    allow: [
      {
        manager: "argocd-server",
        kinds: ["Secret"],
        paths: ["/data/*"],
        addsOnly: true,
        reason: "the generated session key and admin password",
      },
    ],
  },
};
