import { describe, expect, test } from "vitest";
import { ClusterError } from "../../../../src/core/model/base/errors.ts";
import type { JsonObject } from "../../../../src/core/model/object/json.ts";
import {
  CONFIRM_PRUNE_COMMIT_MESSAGE,
  child,
  PARENT,
} from "../../../support/agent/child-removal.ts";
import { runParent } from "../../../support/agent/child-stacks.ts";
import { configMapText } from "../../../support/agent/fake-stack.ts";

const ACCOUNT = { kind: "ServiceAccount", name: "deployer", namespace: "shop" };

function rights(scope: "" | "Cluster" = "", subject: JsonObject = ACCOUNT): string {
  const [apiVersion, metadata] = ["rbac.authorization.k8s.io/v1", { name: "deployer" }];
  const roleRef = { apiGroup: "rbac.authorization.k8s.io", kind: `${scope}Role`, ...metadata };
  return [
    { apiVersion: "v1", kind: "ServiceAccount", metadata },
    { apiVersion, kind: `${scope}Role`, metadata, rules: [] },
    { apiVersion, kind: `${scope}RoleBinding`, metadata, roleRef, subjects: [subject] },
  ]
    .map((each) => JSON.stringify(each))
    .join("\n---\n");
}

const TENANT = { serviceAccount: "shop/deployer" };
const WITHOUT_APP = { "clusters/prod/app.yaml": null };

async function run(files: Record<string, string>) {
  return runParent(
    { ...files, "clusters/prod/own.yaml": configMapText("own", "1") },
    {
      prune: { allowKinds: ["Namespace"] },
      children: { from: ["lockstep"], allow: { serviceAccounts: ["*/deployer"] } },
    },
  );
}

function deletedRights(agent: Awaited<ReturnType<typeof run>>): readonly string[] {
  return agent.deletes().filter((each) => each.endsWith("/deployer"));
}

describe("the account of a removed child", () => {
  const GROUP = { kind: "Group", name: "system:serviceaccounts:shop" };
  const USER = { kind: "User", name: "system:serviceaccount:shop:deployer" };

  test.each<[string, Record<string, string>, JsonObject?]>([
    ["its parent has it", { "clusters/prod/rights.yaml": rights() }],
    ["its role is a ClusterRole", { "clusters/prod/rights.yaml": rights("Cluster") }],
    ["its group is bound", { "clusters/prod/rights.yaml": rights("", GROUP) }],
    ["it is bound as a user", { "clusters/prod/rights.yaml": rights("", USER) }],
    ["a sibling that is removed too has it", { ...child("team"), "team/rights.yaml": rights() }],
  ])("goes last with its rights if %s", async (_, files) => {
    const agent = await run({ ...files, ...child("app", TENANT) });
    agent.cluster.onRequest = (line) => {
      if (line === "delete ConfigMap/shop/app") throw new ClusterError("invalid", "not yet");
    };
    await agent.push({
      ...WITHOUT_APP,
      ...Object.fromEntries(Object.keys(files).map((each) => [each, null])),
    });
    await agent.restart();
    expect(deletedRights(agent)).toEqual([]);
    agent.cluster.onRequest = () => undefined;
    await agent.clock.advance(120_000);
    expect(deletedRights(agent)).toHaveLength(3);
    expect(agent.statusOf("prod")).toMatchObject({ inSync: true, children: { total: 0 } });
  });

  test("goes last if the child has another parent than the stack that has it", async () => {
    const agent = await run({
      ...child("team"),
      "team/rights.yaml": rights(),
      ...child("group", PARENT),
      ...child("app", TENANT, "group"),
    });
    await agent.push({ "group/app.yaml": null, "team/rights.yaml": null });
    expect(agent.deletes().slice(0, 2)).toEqual([
      "ConfigMap/shop/app",
      "ConfigMap/agents/lockstep-app",
    ]);
    expect(deletedRights(agent)).toHaveLength(3);
  });

  test("keeps its Namespace until the child's state is gone", async () => {
    const agent = await run({
      "clusters/prod/namespace.yaml":
        "{ apiVersion: v1, kind: Namespace, metadata: { name: team } }",
      ...child("app", { serviceAccount: "team/deployer" }),
    });
    await agent.push(
      { ...WITHOUT_APP, "clusters/prod/namespace.yaml": null },
      CONFIRM_PRUNE_COMMIT_MESSAGE,
    );
    expect(agent.deletes()).toEqual([
      "ConfigMap/shop/app",
      "ConfigMap/agents/lockstep-app",
      "Namespace/team",
    ]);
  });

  test("goes last if the child depends on the sibling that has it", async () => {
    const agent = await run({
      ...child("team"),
      "team/rights.yaml": rights(),
      ...child("app", { ...TENANT, dependsOn: ["team"] }),
    });
    await agent.push({ ...WITHOUT_APP, "team/rights.yaml": null });
    expect(agent.deletes().slice(-3)).toEqual(deletedRights(agent));
    expect(agent.statusOf("prod")).toMatchObject({ inSync: true, children: { total: 1 } });
  });

  test.each<[string, Record<string, string>]>([
    ["the child itself", { "app/rights.yaml": rights() }],
    [
      "a removed sibling that depends on the child",
      { ...child("team", { dependsOn: ["app"] }), "team/rights.yaml": rights() },
    ],
  ])("stays with its rights if they belong to %s, and the removal ends", async (_, files) => {
    const agent = await run({ ...files, ...child("app", TENANT) });
    await agent.push({ ...WITHOUT_APP, "clusters/prod/team.yaml": null });
    expect(deletedRights(agent)).toEqual([]);
    expect(agent.has("ConfigMap/shop/app")).toBe(false);
    expect(agent.statusOf("prod")).toMatchObject({ inSync: true, children: { total: 0 } });
  });
});

test("the rights of a child that stays declared are revoked at once", async () => {
  const agent = await run({ "clusters/prod/rights.yaml": rights(), ...child("app", TENANT) });
  await agent.push({ "clusters/prod/rights.yaml": null });
  expect(deletedRights(agent)).toHaveLength(3);
});
