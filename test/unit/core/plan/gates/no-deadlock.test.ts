import { describe, expect, test } from "vitest";
import type { Manifest } from "../../../../../src/core/manifests/manifest.ts";
import type { JsonObject } from "../../../../../src/core/model/object/json.ts";
import { editObject, withStatus } from "../../../../support/agent/server-side-apply.ts";
import {
  AFTER_ES_IN_RANGE,
  configMapManifest,
  deadlockMessages,
  deadlockSnapshot,
  ES,
  KB,
  NEW_CONFIG_MAP,
  RUNNING,
  RUNNING_ES,
  RUNNING_KB,
  withSecondDowngrade,
} from "../../../../support/plan/deadlock-snapshots.ts";
import { manifest, withElasticGroup, yaml } from "../../../../support/plan/graph-builders.ts";
import type { QueryResults } from "../../../../support/plan/query-results.ts";
import {
  appliedAt,
  hashOf,
  historyOf,
  NOW_MS,
  OLD_COMMIT,
  runningAt,
  type SnapshotOptions,
} from "../../../../support/plan/snapshot-builder.ts";
import { es, kb } from "../../../../support/rollout/elastic-pair.ts";

// `query <type> <id>` is a query that the planner sends. Its type `preflight` is the dry run of a
// change.

const BEAT = "Beat/shop/b";
/** The version is above Elasticsearch's in Git, so only another commit can unblock the Beat. */
const BEAT_SPEC = "{version: 9.5.0, elasticsearchRef: {name: es}}";

// Most rows alter a snapshot with this cycle: Elasticsearch's downgrade waits for Kibana's, which
// waits for a new ConfigMap, which needs the downgraded Elasticsearch.
describe("no deadlock is reported", () => {
  test.each<{
    readonly title: string;
    readonly snapshot: SnapshotOptions;
    readonly queryResults?: QueryResults;
  }>([
    {
      title: "while a cycle member is still rolling out an earlier change",
      snapshot: deadlockSnapshot(
        {},
        {
          live: [
            RUNNING_ES,
            withStatus(RUNNING_KB, yaml("{observedGeneration: 1, version: 9.3.0}")),
          ],
        },
      ),
    },
    {
      title: "while a cycle member's status is older than its spec",
      snapshot: deadlockSnapshot(
        {},
        { live: [RUNNING_ES, withStatus(RUNNING_KB, yaml("{observedGeneration: 0}"))] },
      ),
    },
    {
      title: "if a cycle member's write is not held",
      snapshot: deadlockSnapshot({ newConfigMap: { after: `${withElasticGroup(ES)}@>=9.1` } }),
    },
    {
      title:
        "if the ConfigMap waits for a Deployment outside the stack, instead of for Elasticsearch",
      snapshot: deadlockSnapshot(
        { newConfigMap: { after: "Deployment.apps/shop/outside@9.1 - 9.3" } },
        { live: [...RUNNING, unmanagedDeployment("2.0.0")] },
      ),
    },
    {
      title: "if the chain ends at a stalled object",
      snapshot: deadlockSnapshot(
        {
          newConfigMap: { after: "Deployment.apps/shop/hangs" },
          extraManifests: [stalledDeployment()],
        },
        {
          before: [es("9.4.0"), kb("9.4.0"), stalledDeployment()],
          live: [...RUNNING, withStatus(appliedAt(stalledDeployment()), FAILED_STATUS)],
        },
      ),
    },
    {
      title: "if the chain ends at an object that needs another commit",
      snapshot: deadlockSnapshot(
        {
          newConfigMap: { after: withElasticGroup(BEAT) },
          extraManifests: [manifest(BEAT, { spec: BEAT_SPEC })],
        },
        { absent: [NEW_CONFIG_MAP, BEAT] },
      ),
    },
    {
      title: "if the API server rejected a cycle member's change",
      snapshot: deadlockSnapshot({}, { history: historyWithRejection() }),
    },
    {
      title: "if the API server rejects a cycle member's dry run",
      snapshot: deadlockSnapshot({}, { rules: { isPreflighted: true } }),
      queryResults: { rejections: { [`query preflight ${KB}`]: "invalid" } },
    },
    {
      title: "if a deleted Kibana can be restored once its Elasticsearch has changed version",
      snapshot: deletedMemberSnapshot(),
    },
    {
      title: "if Kibana is removed from Git, but a ConfigMap in Git still depends on it",
      snapshot: deadlockSnapshot(
        {},
        {
          git: [
            es("9.1.0"),
            configMapManifest("user", { after: `${AFTER_ES_IN_RANGE}, ${withElasticGroup(KB)}` }),
          ],
          before: [
            es("9.4.0"),
            kb("9.4.0"),
            configMapManifest("user", { after: withElasticGroup(KB) }),
          ],
          live: [...RUNNING, appliedAt(configMapManifest("user", { after: withElasticGroup(KB) }))],
          absent: [],
        },
      ),
    },
    {
      title: "if a cycle member has drift to revert",
      snapshot: deadlockSnapshot(
        {},
        { live: [RUNNING_ES, editObject(RUNNING_KB, "kubectl", yaml("spec: {version: 9.3.0}"))] },
      ),
    },
    {
      title: "if a cycle member's mode does not update it",
      snapshot: deadlockSnapshot({
        kb: { after: NEW_CONFIG_MAP, annotations: { "lockstep.dev/mode": "observe" } },
      }),
    },
    {
      title: "if a cycle member is skipped",
      snapshot: deadlockSnapshot(
        {},
        {
          live: [
            RUNNING_ES,
            editObject(
              RUNNING_KB,
              "kubectl",
              yaml("metadata: {labels: {lockstep.dev/skip-reconciliation: 'true'}}"),
            ),
          ],
        },
      ),
    },
    {
      // The second Kibana can be downgraded now. That may unblock the second Elasticsearch, on which
      // the first Kibana depends.
      title: "while a second Kibana, outside the cycle, can still be downgraded",
      snapshot: withSecondDowngrade("8.19.0"),
    },
    {
      title: "while the stack is suspended",
      snapshot: deadlockSnapshot({}, { isSuspended: true }),
    },
    {
      title: "if the ConfigMap needs no particular version of Elasticsearch",
      snapshot: deadlockSnapshot({ newConfigMap: { after: withElasticGroup(ES) } }),
    },
  ])("$title", ({ snapshot, queryResults }) => {
    expect(deadlockMessages(snapshot, queryResults)).toEqual(new Map());
  });
});

