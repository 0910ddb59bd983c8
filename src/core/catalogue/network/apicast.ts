import type { Integration } from "../schema/integration.ts";

export const APICAST: Integration = {
  name: "APIcast",
  sources: [
    "https://github.com/3scale/apicast-operator/blob/HEAD/controllers/apps/apicast_controller_status.go",
  ],
  health: [
    // The operator spells the reason this way.
    {
      kind: "APIcast.apps.3scale.net",
      ready: "condition(Ready)",
      failed: `status.conditions[type=Ready].reason == "ReconcilliationError"`,
    },
  ],
};
