import { expect, test } from "vitest";
import { CONTROL_KEYS } from "../../../../src/core/model/base/control-keys.ts";
import type { JsonObject } from "../../../../src/core/model/object/json.ts";
import { labelOf } from "../../../../src/core/model/object/live-object.ts";
import { live } from "../../../support/agent/child-removal.ts";
import { runParent, stackDocument } from "../../../support/agent/child-stacks.ts";
import { configMapText } from "../../../support/agent/fake-stack.ts";
import { configMapManifest } from "../../../support/manifests/kube-manifests.ts";

type Agent = Awaited<ReturnType<typeof runParent>>;

const SHARED = "ConfigMap/common/shared";

function shared(takeOverFrom?: string): string {
  const annotations = takeOverFrom === undefined ? {} : { [CONTROL_KEYS.takeOver]: takeOverFrom };
  return JSON.stringify(configMapManifest("shared", {}, { namespace: "common", annotations }));
}

function ownerOf(agent: Agent, id = SHARED): string | undefined {
  return labelOf(live(agent, id), CONTROL_KEYS.stack);
}

function declare(name: string, spec: JsonObject): Record<string, string> {
  return {
    [`clusters/prod/${name}.yaml`]: stackDocument(name, { source: { path: name }, ...spec }),
  };
}

const FOLDERS = {
  prod: "clusters/prod",
  web: "apps/web",
  blog: "apps/blog",
  team: "team",
  db: "team/db",
};
const FILES = {
  "clusters/prod/common.yaml": "{apiVersion: v1, kind: Namespace, metadata: {name: common}}",
  ...declare("team", { children: { folders: ["*"] } }),
  ...Object.fromEntries(
    Object.entries(FOLDERS).map(([name, path]) => [`${path}/own.yaml`, configMapText(name, "1")]),
  ),
};

async function runWithCopy(owner: keyof typeof FOLDERS, taker: keyof typeof FOLDERS) {
  const agent = await runParent({ ...FILES, [`${FOLDERS[owner]}/shared.yaml`]: shared() });
  await agent.push({ [`${FOLDERS[taker]}/shared.yaml`]: shared(owner) });
  return agent;
}

test.each([
  ["blog", "web"],
  ["blog", "prod"],
  ["blog", "db"],
  ["db", "team"],
] as const)("%s takes an object from %s only once that drops it", async (taker, owner) => {
  const agent = await runWithCopy(owner, taker);
  expect(ownerOf(agent)).toBe(owner);
  expect(agent.statusOf(taker)?.objects.flatMap(({ blockers }) => blockers)).toMatchObject([
    { reason: "OwnedByOther", want: `its removal from ${owner}` },
  ]);
  await agent.push({ [`${FOLDERS[owner]}/shared.yaml`]: null });
  expect(ownerOf(agent)).toBe(taker);
  expect(agent.deletes()).toEqual([]);
});

test.each([
  ["prod", "web"],
  ["team", "db"],
] as const)("%s takes an object from its child %s at once", async (taker, owner) => {
  expect(ownerOf(await runWithCopy(owner, taker))).toBe(taker);
});

test("a sibling with an invalid commit keeps its object", async () => {
  const agent = await runParent({ ...FILES, "apps/web/shared.yaml": shared() });
  await agent.push({ "apps/web/shared.yaml": "kind: [", "apps/blog/shared.yaml": shared("web") });
  expect(ownerOf(agent)).toBe("web");
});

test("a deleted object is recreated by its owner, not by the sibling that waits for it", async () => {
  const agent = await runWithCopy("web", "blog");
  await agent.editState("web", { suspendedSince: new Date(agent.clock.now()).toISOString() });
  agent.cluster.remove(SHARED);
  await agent.clock.advance(120_000);
  await agent.push({ "apps/blog/own.yaml": configMapText("blog", "2") });
  expect(agent.has(SHARED)).toBe(false);
  await agent.editState("web", { suspendedSince: "" });
  expect(ownerOf(agent)).toBe("web");
});

function role(annotations: JsonObject): string {
  const metadata = { name: "reader", annotations };
  const apiVersion = "rbac.authorization.k8s.io/v1";
  return JSON.stringify({ apiVersion, kind: "ClusterRole", metadata });
}

test("a tenant takes no cluster-scoped object from a sibling that it cannot see", async () => {
  const kinds = ["ClusterRole.rbac.authorization.k8s.io"];
  const agent = await runParent({
    ...declare("cart", { namespace: "cart", allow: { namespaces: ["cart"], kinds } }),
    ...declare("pay", { namespace: "pay", allow: { namespaces: ["pay"], kinds } }),
    "cart/README.md": "",
    "pay/role.yaml": role({}),
  });
  await agent.push({ "cart/role.yaml": role({ [CONTROL_KEYS.takeOver]: "pay" }) });
  expect(agent.statusOf("cart")?.objects[0]?.blockers[0]?.reason).toBe("OwnedByOther");
  expect(ownerOf(agent, `${kinds[0]}/reader`)).toBe("pay");
});

test("a child takes an object from a top-level stack only once that has left the configuration", async () => {
  const agent = await runParent({ ...FILES, "old/shared.yaml": shared() });
  await agent.install({ prod: agent.prod, old: { source: { ...agent.prod.source, path: "old" } } });
  await agent.push({ "apps/blog/shared.yaml": shared("old") });
  expect(ownerOf(agent)).toBe("old");
  await agent.install({ prod: agent.prod });
  expect(ownerOf(agent)).toBe("blog");
});
