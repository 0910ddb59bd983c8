import type { Integration } from "../schema/integration.ts";

export const PERCONA: Integration = {
  name: "Percona",
  sources: [
    "https://github.com/percona/percona-xtradb-cluster-operator/tree/HEAD/pkg/apis/pxc/v1",
    "https://github.com/percona/percona-server-mongodb-operator/tree/HEAD/pkg/apis/psmdb/v1",
    "https://github.com/percona/percona-xtradb-cluster-operator/tree/HEAD/deploy",
    "https://github.com/percona/percona-server-mongodb-operator/tree/HEAD/deploy",
  ],
  health: [
    { kind: "PerconaServerMongoDB.psmdb.percona.com", version: { declared: "spec.image" } },
    {
      kind: "PerconaXtraDBCluster.pxc.percona.com",
      version: { declared: "spec.pxc.image" },
      ready: `status.state == "ready"`,
      failed: `status.state == "error"`,
    },
    {
      kind: "*.pxc.percona.com",
      ready: `status.state == "Succeeded"`,
      failed: `status.state == "Failed"`,
    },
    {
      kind: "*.psmdb.percona.com",
      ready: `status.state == "ready"`,
      failed: `status.state in ["error", "rejected"]`,
    },
  ],
  associations: [
    {
      kind: "PerconaXtraDBClusterBackup.pxc.percona.com",
      field: "spec.pxcCluster",
      target: "PerconaXtraDBCluster.pxc.percona.com",
      gate: "ready",
      optional: true,
    },
    {
      kind: "PerconaServerMongoDBBackup.psmdb.percona.com",
      field: "spec.clusterName",
      target: "PerconaServerMongoDB.psmdb.percona.com",
      gate: "ready",
      optional: true,
    },
  ],
  secrets: {
    references: [
      {
        kinds: [
          "PerconaXtraDBCluster.pxc.percona.com",
          "PerconaXtraDBClusterRestore.pxc.percona.com",
        ],
        secrets: [
          "spec.secretsName",
          "spec.**.*SecretName",
          "spec.**.*Secret",
          "spec.users[].passwordSecretRef",
        ],
      },
      {
        kinds: [
          "PerconaServerMongoDB.psmdb.percona.com",
          "PerconaServerMongoDBRestore.psmdb.percona.com",
        ],
        secrets: ["spec.secrets.*", "spec.**.*Secret", "spec.users[].passwordSecretRef"],
        configMaps: ["spec.**.configMapRef"],
      },
    ],
  },
};
