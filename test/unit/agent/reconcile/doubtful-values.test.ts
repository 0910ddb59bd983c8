import { expect, test } from "vitest";
import { type JsonObject, textAt } from "../../../../src/core/model/object/json.ts";
import { live } from "../../../support/agent/child-removal.ts";
import { runParent } from "../../../support/agent/child-stacks.ts";
import { runFakeManager } from "../../../support/agent/fake-manager.ts";
import { configMapText } from "../../../support/agent/fake-stack.ts";
import { liveValue, requestRollback } from "../../../support/agent/pins.ts";
import { applyObject, editObject } from "../../../support/agent/server-side-apply.ts";
import { argoHook, hookJob } from "../../../support/manifests/hook-manifests.ts";
import { kustomization } from "../../../support/stack/flux-objects.ts";

const SETTINGS = { substitute: { vars: { TAG: "1.10", PEM: "a\nb" } } };
const SECRET = { apiVersion: "v1", kind: "Secret" };

function fileOf(object: JsonObject, annotations = {}) {
  const metadata = { name: "app", annotations };
  return { "clusters/prod/app.yaml": JSON.stringify({ ...object, metadata }) };
}

function secret(password: string, user = "shop") {
  return fileOf({ ...SECRET, stringData: { password, user } });
}

function configMap(x: string, annotations = {}) {
  return fileOf({ apiVersion: "v1", kind: "ConfigMap", data: { x } }, annotations);
}

/** @param livePassword What another tool has put into the Secret. */
async function run(files: Record<string, string>, livePassword?: string) {
  const manager = runFakeManager();
  if (livePassword !== undefined) {
    const metadata = { name: "app", namespace: "shop" };
    const body = { ...SECRET, metadata, data: { password: btoa(livePassword) } };
    const created = applyObject(undefined, { ...SECRET, metadata }, "kubectl");
    manager.cluster.put(editObject(created, "kubectl", { data: body.data }));
  }
  const agent = await runParent(files, SETTINGS, manager);
  return {
    ...agent,
    read: (key = "password") => atob(textAt(live(agent, "Secret/shop/app"), "data", key) ?? ""),
    refusal: () => agent.statusOf("prod")?.refusals[0]?.message,
  };
}

test("a changed password that would lose a dollar is refused, and the running one stays enforced", async () => {
  const agent = await run(secret("first"));
  await agent.push(secret("ex$$ample9"));
  expect(agent.read()).toBe("first");
  expect(agent.statusOf("prod")?.inSync).toBe(false);
  expect(agent.refusal()).toContain("stringData.password");
  expect(JSON.stringify(agent.statusOf("prod"))).not.toContain("ample9");
  const edit = { data: { password: btoa("edited") } };
  agent.cluster.put(editObject(live(agent, "Secret/shop/app"), "kubectl-edit", edit));
  await agent.clock.advance(10_000);
  expect(agent.read()).toBe("first");
  await agent.push(secret("ex$$$$ample9"));
  expect(agent.read()).toBe("ex$$ample9");
});

test("a value that is live already stays, through other changes and a rollback", async () => {
  const agent = await run(secret("ex$$ample9"), "ex$ample9");
  await agent.push(secret("ex$$ample9", "other"));
  expect(agent.read("user")).toBe("other");
  expect(agent.statusOf("prod")?.inSync).toBe(true);
  await agent.push(secret("second"));
  requestRollback(agent.cluster, "prod", agent.clock.now());
  await agent.clock.advance(10_000);
  expect(agent.read()).toBe("ex$ample9");
});

test("a take-over does not put a placeholder of argocd-vault-plugin in place of a password", async () => {
  const agent = await run(secret("<path:secret/data/db#password>"), "real");
  expect(agent.read()).toBe("real");
  expect(agent.refusal()).toContain("argocd-vault-plugin");
});

test.each([
  ["a script's own process id", configMap("kill $$")],
  ["a shell variable", configMap("#!/bin/sh\nserve ${PORT:-80}")],
  ["a value with line breaks", configMap("${PEM}")],
  ["a version as a number", fileOf({ apiVersion: "v1", kind: "Service", spec: { tag: "${TAG}" } })],
  ["a short placeholder", configMap("<password>", { "avp.kubernetes.io/path": "secret/data/db" })],
])("a new object with %s is refused", async (_, files) => {
  const agent = await run(files);
  expect([...agent.cluster.objects.keys()].filter((key) => key.endsWith("/shop/app"))).toEqual([]);
  expect(agent.statusOf("prod")?.refusals).toMatchObject([{ code: "refused-component" }]);
});

test.each<[string, string, Record<string, string>?]>([
  ["echo $${HOME} $$USER", "echo ${HOME} $USER"],
  ["${TAG}", "1.10"],
  ["kill $$", "kill $$", { "kustomize.toolkit.fluxcd.io/substitute": "disabled" }],
  ["<html>", "<html>"],
  ["<path:a#b>", "<path:a#b>", { "avp.kubernetes.io/ignore": "true" }],
])("%j is applied as %j", async (text, expected, annotations) => {
  const agent = await run(configMap(text, annotations));
  expect(liveValue(agent.cluster, "shop/app")).toBe(expected);
});

test("a Flux Kustomization gets the result that Flux gives", async () => {
  const postBuild = { substitute: { A: "a" } };
  const files = {
    "clusters/prod/web.yaml": JSON.stringify(kustomization("web", { postBuild })),
    "web/a.yaml": configMapText("a", "ex$$ample"),
  };
  const agent = await runParent(files, { children: { from: ["flux"] } });
  expect(liveValue(agent.cluster, "shop/a")).toBe("ex$ample");
});

test("a refused hook holds the objects that follow it", async () => {
  const agent = await run(configMap("1"));
  const containers = [{ name: "main", image: "tools:1", args: ["kill $$"] }];
  const hook = hookJob("migrate", argoHook("PreSync", "HookSucceeded"), { pod: { containers } });
  await agent.push({ ...configMap("2"), "clusters/prod/hook.yaml": JSON.stringify(hook) });
  expect(agent.has("Job.batch/shop/migrate")).toBe(false);
  expect(liveValue(agent.cluster, "shop/app")).toBe("1");
});
