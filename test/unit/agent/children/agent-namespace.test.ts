import { describe, expect, test } from "vitest";
import { CONTROL_KEYS } from "../../../../src/core/model/base/control-keys.ts";
import type { JsonObject } from "../../../../src/core/model/object/json.ts";
import { labelOf } from "../../../../src/core/model/object/live-object.ts";
import { application } from "../../../support/agent/argocd-parent.ts";
import { live } from "../../../support/agent/child-removal.ts";
import { runParent, stackDocument } from "../../../support/agent/child-stacks.ts";
import { configMapText } from "../../../support/agent/fake-stack.ts";
import { editObject } from "../../../support/agent/server-side-apply.ts";
import { fluxFiles } from "../../../support/agent/tool-repository.ts";
import { stopEarlierVersion } from "../../../support/agent/upgrades.ts";
import { helmHook, hookJob } from "../../../support/manifests/hook-manifests.ts";
import { configMapManifest } from "../../../support/manifests/kube-manifests.ts";

const EXTRA = "ConfigMap/agents/extra";
const EXTRA_TEXT = JSON.stringify(configMapManifest("extra", {}, { namespace: "agents" }));
const IN_FOLDER = { "apps/blog/extra.yaml": EXTRA_TEXT };
const CHILDREN = { folders: ["/apps/*"], from: ["lockstep"] };

function declared(spec: JsonObject): Record<string, string> {
  const document = stackDocument("blog", { source: { path: "blog" }, ...spec });
  return { "clusters/prod/blog.yaml": document, "blog/extra.yaml": EXTRA_TEXT };
}

function naming(...agentNamespace: readonly string[]): JsonObject {
  return { children: { ...CHILDREN, allow: { agentNamespace } } };
}

const GRANDCHILD = {
  "clusters/prod/team.yaml": stackDocument("team", {
    source: { path: "team" },
    children: { folders: ["*"] },
  }),
  "team/blog/extra.yaml": EXTRA_TEXT,
};

test.each([
  { title: "a folder's child", files: IN_FOLDER },
  {
    title: "a folder with the namespace's name",
    files: { "apps/agents/extra.yaml": configMapText("extra", "1") },
    child: "agents",
  },
  {
    title: "a child that allows itself the namespace",
    files: declared({ namespace: "agents", allow: { namespaces: ["agents"] } }),
  },
  {
    title: "a child that inherits the namespace",
    files: declared({}),
    settings: { namespace: "agents" },
  },
  { title: "the child of a listed child", files: GRANDCHILD, settings: naming("team") },
  {
    title: "a Kustomization",
    files: { ...fluxFiles(), "apps/extra.yaml": EXTRA_TEXT },
    settings: { children: { from: ["flux"] } },
    child: "apps",
  },
  {
    title: "an Application",
    files: { "clusters/prod/blog.yaml": application("blog"), "blog/extra.yaml": EXTRA_TEXT },
    settings: { children: { from: ["argocd"] } },
  },
  {
    title: "a child's hook",
    files: {
      "apps/blog/job.yaml": JSON.stringify({
        ...hookJob("extra", {}),
        metadata: { name: "extra", namespace: "agents", annotations: helmHook("pre-install") },
      }),
    },
    id: "Job.batch/agents/extra",
  },
  {
    title: "a child with the Namespace itself",
    files: { "apps/blog/n.yaml": "{apiVersion: v1, kind: Namespace, metadata: {name: agents}}" },
    id: "Namespace/agents",
  },
])("$title may not write in the agent's namespace", async (row) => {
  const { files, settings, child = "blog", id = EXTRA } = row;
  const agent = await runParent(files, settings);
  expect(agent.statusOf(child)?.problems).toContainEqual(
    expect.objectContaining({
      what: expect.stringMatching(`^${id} is not allowed: .*children.allow.agentNamespace`),
    }),
  );
  expect(agent.has(id)).toBe(false);
});

test.each([
  { title: "the top-level stack", files: { "clusters/prod/extra.yaml": EXTRA_TEXT } },
  { title: "a listed child", files: IN_FOLDER, settings: naming("blog") },
  { title: "a listed grandchild", files: GRANDCHILD, settings: naming("blog") },
  {
    title: "a child whose top-level stack lists the namespace",
    files: declared({}),
    settings: { namespace: "agents", allow: { namespaces: ["agents"] } },
  },
])("$title writes in the agent's namespace", async ({ files, settings }) => {
  const agent = await runParent(files, settings);
  expect(agent.has(EXTRA)).toBe(true);
});

async function runUpgraded() {
  const files = { ...IN_FOLDER, "apps/blog/own.yaml": configMapText("own", "1") };
  const agent = await runParent(files, naming("blog"));
  await stopEarlierVersion(agent);
  agent.cluster.requests.length = 0;
  agent.declare({ prod: { ...agent.prod, children: CHILDREN } });
  await agent.clock.advance(10_000);
  return agent;
}

describe("a child that had an object there before the upgrade", () => {
  test("deletes nothing, names the object, and still reverts its other objects", async () => {
    const agent = await runUpgraded();
    expect(agent.statusOf("blog")?.problems[0]?.what).toContain(EXTRA);
    const before = live(agent, "ConfigMap/blog/own");
    agent.cluster.put(editObject(before, "kubectl-edit", { data: { added: "1" } }));
    await agent.clock.advance(10_000);
    expect(live(agent, "ConfigMap/blog/own")["data"]).toEqual(before["data"]);
    expect(agent.deletes()).toEqual([]);
  });

  test("does not write it", async () => {
    const agent = await runUpgraded();
    agent.cluster.objects.delete(EXTRA);
    await agent.push({ "apps/blog/own.yaml": configMapText("own", "2") });
    expect(agent.cluster.writes().filter((line) => line.includes(EXTRA))).toEqual([]);
  });

  test("keeps it when it leaves Git, and is in sync again", async () => {
    const agent = await runUpgraded();
    await agent.push({ "apps/blog/extra.yaml": null });
    expect(agent.statusOf("blog")).toMatchObject({
      inSync: true,
      orphans: [{ id: EXTRA, action: "keep" }],
    });
  });

  test("hands it to the parent", async () => {
    const agent = await runUpgraded();
    await agent.push({ "apps/blog/extra.yaml": null, "clusters/prod/extra.yaml": EXTRA_TEXT });
    expect(labelOf(live(agent, EXTRA), CONTROL_KEYS.stack)).toBe("prod");
    expect(agent.deletes()).toEqual([]);
  });

  test("releases it when the child is removed", async () => {
    const agent = await runUpgraded();
    await agent.push({ "apps/blog/extra.yaml": null, "apps/blog/own.yaml": null });
    await agent.clock.advance(60_000);
    expect(agent.has("ConfigMap/agents/lockstep-blog")).toBe(false);
    expect(labelOf(live(agent, EXTRA), CONTROL_KEYS.stack)).toBeUndefined();
  });
});
