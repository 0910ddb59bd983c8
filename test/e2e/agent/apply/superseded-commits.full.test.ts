import { expect, test } from "vitest";
import { type JsonObject, textAt } from "../../../../src/core/model/object/json.ts";
import { denyForbiddenConfigMaps } from "../../../support/cluster/admission-policies.ts";
import { type AuditEntry, auditMark } from "../../../support/cluster/audit-log.ts";
import { describeReal } from "../../../support/cluster/real-cluster.ts";
import {
  configMapManifest,
  deployment,
  idIn,
  manifestFiles,
  withMetadata,
} from "../../../support/manifests/kube-manifests.ts";
import { eventually } from "../../../support/runner/eventually.ts";
import { sampleRows } from "../../../support/runner/soak.ts";
import { blockersOf, writesSince } from "../../../support/stack/stack-helpers.ts";
import { openTestStack, type TestStack } from "../../../support/stack/test-stack.ts";

/**
 * Ways in which a commit fails, and how each shows in the status. `tag` is the image tag of `db`,
 * and `deniedData` is ConfigMap data that an admission policy rejects.
 */
const BAD_COMMITS: readonly {
  readonly what: string;
  readonly tag: string;
  readonly isNeverReady?: boolean;
  readonly deniedData?: JsonObject;
  readonly isReported: (stack: TestStack) => boolean;
}[] = [
  {
    what: "an image that cannot be pulled",
    tag: "broken-2.0.0",
    isReported: (stack) => stack.object(idOf(stack, "db"))?.phase === "Stalled",
  },
  {
    what: "pods that never get ready",
    tag: "2.0.0",
    isNeverReady: true,
    isReported: (stack) => {
      const db = stack.object(idOf(stack, "db"));
      return db?.phase === "ApplyingChanges" && db.version.running.includes("2.0.0");
    },
  },
  {
    what: "a rejected write that awaits its retry",
    tag: "1.0.0",
    deniedData: { forbidden: "1" },
    // `refusals` lists the errors of rejected manifests and requests.
    isReported: (stack) => stack.reconciler.status.refusals.length === 1,
  },
];

describeReal("a push during a bad rollout", () => {
  test.each(
    sampleRows(BAD_COMMITS, ({ deniedData }) => deniedData !== undefined).map(
      (row) => [row.what, row] as const,
    ),
  )(
    "%s: the next commit is applied, and the failed commit is not written again afterwards",
    async (_, { tag, isNeverReady = false, deniedData = {}, isReported }) => {
      const stack = await openTestStack();
      await denyForbiddenConfigMaps(stack.namespace);
      await stack.commit(files("1.0.0", { data: {} }));
      stack.start();
      await stack.until("the stack is in sync", ({ inSync }) => inSync);
      await stack.commit(files("2.0.0", { tag, isNeverReady, data: deniedData }));
      await stack.until("the failure is reported", () => isReported(stack));
      const apiId = idOf(stack, "api");
      await stack.until("api waits", () => blockersOf(stack, apiId).length > 0);

      const mark = await auditMark();
      const goodCommit = await stack.commit(files("3.0.0", { data: {} }));
      await stack.until(
        "the good commit is in sync",
        (status) => status.inSync && status.revision === goodCommit,
      );
      const sent = await writesSince(stack, mark);
      // The refused write may be retried until the agent has fetched the good commit.
      const writesSinceGoodCommit = sent.slice(
        sent.findIndex((entry) => revisionOf(entry) === goodCommit),
      );
      const successfulWrites = sent.filter(({ code }) => code < 300);
      expect(new Set([...writesSinceGoodCommit, ...successfulWrites].map(revisionOf))).toEqual(
        new Set([goodCommit]),
      );
      expect(successfulWrites.map(({ name }) => name).toSorted()).toEqual(["api", "db", "notes"]);
    },
  );

  test("a commit that restores the previous manifests also supersedes a stalled rollout", async () => {
    const stack = await openTestStack();
    await stack.commit(files("1.0.0", { data: {} }));
    stack.start();
    await stack.until("the stack is in sync", ({ inSync }) => inSync);
    await stack.commit(files("2.0.0", { tag: "broken-2.0.0", data: {} }));
    await stack.until("db stalls", () => stack.object(idOf(stack, "db"))?.phase === "Stalled");
    const mark = await auditMark();
    const restoredCommit = await stack.commit(files("1.0.0", { data: {} }));
    await stack.until(
      "the restored commit is in sync",
      (status) => status.inSync && status.revision === restoredCommit,
    );
    const writes = await writesSince(stack, mark);
    expect(new Set(writes.map(revisionOf))).toEqual(new Set([restoredCommit]));
    await eventually("db runs its earlier version", () => {
      const running = stack.object(idOf(stack, "db"))?.version.running;
      return running?.join() === "1.0.0";
    });
  });
});

/** The manifests of one commit: `db`, `notes`, and `api`, which depends on both. */
function files(
  version: string,
  faults: { readonly tag?: string; readonly isNeverReady?: boolean; readonly data: JsonObject },
): ReturnType<typeof manifestFiles> {
  const { tag = version, isNeverReady = false } = faults;
  const annotations = isNeverReady ? { "test.lockstep.dev/ready": "never" } : {};
  const after = "Deployment.apps/db, ConfigMap/notes";
  return manifestFiles(
    workload("db", tag, annotations),
    withMetadata(workload("api", version, {}), { annotations: { "lockstep.dev/after": after } }),
    configMapManifest("notes", { version, ...faults.data }),
  );
}

function workload(name: string, tag: string, annotations: JsonObject): JsonObject {
  return deployment(name, {
    spec: {
      template: {
        metadata: { labels: { app: name }, annotations },
        spec: { containers: [{ name, image: `${name}:${tag}` }] },
      },
    },
  });
}

function idOf(stack: TestStack, name: string): string {
  return idIn(stack.namespace, deployment(name));
}

/** The commit that a write came from. */
function revisionOf(entry: AuditEntry): string {
  return textAt(entry.body, "metadata", "annotations", "lockstep.dev/revision") ?? "";
}
