import type { Integration } from "../schema/integration.ts";

export const FLAGGER: Integration = {
  name: "Flagger",
  sources: ["https://github.com/fluxcd/flagger/blob/HEAD/pkg/apis/flagger/v1beta1/status.go"],
  health: [
    {
      kind: "Canary.flagger.app",
      ready: `status.phase in ["Initialized", "Succeeded"]`,
      failed: `status.phase == "Failed"`,
    },
    { kind: "*.flagger.app", ready: "true" },
  ],
};
