import { expect, test } from "vitest";
import { readManagerEntries } from "../../../../src/core/drift/ownership/fields/manager-entry.ts";
import { isAllowedByRule } from "../../../../src/core/drift/ownership/rules/allow-rules.ts";
import { parseKind } from "../../../../src/core/model/object/object-id.ts";
import { ownershipRules } from "../../../support/drift/drift-finding.ts";
import { parseTable } from "../../../support/runner/parse-table.ts";

// Columns: manager, permission, path, kind. `add` allows only a field that Git does not set.
// `change` also allows one that Git sets.
test.each(
  parseTable(`
  mariadb-operator | change | /spec/galera/primary/podIndex | MariaDB.k8s.mariadb.com
  mariadb-operator | add | /spec/image | MariaDB.k8s.mariadb.com
  percona-xtradb-cluster-operator | change | /spec/pxc/image | PerconaXtraDBCluster.pxc.percona.com
  percona-xtradb-cluster-operator | not write | /spec/pxc/size | PerconaXtraDBCluster.pxc.percona.com
  percona-server-mongodb-operator | add | /data/password | Secret
  postgres-operator | add | /metadata/annotations/last-major-upgrade-failure | postgresql.acid.zalan.do
  postgres-operator | not write | /data/password | Secret
  rook | add | /spec/bucketName | ObjectBucketClaim.objectbucket.io
  snapshot-controller | add | /spec/volumeSnapshotClassName | VolumeSnapshot.snapshot.storage.k8s.io
  manager | add | /spec/java/image | Instrumentation.opentelemetry.io
  workflow-controller | add | /metadata/annotations/cronworkflows.argoproj.io~1last-used-schedule | CronWorkflow.argoproj.io
  kubectl-edit | not write | /spec/galera/primary/podIndex | MariaDB.k8s.mariadb.com
`),
)("the manager %s may %s the path %s of a %s", (manager, permission, path, kind) => {
  const managedFields = [{ manager, operation: "Update", fieldsV1: { "f:spec": {} } }];
  const [entry] = readManagerEntries({ metadata: { managedFields } }).entries;
  const id = { ...parseKind(kind), namespace: "shop", name: "x" };
  expect(
    [false, true].map((isSetByGit) =>
      isAllowedByRule(entry, { id, path, isSetByGit }, ownershipRules()),
    ),
  ).toEqual([permission !== "not write", permission === "change"]);
});
