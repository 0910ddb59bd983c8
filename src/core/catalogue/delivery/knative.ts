import type { Integration } from "../schema/integration.ts";

const EVENTING = { ready: "condition(Ready)" } as const;

export const KNATIVE: Integration = {
  name: "Knative",
  sources: ["https://github.com/knative/specs/blob/HEAD/specs/common/error-signalling.md"],
  health: [
    // Ready is Unknown during a rollout.
    { kind: "*.serving.knative.dev", ready: "condition(Ready)", failed: "!condition(Ready)" },
    // These also report False while their broker or sink is starting.
    { kind: "*.eventing.knative.dev", ...EVENTING },
    { kind: "*.messaging.knative.dev", ...EVENTING },
    { kind: "*.sources.knative.dev", ...EVENTING },
    { kind: "*.flows.knative.dev", ...EVENTING },
  ],
};
