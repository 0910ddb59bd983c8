import type { Integration } from "../schema/integration.ts";
import { POD_CONFIG_MAP_FIELDS } from "../schema/pod-fields.ts";

const SCALER_HEALTH = {
  ready: "condition(Ready)",
  // The Paused condition is not checked, because a pause is intentional: Flagger pauses a canary's
  // ScaledObject between analyses. KEDA keeps Ready true during a pause.
  progressing: "condition(Fallback)",
  // The message is checked because KEDA sets the same `reason` for both an invalid spec and a
  // workload that does not exist yet.
  failed: `!condition(Ready) && status.conditions[type=Ready].message contains "doesn't have correct"`,
} as const;

const AUTHENTICATION_HEALTH = { ready: "true" } as const;

export const KEDA: Integration = {
  name: "KEDA",
  sources: [
    "https://github.com/kedacore/keda/blob/HEAD/apis/keda/v1alpha1/condition_types.go",
    "https://github.com/kedacore/keda/tree/HEAD/config/crd/bases",
    "https://github.com/kedacore/keda/tree/HEAD/controllers/keda",
  ],
  health: [
    // The Active condition is not checked, because it is false whenever there is no load. The Ready
    // condition is false until the scaled workload exists.
    { kind: "ScaledObject.keda.sh", ...SCALER_HEALTH },
    { kind: "ScaledJob.keda.sh", ...SCALER_HEALTH },
    { kind: "TriggerAuthentication.keda.sh", ...AUTHENTICATION_HEALTH },
    { kind: "ClusterTriggerAuthentication.keda.sh", ...AUTHENTICATION_HEALTH },
  ],
  associations: [
    {
      kind: "ScaledObject.keda.sh",
      field: "spec.scaleTargetRef",
      target: "Deployment.apps",
      gate: "exists",
      optional: true,
    },
    ...["ScaledObject.keda.sh", "ScaledJob.keda.sh"].map((kind) => ({
      kind,
      field: "spec.triggers[].authenticationRef",
      target: "TriggerAuthentication.keda.sh",
      gate: "exists",
      optional: true,
    })),
  ],
  secrets: {
    references: [
      {
        kinds: ["TriggerAuthentication.keda.sh"],
        secrets: ["spec.secretTargetRef[]", "spec.**.secretKeyRef"],
        configMaps: ["spec.configMapTargetRef[]"],
      },
      // Lockstep does not label a ScaledJob with its Secrets' uids, because the operator copies
      // labels to its pod templates.
      {
        kinds: ["ScaledJob.keda.sh"],
        secrets: [
          "spec.**.secretName",
          "spec.**.secretKeyRef",
          "spec.**.envFrom.secretRef",
          "spec.**.sources.secret",
          "spec.**.imagePullSecrets[]",
        ],
        configMaps: POD_CONFIG_MAP_FIELDS,
        uidLabel: false,
      },
      // These references resolve in KEDA's own namespace, assumed to be `keda`.
      {
        kinds: ["ClusterTriggerAuthentication.keda.sh"],
        secrets: ["spec.secretTargetRef[]", "spec.**.secretKeyRef"],
        configMaps: ["spec.configMapTargetRef[]"],
        namespace: "keda",
      },
    ],
  },
};