/**
 * A cycle through a deleted Kibana. Its last applied version is higher than the version that its
 * Elasticsearch runs.
 */
function deletedMemberSnapshot(): SnapshotOptions {
  const [deletedId, secondEsId] = ["Kibana/shop/kb2", "Elasticsearch/shop/es2"];
  const es2 = manifest(secondEsId, { spec: "{version: 9.0.0}" });
  const esRef = "elasticsearchRef: {name: es2}";
  const kb2 = manifest(deletedId, { spec: `{version: 9.0.0, ${esRef}}`, after: AFTER_ES_IN_RANGE });
  const lastAppliedKibana = manifest(deletedId, { spec: `{version: 9.5.0, ${esRef}}` });
  return {
    git: [es("9.1.0"), kb("9.1.0", { after: withElasticGroup(deletedId) }), es2, kb2],
    before: [es("9.4.0"), kb("9.4.0"), es2, lastAppliedKibana],
    live: [...RUNNING, runningAt(es2, OLD_COMMIT, "9.0.0")],
    absent: [deletedId],
    history: historyOf({ [deletedId]: { appliedRevision: OLD_COMMIT, uid: "before" } }),
  };
}

function unmanagedDeployment(version: string): JsonObject {
  return yaml(
    `{apiVersion: apps/v1, kind: Deployment, metadata: {name: outside, namespace: shop}, spec: {template: {metadata: {labels: {app.kubernetes.io/version: ${version}}}}}}`,
  );
}

const FAILED_STATUS = yaml(
  "{observedGeneration: 1, conditions: [{type: Progressing, status: 'False', reason: ProgressDeadlineExceeded}]}",
);

function stalledDeployment(): Manifest {
  return manifest("Deployment.apps/shop/hangs", { spec: "{replicas: 1}" });
}

function historyWithRejection(): NonNullable<SnapshotOptions["history"]> {
  const writeError = { code: "forbidden", message: "no", retry: "after-change" } as const;
  const desiredHash = hashOf(kb("9.1.0", { after: NEW_CONFIG_MAP }));
  return historyOf({
    [withElasticGroup(KB)]: {
      refused: { desiredHash, error: writeError, attempts: 1, retryAtMs: NOW_MS + 1 },
    },
  });
}
