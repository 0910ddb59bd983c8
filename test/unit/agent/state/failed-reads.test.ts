import { describe, expect, test } from "vitest";
import { findOrphans } from "../../../../src/agent/operations/install/orphans.ts";
import { InputHistory } from "../../../../src/agent/source/input-history.ts";
import { ClusterError } from "../../../../src/core/model/base/errors.ts";
import { type JsonObject, objectAt } from "../../../../src/core/model/object/json.ts";
import { resourceVersionOf } from "../../../../src/core/model/object/live-object.ts";
import type { ApplySetScope } from "../../../../src/core/state/inventory/apply-set.ts";
import type { ObjectSelection } from "../../../../src/ports/cluster-port.ts";
import { FakeCluster } from "../../../support/agent/fake-cluster.ts";
import { configMapText, type FakeStack, openFakeStack } from "../../../support/agent/fake-stack.ts";
import { keyFrom } from "../../../support/plan/snapshot-builder.ts";

const STATE = "ConfigMap/agents/lockstep-shop";
const RENAMED = { config: ["renamedFrom: [store]"] };

/** The message is not that of RBAC, as with a cloud's own authorizer. */
function forbid({ cluster }: FakeStack, request: string): void {
  cluster.onRequest = (line) => {
    if (line === request) throw new ClusterError("forbidden", "IAM says no");
  };
}

async function pass({ reconciler, clock }: FakeStack): Promise<void> {
  await clock.advance(10_000);
  await reconciler.source.fetch();
  await reconciler.pass();
}

async function openSynced(): Promise<FakeStack> {
  const fake = openFakeStack();
  fake.source.commit({ "a.yaml": configMapText("a", "1") });
  await pass(fake);
  return fake;
}

function editState({ cluster }: FakeStack, data: JsonObject, metadata: JsonObject = {}): void {
  const live = cluster.objects.get(keyFrom(STATE)) ?? {};
  const resourceVersion = String(Number(resourceVersionOf(live)) + 1_000);
  cluster.put({
    ...live,
    metadata: { ...objectAt(live, "metadata"), ...metadata, resourceVersion },
    data: { ...objectAt(live, "data"), ...data },
  });
}

describe("a forbidden read", () => {
  test("of a renamed stack's earlier state does not start the stack as a new one", async () => {
    const fake = openFakeStack(RENAMED);
    fake.source.commit({ "a.yaml": configMapText("a", "1") });
    forbid(fake, "read ConfigMap/agents/lockstep-store");
    await pass(fake);
    expect(fake.cluster.writes()).toEqual([]);
    expect(fake.reconciler.status.refusals).toMatchObject([{ code: "forbidden" }]);
    fake.cluster.onRequest = () => undefined;
    await pass(fake);
    expect(fake.cluster.writes()).toContain("apply ConfigMap/shop/a");
  });

  test("of a renamed stack's earlier inputs does not start a history with a new key", async () => {
    const fake = openFakeStack(RENAMED);
    forbid(fake, "read Secret/agents/lockstep-store-inputs");
    const history = new InputHistory(fake.reconciler.setup);
    await history.read();
    expect(() => history.keyedDigest()).toThrow("inputs of the stack under its earlier name");
    fake.cluster.onRequest = () => undefined;
    await history.read();
    expect(history.keyedDigest()).toBeTypeOf("function");
  });

  test.each([`read ${STATE}`, "list ConfigMap"])(
    "(%s) marks the orphans for generated roles as incomplete",
    async (request) => {
      const fake = await openSynced();
      const options = {
        agent: { name: "lockstep", namespace: "agents", renamedFrom: [] },
        cluster: fake.cluster,
        sha256: () => "",
      };
      async function search() {
        return findOrphans(fake.reconciler.setup.config, { manifests: [] }, options);
      }
      expect((await search()).readFailures).toEqual([]);
      forbid(fake, request);
      expect((await search()).readFailures).toEqual(["IAM says no"]);
    },
  );
});

/** Restarts the agent. It may list `kind` only in `namespaces`. */
function restart(earlier: FakeStack, kind: string, namespaces: readonly string[]): FakeStack {
  const { cluster } = earlier;
  function isDenied(selection: ObjectSelection): boolean {
    const isMember = selection.kind === kind && selection.labelSelector !== "";
    return isMember && !namespaces.includes(selection.namespace);
  }
  cluster.list = async (selection) => {
    if (isDenied(selection)) throw new ClusterError("forbidden", "IAM says no");
    return FakeCluster.prototype.list.call(cluster, selection);
  };
  cluster.watch = (selection, onChange) => {
    const watch = FakeCluster.prototype.watch.call(cluster, selection, onChange);
    if (!isDenied(selection)) return watch;
    watch.stop();
    const denial = { kind: "unreadable", code: "forbidden", objects: new Map() } as const;
    return {
      selection,
      state: () => ({ ...watch.state(), ...denial }),
      relist: () => undefined,
      stop: () => undefined,
    };
  };
  return openFakeStack({ reuseFrom: earlier });
}

