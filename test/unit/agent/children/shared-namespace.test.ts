import { describe, expect, test } from "vitest";
import { CONTROL_KEYS } from "../../../../src/core/model/base/control-keys.ts";
import type { JsonObject } from "../../../../src/core/model/object/json.ts";
import { labelOf, uidOf } from "../../../../src/core/model/object/live-object.ts";
import { CONFIRM_PRUNE_COMMIT_MESSAGE, child, live } from "../../../support/agent/child-removal.ts";
import { runParent } from "../../../support/agent/child-stacks.ts";
import { configMapText } from "../../../support/agent/fake-stack.ts";

type Agent = Awaited<ReturnType<typeof runParent>>;

const PRUNES_NAMESPACES = { prune: { allowKinds: ["Namespace"] } };

/** The files of a child with a ConfigMap in the Namespace `team`, and a manifest of that Namespace. */
function sharer(name: string, metadata: JsonObject = {}, spec: JsonObject = {}) {
  const namespace = {
    apiVersion: "v1",
    kind: "Namespace",
    metadata: { name: "team", ...metadata },
  };
  return {
    ...child(name, { namespace: "team", ...spec }),
    [`${name}/namespace.yaml`]: JSON.stringify(namespace),
  };
}

/** Runs the child `a`, and then adds the child `b`. */
async function runBoth(first: JsonObject = {}, second: JsonObject = {}): Promise<Agent> {
  const agent = await runParent(sharer("a", first), PRUNES_NAMESPACES);
  await agent.push(sharer("b", second));
  return agent;
}

function ownerOf(agent: Agent): string | undefined {
  return labelOf(live(agent, "Namespace/team"), CONTROL_KEYS.stack);
}

function namespaceWrites({ cluster }: Agent): readonly string[] {
  return cluster.writes().filter((line) => line.endsWith(" Namespace/team"));
}

describe("two stacks with the same Namespace", () => {
  test("both install and upgrade, and the first owns it", async () => {
    const agent = await runBoth();
    await agent.push({ "b/a.yaml": configMapText("b", "2") });
    expect(live(agent, "ConfigMap/team/b")["data"]).toEqual({ x: "2" });
    expect(agent.statusOf("b")).toMatchObject({ inSync: true, lints: [] });
    expect(ownerOf(agent)).toBe("a");
  });

  test("do not overwrite each other if both create it at once", async () => {
    const agent = await runParent({});
    const owners = new Set<string | undefined>();
    agent.cluster.onRequest = async (line) => {
      if (agent.has("Namespace/team")) owners.add(ownerOf(agent));
      if (line !== "apply Namespace/team") return;
      await new Promise<void>((done) => agent.clock.after(500, done));
    };
    await agent.push({ ...sharer("a"), ...sharer("b") });
    expect(agent.statusOf("prod")?.inSync).toBe(true);
    expect([...owners]).toEqual(["a"]);
  });

  test.each<[string, JsonObject, JsonObject]>([
    ["another value", { labels: { level: "restricted" } }, { labels: { level: "privileged" } }],
    ["a missing label", { labels: { level: "restricted" } }, {}],
  ])("warn about a copy with %s, and do not apply it", async (_, first, second) => {
    const agent = await runBoth(first, second);
    expect(labelOf(live(agent, "Namespace/team"), "level")).toBe("restricted");
    expect(agent.statusOf("b")).toMatchObject({
      inSync: true,
      lints: [{ what: expect.stringContaining("stack a manages it, and this copy differs") }],
    });
  });

  test.each([
    ["drops it", "a/namespace.yaml"],
    ["is removed", "clusters/prod/a.yaml"],
  ])("pass it on when its owner %s", async (_, path) => {
    const agent = await runBoth();
    const uid = uidOf(live(agent, "Namespace/team"));
    await agent.push({ [path]: null });
    expect([ownerOf(agent), uidOf(live(agent, "Namespace/team"))]).toEqual(["b", uid]);
    expect(agent.has("ConfigMap/team/b")).toBe(true);
    expect(agent.statusOf("prod")?.inSync).toBe(true);
  });

  test.each<[string, JsonObject, boolean]>([
    ["a/namespace.yaml", { "lockstep.dev/prune": "disabled" }, true],
    ["clusters/prod/a.yaml", { "argocd.argoproj.io/sync-options": "Prune=false" }, true],
    ["clusters/prod/a.yaml", {}, false],
  ])(
    "keep the first owner's protection after %s is deleted: %j",
    async (path, annotations, isKept) => {
      const agent = await runBoth({ annotations });
      await agent.push({ [path]: null });
      await agent.restart();
      await agent.push(
        { "clusters/prod/a.yaml": null, "clusters/prod/b.yaml": null },
        CONFIRM_PRUNE_COMMIT_MESSAGE,
      );
      expect(agent.has("ConfigMap/team/b")).toBe(false);
      expect(agent.has("Namespace/team")).toBe(isKept);
    },
  );
});

test("a tenant may not declare a Namespace outside its own, although another stack manages it", async () => {
  const agent = await runParent(sharer("a"));
  agent.cluster.requests.length = 0;
  await agent.push(sharer("b", {}, { namespace: "shop", allow: { namespaces: ["shop"] } }));
  await agent.push({ "a/namespace.yaml": null });
  expect(agent.statusOf("b")?.problems[0]?.what).toContain("Namespace/team is not allowed");
  expect(namespaceWrites(agent)).toEqual([]);
});
