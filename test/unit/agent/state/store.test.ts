import { describe, expect, test } from "vitest";
import type { Reconciler } from "../../../../src/agent/reconcile/reconciler.ts";
import { ClusterError } from "../../../../src/core/model/base/errors.ts";
import type { ObjectId } from "../../../../src/core/model/object/object-id.ts";
import { scopeOf } from "../../../../src/core/state/inventory/apply-set.ts";
import {
  readStoredState,
  type StoredState,
} from "../../../../src/core/state/objects/state-config-map.ts";
import type { FakeCluster } from "../../../support/agent/fake-cluster.ts";
import { configMapText, openFakeStack } from "../../../support/agent/fake-stack.ts";
import { applyObject, editObject } from "../../../support/agent/server-side-apply.ts";
import { idFrom, yaml } from "../../../support/plan/graph-builders.ts";
import { keyFrom } from "../../../support/plan/snapshot-builder.ts";

const STATE = "ConfigMap/agents/lockstep-shop";
const APPLY = `apply ${STATE}`;

/** Summarizes the stored state, such as `ConfigMap,Deployment.apps in shop at c0ffee`. */
function summarizeState(cluster: FakeCluster): string {
  const live = cluster.objects.get(keyFrom(STATE));
  if (live === undefined) return "none";
  const { scope, revision }: StoredState = readStoredState(live);
  return `${scope.kinds.join(",")} in ${scope.namespaces.join(",")} at ${revision}`;
}

/** Makes another client update the state ConfigMap before each of our next `times` writes. */
function causeConflicts(cluster: FakeCluster, times: number): void {
  let remainingConflicts = times;
  cluster.onRequest = (line) => {
    const live = cluster.objects.get(keyFrom(STATE));
    if (line !== APPLY || remainingConflicts === 0 || live === undefined) return;
    remainingConflicts -= 1;
    cluster.put(
      editObject(live, "somebody", yaml(`metadata: {labels: {n: "${remainingConflicts}"}}`)),
    );
  };
}

/**
 * Stores the revision and the kinds and namespaces of `ids`, as a leader does before it applies.
 */
async function writeAhead(
  { state }: Reconciler,
  { ids, revision }: { ids: ObjectId[]; revision: string },
) {
  await state.writeAhead({ revision, scope: scopeOf(ids, "agents") }, () => true);
}

describe("writeAhead", () => {
  test("records every kind and namespace before anything is created in them", async () => {
    const { reconciler, cluster } = openFakeStack();
    await writeAhead(reconciler, {
      ids: [idFrom("ConfigMap/shop/a"), idFrom("Deployment.apps/web/b")],
      revision: "c0ffee",
    });
    expect(summarizeState(cluster)).toBe("ConfigMap,Deployment.apps in shop,web at c0ffee");
  });

  test("adds to the inventory, and sends nothing if nothing is new", async () => {
    const { reconciler, cluster } = openFakeStack();
    await writeAhead(reconciler, { ids: [idFrom("Secret/shop/a")], revision: "c0ffee" });
    await writeAhead(reconciler, { ids: [idFrom("ConfigMap/shop/a")], revision: "c0ffee" });
    await writeAhead(reconciler, {
      ids: [idFrom("ConfigMap/shop/b"), idFrom("Secret/shop/b")],
      revision: "c0ffee",
    });
    expect(summarizeState(cluster)).toBe("ConfigMap,Secret in shop at c0ffee");
    expect(cluster.writes()).toEqual([APPLY, APPLY]);
  });

  test("records the commit before it is applied, and clears the previous commit's prune confirmation", async () => {
    const { reconciler, cluster } = openFakeStack();
    const ids = [idFrom("ConfigMap/shop/a")];
    await writeAhead(reconciler, { ids, revision: "c0ffee" });
    await reconciler.state.write(() => ({ confirmedPrune: "c0ffee" }));
    await writeAhead(reconciler, { ids, revision: "beef" });
    expect(summarizeState(cluster)).toBe("ConfigMap in shop at beef");
    expect(reconciler.state.current?.content.confirmedPrune).toBe("");
  });

  test("keeps the inventory of an earlier agent", async () => {
    const before = openFakeStack();
    await writeAhead(before.reconciler, {
      ids: [idFrom("Deployment.apps/web/b")],
      revision: "c0ffee",
    });
    const { reconciler, cluster } = openFakeStack({ reuseFrom: before });
    await writeAhead(reconciler, { ids: [idFrom("ConfigMap/shop/a")], revision: "c0ffee" });
    expect(summarizeState(cluster)).toBe("ConfigMap,Deployment.apps in shop,web at c0ffee");
  });
});