async function sync(fake: FakeStack): Promise<ApplySetScope> {
  for (let count = 0; count < 3; count += 1) await pass(fake);
  const { content } = await fake.reconciler.state.read();
  await fake.reconciler.close();
  return content.scope;
}

async function openWith(files: Record<string, string>): Promise<FakeStack> {
  const fake = openFakeStack();
  fake.cluster.namespaces.add("bank");
  fake.source.commit(files);
  await sync(fake);
  return fake;
}

describe("an inventory under roles for single namespaces", () => {
  const IN_SHOP = { "a.yaml": configMapText("a", "1") };
  const IN_BANK = {
    "b.yaml": configMapText("b", "1").replace("name: b", "name: b, namespace: bank"),
  };
  const SECRET = {
    "s.yaml": "{apiVersion: v1, kind: Secret, metadata: {name: s, namespace: bank}}",
  };

  test.each([
    ["ConfigMap", "ConfigMap/bank/b", IN_BANK],
    ["Secret", "Secret/bank/s", SECRET],
  ])("keeps a dropped %s that cannot be listed, and prunes it later", async (kind, id, files) => {
    const first = await openWith({ ...IN_SHOP, ...files });
    first.source.commit(IN_SHOP);
    const expected = { kinds: expect.arrayContaining([kind]), namespaces: ["bank", "shop"] };
    expect(await sync(restart(first, kind, ["shop"]))).toEqual(expected);
    expect(await sync(restart(first, kind, ["shop"]))).toEqual(expected);
    expect(await sync(restart(first, kind, ["shop", "bank"]))).toEqual({
      kinds: ["ConfigMap"],
      namespaces: ["shop"],
    });
    expect(first.cluster.objects.has(keyFrom(id))).toBe(false);
  });

  test("drops a kind that is forbidden only where the stack never had it", async () => {
    const first = await openWith({ ...IN_SHOP, ...SECRET });
    first.source.commit(IN_SHOP);
    expect((await sync(restart(first, "Secret", ["bank"]))).kinds).toEqual(["ConfigMap"]);
  });
});

describe("damage to the state ConfigMap", () => {
  test.each([
    ["rollback", '{"to":"c0ffee","fr'],
    ["hooks", "upgrad 1 2"],
    ["hooks", "upgrade 1 2\nJob.batch/shop/migrate compl"],
    ["hotfixes", '{"records":[{"id":7}],"requests":[]}'],
    ["endedJobs", "Job.batch/shop/migrate compl"],
    ["keptSecrets", "db password"],
  ])("in the key %s stops the stack until the key is removed", async (key, text) => {
    const fake = await openSynced();
    editState(fake, { [key]: text });
    fake.source.commit({ "a.yaml": configMapText("a", "2") });
    fake.cluster.requests.length = 0;
    await pass(fake);
    expect(fake.cluster.writes()).toEqual([]);
    expect(fake.reconciler.status).toMatchObject({
      inSync: false,
      refusals: [{ code: "damaged-state", message: expect.stringContaining(`the key "${key}"`) }],
    });
    editState(fake, { [key]: "" });
    await pass(fake);
    expect(fake.cluster.writes()).toContain("apply ConfigMap/shop/a");
  });

  test.each(["status.json", "receipts", "fights", "edits", "rollouts", "notified"])(
    "in the key %s does not stop the stack",
    async (key) => {
      const first = await openSynced();
      editState(first, { [key]: "{ damaged" });
      const restarted = openFakeStack({ reuseFrom: first });
      restarted.source.commit({ "a.yaml": configMapText("a", "2") });
      first.cluster.requests.length = 0;
      await pass(restarted);
      expect(first.cluster.writes()).toContain("apply ConfigMap/shop/a");
    },
  );

  test("that removes the inventory makes the stack search for its members", async () => {
    const first = await openSynced();
    editState(first, {}, { annotations: {} });
    const { content } = await openFakeStack({ reuseFrom: first }).reconciler.state.read();
    expect(content.scope.kinds).toEqual(["ConfigMap"]);
  });
});
