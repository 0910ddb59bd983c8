import type { Integration } from "../schema/integration.ts";
import { POD_CONFIG_MAP_FIELDS } from "../schema/pod-fields.ts";

export const ZALANDO_POSTGRES: Integration = {
  name: "Zalando Postgres",
  sources: [
    "https://github.com/zalando/postgres-operator/blob/HEAD/pkg/apis/acid.zalan.do/v1/const.go",
    "https://github.com/zalando/postgres-operator/tree/HEAD/manifests",
    "https://github.com/zalando/postgres-operator/tree/HEAD/pkg/cluster",
  ],
  health: [
    {
      kind: "postgresql.acid.zalan.do",
      // The image holds several major versions, so the running version is read from PGVERSION.
      version: {
        declared: "spec.postgresql.version",
        container: "postgres",
        podLabel: "cluster-name",
        podField: "spec.containers[name=postgres].env[name=PGVERSION].value",
        replicas: "spec.numberOfInstances",
        // With a maintenance window or on a standby, PGVERSION changes before the data is upgraded,
        // so the version is not read.
        unless: "exists(spec.maintenanceWindows[0]) || exists(spec.standby)",
      },
      ready: `status.PostgresClusterStatus == "Running"`,
      failed: `status.PostgresClusterStatus in ["CreateFailed", "UpdateFailed", "SyncFailed", "Invalid"] || exists(metadata.annotations["last-major-upgrade-failure"])`,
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
        configMaps: POD_CONFIG_MAP_FIELDS,
      },
    ],
  },
  ownership: {
    allow: [
      {
        manager: "postgres-operator",
        kinds: ["postgresql.acid.zalan.do"],
        paths: ["/metadata/annotations/last-major-upgrade-*"],
        addsOnly: true,
        reason: "it must not repeat a failed major upgrade",
      },
      {
        manager: "postgres-operator",
        kinds: ["Secret"],
        paths: ["/data/nextRotation"],
        addsOnly: true,
        reason: "the date of the next password rotation",
      },
    ],
  },
  apply: {
    neverRecreate: [
      {
        kind: "postgresql.acid.zalan.do",
        reason: "its PersistentVolumeClaims would be deleted too",
      },
    ],
  },
};
