import { describe, expect, test } from "vitest";
import { findOrphans } from "../../../../src/agent/operations/install/orphans.ts";
import { InputHistory } from "../../../../src/agent/source/input-history.ts";
import { ClusterError } from "../../../../src/core/model/base/errors.ts";
import { type JsonObject, objectAt } from "../../../../src/core/model/object/json.ts";
import { resourceVersionOf } from "../../../../src/core/model/object/live-object.ts";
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
    await expect(history.keyedDigest()).rejects.toThrow(
      "inputs of the stack under its earlier name",
    );
    fake.cluster.onRequest = () => undefined;
    await expect(history.keyedDigest()).resolves.toBeTypeOf("function");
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
      const search = async () =>
        findOrphans(fake.reconciler.setup.config, { manifests: [] }, options);
      expect((await search()).readFailures).toEqual([]);
      forbid(fake, request);
      expect((await search()).readFailures).toEqual(["IAM says no"]);
    },
  );
});

describe("damage to the state ConfigMap", () => {
  test.each([
    ["rollback", '{"to":"c0ffee","fr'],
    ["hooks", "upgrad 1 2"],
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

  test.each(["status.json", "receipts", "fights", "offers", "queue", "rollouts", "notified"])(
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