describe("StateStore.write", () => {
  test("equal content sends nothing", async () => {
    const { reconciler, cluster } = openFakeStack();
    const results = [
      await reconciler.state.write(() => ({ revision: "c0ffee" })),
      await reconciler.state.write(() => ({ revision: "c0ffee" })),
    ];
    // `write` returns whether it sent a request.
    expect([results, cluster.writes()]).toEqual([[true, false], [APPLY]]);
  });

  test("a conflict is retried on the other client's version", async () => {
    const { reconciler, cluster } = openFakeStack();
    await reconciler.state.write(() => ({ revision: "c0ffee" }));
    causeConflicts(cluster, 4);
    await reconciler.state.write(() => ({ revision: "abc123" }));
    // No kinds and no namespaces are recorded.
    expect(summarizeState(cluster)).toBe(" in  at abc123");
  });

  test("gives up with a conflict after five attempts", async () => {
    const { reconciler, cluster } = openFakeStack();
    await reconciler.state.write(() => ({ revision: "c0ffee" }));
    const before = cluster.writes().length;
    causeConflicts(cluster, 1_000);
    await expect(reconciler.state.write(() => ({ revision: "abc123" }))).rejects.toMatchObject({
      code: "conflict",
    });
    expect(cluster.writes().length - before).toBe(5);
  });

  test("a deleted state ConfigMap is recreated", async () => {
    const { reconciler, cluster } = openFakeStack();
    await reconciler.state.write(() => ({ revision: "c0ffee" }));
    cluster.remove(STATE);
    await reconciler.state.write(() => ({ revision: "abc123" }));
    expect(summarizeState(cluster)).toBe(" in  at abc123");
  });

  test("a missing namespace of the agent is created first", async () => {
    const { reconciler, cluster } = openFakeStack();
    cluster.namespaces.delete("agents");
    await reconciler.state.write(() => ({ revision: "c0ffee" }));
    expect(cluster.writes()).toEqual([APPLY, "apply Namespace/agents", APPLY]);
  });

  test("fails if the agent's namespace may not be created", async () => {
    const { reconciler, cluster } = openFakeStack();
    cluster.namespaces.delete("agents");
    cluster.onRequest = (line) => {
      if (line === "apply Namespace/agents") throw new ClusterError("forbidden", "not you");
    };
    await expect(
      reconciler.state.writeOrThrow(() => ({ revision: "c0ffee" })),
    ).rejects.toMatchObject({
      code: "state-refused",
      message: expect.stringContaining("not you"),
    });
  });
});

describe("StateStore.read", () => {
  test("reads the ConfigMap only once", async () => {
    const { reconciler, cluster } = openFakeStack();
    await reconciler.state.read();
    await reconciler.state.read();
    expect(cluster.requests).toEqual([
      `read ${STATE}`,
      "find kinds",
      "read Lease.coordination.k8s.io/agents/lockstep-shop.controls",
    ]);
  });

  test.each([
    {
      title: "another tool's",
      annotations: "{applyset.kubernetes.io/tooling: kubectl/v1.34.0}",
      labels: "{}",
    },
    {
      title: "another ApplySet's",
      annotations: "{}",
      labels: "{applyset.kubernetes.io/id: applyset-y-v1}",
    },
  ])(
    "a ConfigMap that is $title is rejected and left unchanged",
    async ({ annotations, labels }) => {
      const { reconciler, cluster } = openFakeStack();
      const metadata = `{name: lockstep-shop, namespace: agents, annotations: ${annotations}, labels: ${labels}}`;
      cluster.put(
        applyObject(
          undefined,
          yaml(`{apiVersion: v1, kind: ConfigMap, metadata: ${metadata}}`),
          "kubectl",
        ),
      );
      await expect(reconciler.state.write(() => ({ revision: "c0ffee" }))).rejects.toMatchObject({
        code: "not-ours",
      });
      expect(cluster.writes()).toEqual([]);
    },
  );

  test("an unreadable ConfigMap is not treated as missing", async () => {
    const { reconciler, cluster } = openFakeStack();
    cluster.onRequest = (line) => {
      if (line.startsWith("read ")) throw new ClusterError("unreachable", "down");
    };
    await expect(
      writeAhead(reconciler, { ids: [idFrom("ConfigMap/shop/a")], revision: "c0ffee" }),
    ).rejects.toThrow("down");
    expect(cluster.writes()).toEqual([]);
  });
});

test("when the state ConfigMap is deleted while the watches lag, the objects are listed again", async () => {
  const { reconciler, cluster, source } = openFakeStack();
  async function sync(value: string): Promise<void> {
    source.commit({ "a.yaml": configMapText("a", "1"), "b.yaml": configMapText("b", value) });
    await reconciler.source.fetch();
    for (let pass = 0; pass < 4; pass += 1) await reconciler.pass();
  }
  await sync("1");
  cluster.isWatchBehind = true;
  cluster.remove(STATE);
  cluster.remove("ConfigMap/shop/a");
  await sync("2");
  expect(cluster.objects.has(keyFrom("ConfigMap/shop/a"))).toBe(true);
});
