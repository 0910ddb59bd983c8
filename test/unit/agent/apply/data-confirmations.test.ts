import { describe, expect, test } from "vitest";
import { ClusterError } from "../../../../src/core/model/base/errors.ts";
import { type JsonObject, objectAt } from "../../../../src/core/model/object/json.ts";
import { idOf } from "../../../../src/core/model/object/live-object.ts";
import { objectKey } from "../../../../src/core/model/object/object-id.ts";
import { CONFIRM_PRUNE_COMMIT_MESSAGE, child, live } from "../../../support/agent/child-removal.ts";
import { runParent } from "../../../support/agent/child-stacks.ts";
import type { FakeManager } from "../../../support/agent/fake-manager.ts";
import { configMapText } from "../../../support/agent/fake-stack.ts";
import { runParentWithStatefulSets, workload } from "../../../support/agent/workload-parent.ts";
import { actOnPage } from "../../../support/cli/page-actions.ts";

const DATABASE = "DBInstance.rds.services.k8s.aws/shop/orders";
const RETAIN = { "services.k8s.aws/deletion-policy": "retain" };

function database(metadata: JsonObject = {}): JsonObject {
  return {
    apiVersion: "rds.services.k8s.aws/v1",
    kind: "DBInstance",
    metadata: { name: "orders", namespace: "shop", ...metadata },
  };
}

const FINALIZED = { finalizers: ["finalizers.rds.services.k8s.aws/DBInstance"] };

/** Acts as the operator. */
function addFinalizer(agent: Pick<FakeManager, "cluster">): void {
  const object = live(agent, DATABASE);
  const metadata = { ...objectAt(object, "metadata"), ...FINALIZED, resourceVersion: "1" };
  agent.cluster.put({ ...object, metadata });
}

describe.each([
  ["removed", { "web/db.yaml": null }],
  ["renamed", { "web/db.yaml": JSON.stringify(database({ name: "orders-v2" })) }],
  ["removed with its child stack", { "clusters/prod/web.yaml": null }],
])("a cloud database that is %s", (_, change) => {
  async function remove(object: JsonObject) {
    const agent = await runParent({ ...child("web"), "web/db.yaml": JSON.stringify(object) });
    addFinalizer(agent);
    await agent.push(change);
    return agent;
  }

  test("is deleted only after a confirmation", async () => {
    const agent = await remove(database());
    expect(agent.deletes()).not.toContain(DATABASE);
    await agent.push({}, CONFIRM_PRUNE_COMMIT_MESSAGE);
    expect(agent.deletes()).toContain(DATABASE);
  });

  test("needs no confirmation if its policy retains the data", async () => {
    expect((await remove(database({ annotations: RETAIN }))).deletes()).toContain(DATABASE);
  });
});

function crd(kind: string, group: string): JsonObject {
  const plural = `${kind.toLowerCase()}s`;
  const spec = { group, names: { kind, plural }, scope: "Namespaced", versions: [] };
  const metadata = { name: `${plural}.${group}` };
  return {
    apiVersion: "apiextensions.k8s.io/v1",
    kind: "CustomResourceDefinition",
    metadata,
    spec,
  };
}

describe("an allowed prune of what encloses other objects", () => {
  const namespace = { apiVersion: "v1", kind: "Namespace", metadata: { name: "old" } };
  const inOld = { name: "a", namespace: "old", uid: "a" };
  const claim = { apiVersion: "v1", kind: "PersistentVolumeClaim", metadata: inOld };

  const databases = crd("DBInstance", "rds.services.k8s.aws");

  // Columns: title, the removed object, an object outside Git, and what the question names.
  test.each<[string, JsonObject, JsonObject | "forbidden", string | undefined]>([
    ["a Namespace with a claim", namespace, claim, "PersistentVolumeClaim/old/a may hold data"],
    [
      "a Namespace with a database",
      namespace,
      database({ ...inOld, ...FINALIZED }),
      "/old/a may hold data",
    ],
    ["a Namespace that cannot be searched", namespace, "forbidden", "cannot be listed"],
    ["a Namespace without data", namespace, { ...claim, kind: "ConfigMap" }, undefined],
    ["a Namespace beside a database", namespace, database({ uid: "a", ...FINALIZED }), undefined],
    [
      "a CRD with a database",
      databases,
      database({ ...inOld, ...FINALIZED }),
      "/old/a may hold data",
    ],
    ["a CRD whose objects cannot be listed", databases, "forbidden", "cannot be listed"],
    ["a CRD without objects", databases, claim, undefined],
    ["the CRD of a harmless kind", crd("Certificate", "cert-manager.io"), "forbidden", undefined],
  ])("%s", async (_, removed, other, question) => {
    const allowKinds = ["Namespace", "CustomResourceDefinition.apiextensions.k8s.io"];
    const agent = await runParent(
      {
        "clusters/prod/a.yaml": configMapText("a", "1"),
        "clusters/prod/b.yaml": JSON.stringify(removed),
      },
      { prune: { allowKinds } },
    );
    const { cluster } = agent;
    const served = await cluster.readCapabilities();
    const apiVersions = ["v1/Pod", "rds.services.k8s.aws/v1/DBInstance"];
    cluster.readCapabilities = async () => ({ ...served, apiVersions });
    if (other === "forbidden") {
      cluster.onRequest = (line) => {
        if (/^list (?:DBInstance|Certificate)/.test(line)) throw new ClusterError("forbidden", "");
      };
    } else {
      cluster.put({ ...other, metadata: { ...objectAt(other, "metadata"), resourceVersion: "1" } });
    }
    await agent.push({ "clusters/prod/b.yaml": null });
    expect(agent.statusOf("prod")?.orphans[0]?.reason ?? "").toMatch(question ?? /^$/);
    await agent.push({}, CONFIRM_PRUNE_COMMIT_MESSAGE);
    expect(agent.deletes()).toEqual([objectKey(idOf(removed))]);
  });
});

