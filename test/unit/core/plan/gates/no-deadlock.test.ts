import { describe, expect, test } from "vitest";
import type { Manifest } from "../../../../../src/core/manifests/manifest.ts";
import type { JsonObject } from "../../../../../src/core/model/object/json.ts";
import { editObject, withStatus } from "../../../../support/agent/server-side-apply.ts";
import {
  beside,
  circle,
  ES,
  KB,
  NEW_ONE,
  RANGE,
  RUNNING,
  RUNNING_ES,
  RUNNING_KB,
  settings,
  told,
} from "../../../../support/plan/deadlock-snapshots.ts";
import type { QueryResults } from "../../../../support/plan/decide.ts";
import { long, manifest, yaml } from "../../../../support/plan/graph-builders.ts";
import {
  appliedAt,
  hashOf,
  historyOf,
  NOW_MS,
  OLD,
  runningAt,
  type WrittenSnapshot,
} from "../../../../support/plan/snapshot-builder.ts";
import { es, kb } from "../../../../support/rollout/elastic-pair.ts";

const BEAT = "Beat/shop/b";
/** The spec of `BEAT`, with a version above Elasticsearch's in Git. */
const ABOVE = "{version: 9.5.0, elasticsearchRef: {name: es}}";

describe("no deadlock is reported", () => {
  test.each<{
    readonly title: string;
    readonly snapshot: WrittenSnapshot;
    readonly answers?: QueryResults;
  }>([
    {
      title: "while a member is still rolling out an earlier change",
      snapshot: circle(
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
      title: "while a member's status is older than its spec",
      snapshot: circle(
        {},
        { live: [RUNNING_ES, withStatus(RUNNING_KB, yaml("{observedGeneration: 0}"))] },
      ),
    },
    {
      title: "if a member's write is not held",
      snapshot: circle({ isNew: { after: `${long(ES)}@>=9.1` } }),
    },
    {
      title: "if a member's downgrade waits for an object outside the cycle",
      snapshot: circle(
        { isNew: { after: "Deployment.apps/shop/outside@9.1 - 9.3" } },
        { live: [...RUNNING, outside("2.0.0")] },
      ),
    },
    {
      title: "if the chain ends at a stalled object",
      snapshot: circle(
        { isNew: { after: "Deployment.apps/shop/hangs" }, more: [hanging()] },
        {
          before: [es("9.4.0"), kb("9.4.0"), hanging()],
          live: [...RUNNING, withStatus(appliedAt(hanging()), FAILED)],
        },
      ),
    },
    {
      title: "if the chain ends at an object that needs another commit",
      snapshot: circle(
        { isNew: { after: long(BEAT) }, more: [manifest(BEAT, { spec: ABOVE })] },
        { absent: [NEW_ONE, BEAT] },
      ),
    },
    {
      title: "if the API server rejected a member's change",
      snapshot: circle({}, { history: refusedNow() }),
    },
    {
      title: "if the API server rejects a member's dry run",
      snapshot: circle({}, { rules: { isPreflighted: true } }),
      answers: { refuse: { [`ask preflight ${KB}`]: "invalid" } },
    },
    {
      title: "if a deleted member is restored once another object changes",
      snapshot: gone(),
    },
    {
      title: "if Git itself still depends on the orphan in the cycle",
      snapshot: circle(
        {},
        {
          git: [es("9.1.0"), settings("user", { after: `${RANGE}, ${long(KB)}` })],
          before: [es("9.4.0"), kb("9.4.0"), settings("user", { after: long(KB) })],
          live: [...RUNNING, appliedAt(settings("user", { after: long(KB) }))],
          absent: [],
        },
      ),
    },
    {
      title: "if a member has drift to revert",
      snapshot: circle(
        {},
        { live: [RUNNING_ES, editObject(RUNNING_KB, "kubectl", yaml("spec: {version: 9.3.0}"))] },
      ),
    },
    {
      title: "if a member's mode does not update it",
      snapshot: circle({ kb: { after: NEW_ONE, annotations: { "lockstep.dev/mode": "observe" } } }),
    },
    {
      title: "if a member is skipped",
      snapshot: circle(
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
      // The second Elasticsearch waits for its Kibana's downgrade. Until then, the first Kibana
      // need not wait for it.
      title: "while a member's dependent is downgraded, which may unblock the others",
      snapshot: beside("8.19.0"),
    },
    { title: "while the stack is suspended", snapshot: circle({}, { isSuspended: true }) },
    {
      title: "if the gate on a target that waits for its dependents is open",
      snapshot: circle({ isNew: { after: long(ES) } }),
    },
  ])("$title", ({ snapshot, answers }) => {
    expect(told(snapshot, answers)).toEqual(new Map());
  });
});

/**
 * A cycle through a deleted Kibana, whose last applied version is higher than its Elasticsearch
 * runs.
 */
function gone(): WrittenSnapshot {
  const [deleted, other] = ["Kibana/shop/kb2", "Elasticsearch/shop/es2"];
  const es2 = manifest(other, { spec: "{version: 9.0.0}" });
  const refers = "elasticsearchRef: {name: es2}";
  const kb2 = manifest(deleted, { spec: `{version: 9.0.0, ${refers}}`, after: RANGE });
  const last = manifest(deleted, { spec: `{version: 9.5.0, ${refers}}` });
  return {
    git: [es("9.1.0"), kb("9.1.0", { after: long(deleted) }), es2, kb2],
    before: [es("9.4.0"), kb("9.4.0"), es2, last],
    live: [...RUNNING, runningAt(es2, OLD, "9.0.0")],
    absent: [deleted],
    history: historyOf({ [deleted]: { appliedRevision: OLD, uid: "before" } }),
  };
}

function outside(version: string): JsonObject {
  return yaml(
    `{apiVersion: apps/v1, kind: Deployment, metadata: {name: outside, namespace: shop}, spec: {template: {metadata: {labels: {app.kubernetes.io/version: ${version}}}}}}`,
  );
}

const FAILED = yaml(
  "{observedGeneration: 1, conditions: [{type: Progressing, status: 'False', reason: ProgressDeadlineExceeded}]}",
);

function hanging(): Manifest {
  return manifest("Deployment.apps/shop/hangs", { spec: "{replicas: 1}" });
}

function refusedNow(): NonNullable<WrittenSnapshot["history"]> {
  const refusal = { code: "forbidden", message: "no", retry: "after-change" } as const;
  const desiredHash = hashOf(kb("9.1.0", { after: NEW_ONE }));
  return historyOf({
    [long(KB)]: { refused: { desiredHash, error: refusal, attempts: 1, retryAtMs: NOW_MS + 1 } },
  });
}
