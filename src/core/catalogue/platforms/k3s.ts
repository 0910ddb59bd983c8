import type { Integration } from "../schema/integration.ts";

export const K3S: Integration = {
  name: "K3s",
  sources: ["https://github.com/k3s-io/k3s/blob/HEAD/pkg/version/version.go"],
  ownership: {
    allow: [
      { manager: "k3s", addsOnly: true, reason: "Kubernetes' own controllers run under this name" },
    ],
  },
};
