import type { Integration } from "../schema/integration.ts";

/**
 * Health for kinds with `status.applied`. There is no `failed` rule, because the field is also
 * false while a required role or database does not exist yet.
 */
const APPLIED_HEALTH = { ready: "status.applied" } as const;

export const CLOUDNATIVE_PG: Integration = {
  name: "CloudNativePG",
  sources: [
    "https://github.com/cloudnative-pg/cloudnative-pg/tree/HEAD/api/v1",
    "https://github.com/cloudnative-pg/cloudnative-pg/blob/HEAD/pkg/reconciler/hibernation/status.go",
    "https://github.com/cloudnative-pg/cloudnative-pg/tree/HEAD/config/crd/bases",
    "https://github.com/cloudnative-pg/cloudnative-pg/tree/HEAD/internal/controller",
  ],
  health: [
    {
      kind: "Cluster.postgresql.cnpg.io",
      version: { declared: "spec.imageName", container: "postgres" },
      ready: "condition(Ready)",
      progressing: `status.phase != "Cluster in healthy state" || status.readyInstances < spec.instances || condition("cnpg.io/hibernation") || metadata.annotations["cnpg.io/reconciliationLoop"] == "disabled"`,
      failed: `status.phase in ["Cluster is unrecoverable and needs manual intervention", "Cluster has incomplete or invalid image catalog", "Invalid cluster definition", "Cluster cannot execute instance online upgrade due to missing architecture binary"]`,
    },
    {
      kind: "Backup.postgresql.cnpg.io",
      ready: `status.phase == "completed"`,
      failed: `status.phase in ["failed", "walArchivingFailing", "invalid backup definition"]`,
    },
    { kind: "ScheduledBackup.postgresql.cnpg.io", ready: "true" },
    {
      kind: "Pooler.postgresql.cnpg.io",
      ready: "status.instances >= spec.instances || spec.instances == 0",
      progressing: `status.phase != "active"`,
      failed: `status.phase == "failed"`,
    },
    { kind: "Database.postgresql.cnpg.io", ...APPLIED_HEALTH },
    { kind: "Publication.postgresql.cnpg.io", ...APPLIED_HEALTH },
    { kind: "Subscription.postgresql.cnpg.io", ...APPLIED_HEALTH },
    { kind: "DatabaseRole.postgresql.cnpg.io", ...APPLIED_HEALTH },
  ],
  associations: [
    ...[
      "Backup.postgresql.cnpg.io",
      "Database.postgresql.cnpg.io",
      "DatabaseRole.postgresql.cnpg.io",
      "Pooler.postgresql.cnpg.io",
      "Publication.postgresql.cnpg.io",
      "ScheduledBackup.postgresql.cnpg.io",
      "Subscription.postgresql.cnpg.io",
    ].map((kind) => ({
      kind,
      field: "spec.cluster",
      target: "Cluster.postgresql.cnpg.io",
      gate: "ready",
      optional: true,
    })),
    {
      kind: "Cluster.postgresql.cnpg.io",
      field: "spec.imageCatalogRef",
      target: "ImageCatalog.postgresql.cnpg.io",
      gate: "exists",
      optional: true,
    },
  ],
  secrets: {
    references: [
      {
        kinds: ["Cluster.postgresql.cnpg.io"],
        secrets: [
          "spec.**.*Secret",
          "spec.**.secret",
          "spec.**.secretRefs[]",
          "spec.**.*Credentials.*",
          "spec.**.endpointCA",
          "spec.**.bindPassword",
          "spec.externalClusters[].password",
          "spec.externalClusters[].*Cert",
          "spec.externalClusters[].sslKey",
          "spec.**.secretKeyRef",
          "spec.imagePullSecrets[]",
          "spec.**.envFrom.secretRef",
        ],
        configMaps: [
          "spec.monitoring.customQueriesConfigMap[]",
          "spec.**.configMap",
          "spec.**.configMapRefs[]",
          "spec.**.configMapKeyRef",
          "spec.**.envFrom.configMapRef",
        ],
      },
      { kinds: ["Pooler.postgresql.cnpg.io"], secrets: ["spec.pgbouncer.*Secret"] },
      { kinds: ["DatabaseRole.postgresql.cnpg.io"], secrets: ["spec.passwordSecret"] },
    ],
  },
  apply: {
    neverRecreate: [
      {
        kind: "Cluster.postgresql.cnpg.io",
        reason: "its PersistentVolumeClaims would be deleted too",
      },
    ],
  },
};
