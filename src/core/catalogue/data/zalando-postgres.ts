import type { Integration } from "../schema/integration.ts";

export const ZALANDO_POSTGRES: Integration = {
  name: "Zalando Postgres",
  sources: [
    "https://github.com/zalando/postgres-operator/blob/HEAD/pkg/apis/acid.zalan.do/v1/const.go",
    "https://github.com/zalando/postgres-operator/tree/HEAD/manifests",
  ],
  health: [
    {
      kind: "postgresql.acid.zalan.do",
      ready: `status.PostgresClusterStatus == "Running"`,
      failed: `status.PostgresClusterStatus in ["CreateFailed", "UpdateFailed", "SyncFailed", "Invalid"]`,
    },
    { kind: "*.acid.zalan.do", ready: "true" },
  ],
  secrets: {
    references: [
      {
        kinds: ["postgresql.acid.zalan.do"],
        secrets: [
          "spec.**.secretName",
          "spec.tls.caSecretName",
          "spec.**.secretKeyRef",
          "spec.**.envFrom.secretRef",
        ],
        configMaps: ["spec.**.configMapKeyRef", "spec.**.envFrom.configMapRef"],
      },
    ],
  },
};
