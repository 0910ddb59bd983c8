import type { Integration } from "../schema/integration.ts";

const SCALER = {
  ready: "condition(Ready)",
  progressing: "condition(Paused) || condition(Fallback)",
} as const;

const AUTHENTICATION = { ready: "true" } as const;

export const KEDA: Integration = {
  name: "KEDA",
  sources: ["https://github.com/kedacore/keda/blob/HEAD/apis/keda/v1alpha1/condition_types.go"],
  health: [
    // Active is false whenever there is no load. Ready is false until the scaled workload exists.
    { kind: "ScaledObject.keda.sh", ...SCALER },
    { kind: "ScaledJob.keda.sh", ...SCALER },
    { kind: "TriggerAuthentication.keda.sh", ...AUTHENTICATION },
    { kind: "ClusterTriggerAuthentication.keda.sh", ...AUTHENTICATION },
  ],
};