describe("a commit that removes a stack's last workload", () => {
  const API = { "web/api.yaml": workload("api", "1.0.0") };
  const WITHOUT_API = { "web/api.yaml": null, "web/b.yaml": null };

  async function run(files = {}, settings = {}) {
    const web = { ...child("web"), ...API, "web/b.yaml": configMapText("b", "1") };
    return runParentWithStatefulSets({ ...web, ...child("other"), ...files }, settings);
  }
  const twin = { "other/api.yaml": workload("api", "1.0.0").replace('"api"', '"api-2"') };

  test.each([
    ["has no other copy", {}],
    ["has an older copy in another stack", twin],
  ])("deletes nothing before a confirmation, if the workload %s", async (_, files) => {
    const agent = await run(files);
    await agent.deploy(WITHOUT_API);
    expect(agent.deletes()).toEqual([]);
    expect(agent.statusOf("web")?.orphans[0]?.reason).toContain("no workload left");
    await agent.push({}, CONFIRM_PRUNE_COMMIT_MESSAGE);
    await agent.wait();
    expect(agent.deletes()).toHaveLength(2);
  });

  test.each([
    ["it is renamed", { "web/next.yaml": workload("next", "1.0.0") }, {}],
    ["another stack gets its successor", twin, {}],
    ["the stack is removed too", { "clusters/prod/web.yaml": null }, {}],
    ["the prune limit is off", {}, { prune: { limit: { percent: 100 } } }],
  ])("asks nothing about it if %s", async (_, files, settings) => {
    const agent = await run({}, settings);
    await agent.deploy({ ...WITHOUT_API, ...files });
    expect(JSON.stringify(agent.statusOf("web") ?? {})).not.toContain("no workload left");
  });
});

describe.each([
  ["a manual stack", "web", { "web/db.yaml": null }],
  ["the child of a manual parent", "prod", { "web/db.yaml": null }],
  ["a removed child of a manual parent", "prod", { "clusters/prod/web.yaml": null }],
])("a prune of %s that needs a confirmation", (_, manualStack, change) => {
  async function run() {
    const manual = { apply: { manual: true } };
    const agent = await runParent(
      {
        ...child("web", manualStack === "web" ? manual : {}),
        "web/db.yaml": JSON.stringify(database()),
      },
      manualStack === "prod" ? manual : {},
    );
    async function approve(): Promise<void> {
      const request = { stack: manualStack, verb: "sync" } as const;
      await actOnPage(agent, { ...request, plan: (await actOnPage(agent, request)).plan });
      await agent.clock.advance(60_000);
    }
    async function confirm(commit: string): Promise<void> {
      await agent.editState(
        "web/db.yaml" in change ? "web" : "prod",
        { confirmedPrune: commit },
        30_000,
      );
    }
    await approve();
    addFinalizer(agent);
    return { ...agent, approve, confirm, removal: await agent.push(change) };
  }

  test("is done after one approval and one confirmation", async () => {
    const agent = await run();
    await agent.approve();
    expect(agent.deletes()).not.toContain(DATABASE);
    await agent.confirm(agent.removal);
    expect(agent.deletes()).toContain(DATABASE);
  });

  test("is not done after a confirmation alone", async () => {
    const agent = await run();
    await agent.confirm(agent.removal);
    expect(agent.deletes()).not.toContain(DATABASE);
  });

  test("does not pass its approval on to a later commit", async () => {
    const agent = await run();
    await agent.approve();
    await agent.confirm(await agent.push({ "web/b.yaml": configMapText("later", "1") }));
    expect(agent.cluster.writes().join()).not.toContain("later");
  });
});
