import type { Integration } from "../schema/integration.ts";

export const PERCONA: Integration = {
  name: "Percona",
  sources: [
    "https://github.com/percona/percona-xtradb-cluster-operator/tree/HEAD/pkg/apis/pxc/v1",
    "https://github.com/percona/percona-server-mongodb-operator/tree/HEAD/pkg/apis/psmdb/v1",
  ],
  health: [
    {
      kind: "PerconaXtraDBCluster.pxc.percona.com",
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
};
