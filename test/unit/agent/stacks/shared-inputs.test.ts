import { describe, expect, test } from "vitest";
import type { JsonObject } from "../../../../src/core/model/object/json.ts";
import { stackDocument } from "../../../support/agent/child-stacks.ts";
import { runFakeManager } from "../../../support/agent/fake-manager.ts";
import { configMapText } from "../../../support/agent/fake-stack.ts";
import { liveValue } from "../../../support/agent/pins.ts";
import { applyObject } from "../../../support/agent/server-side-apply.ts";
import { runTaggedShop, tagged } from "../../../support/agent/tagged-shop.ts";
import { yamlOf } from "../../../support/agent/tool-repository.ts";
import { kustomization } from "../../../support/stack/flux-objects.ts";

const [A, B] = ["sha-9f2c1de", "sha-04be7aa"];
const FROM = [{ kind: "ConfigMap", name: "vars", namespace: "shop" }];
const READS = { substitute: { from: FROM } };

function variables(data: JsonObject): JsonObject {
  const metadata = { name: "vars", namespace: "shop" };
  return applyObject(undefined, { apiVersion: "v1", kind: "ConfigMap", metadata, data }, "person");
}

function child(name: string, settings: JsonObject): string {
  return stackDocument(name, { source: { path: name }, namespace: "shop", ...settings });
}

const FLUX_READS = { postBuild: { substituteFrom: [{ kind: "ConfigMap", name: "vars" }] } };

function flux(name: string, spec: JsonObject = {}): JsonObject {
  const object = kustomization(name, { ...FLUX_READS, ...spec });
  return { ...object, metadata: { name, namespace: "shop" } };
}

const SIBLINGS = {
  "clusters/prod/api.yaml": child("api", { ...READS, dependsOn: ["db"] }),
  "clusters/prod/db.yaml": child("db", READS),
};

async function runWith(declarations: Record<string, string>) {
  const agent = await runTaggedShop({}, { children: { from: ["lockstep", "flux"] } });
  agent.cluster.put(variables({ DB: A, API: A }));
  await agent.release({
    ...declarations,
    "db/db.yaml": tagged("db", "${DB}"),
    "api/api.yaml": tagged("api", "${API}"),
  });
  return agent;
}

describe.each<[string, Record<string, string>]>([
  ["a sibling", SIBLINGS],
  [
    "the child of a sibling",
    {
      "clusters/prod/api.yaml": child("api", { ...READS, dependsOn: ["infra"] }),
      "clusters/prod/infra.yaml": child("infra", { children: { from: ["lockstep"] } }),
      "infra/db.yaml": child("db", READS),
    },
  ],
  [
    "a Flux Kustomization without wait",
    { "clusters/prod/all.yaml": yamlOf(flux("db"), flux("api", { dependsOn: [{ name: "db" }] })) },
  ],
])("if the dependency is %s", (_, declarations) => {
  test("a variable reaches it first", async () => {
    const agent = await runWith(declarations);
    agent.cluster.put(variables({ DB: B, API: B }));
    expect(await agent.play()).toBe("db, api");
  });

  test("a variable that only the dependent uses waits no longer than one check", async () => {
    const agent = await runWith(declarations);
    agent.cluster.put(variables({ DB: A, API: B }));
    expect(await agent.play(4_000)).toBe("api");
  });
});

test("the wait says that the dependency rolls out changed inputs, and not only its commit", async () => {
  const agent = await runWith(SIBLINGS);
  agent.cluster.put(variables({ DB: B, API: B }));
  await agent.clock.advance(5_000);
  expect(agent.statusOf("api")?.objects[0]?.blockers).toMatchObject([
    { have: expect.stringContaining("with its changed inputs yet") },
  ]);
});

test("the revert of a variable reaches the dependent first", async () => {
  const agent = await runWith(SIBLINGS);
  agent.cluster.put(variables({ DB: B, API: B }));
  await agent.play();
  agent.cluster.put(variables({ DB: A, API: A }));
  expect(await agent.play()).toBe("api, db");
});

describe("two top-level stacks", () => {
  const stacks = { api: { ...READS, dependsOn: ["db"] }, db: READS };

  async function run() {
    const agent = runFakeManager();
    agent.cluster.put(variables({ X: "1", NAME: "db" }));
    agent.repository("db").commit({ "a.yaml": configMapText('"${NAME}"', "${X}") });
    agent.repository("api").commit({ "a.yaml": configMapText("api", "${X}") });
    // Only the first watch of the variables, which is that of `api`, gets events.
    const watch = agent.cluster.watch.bind(agent.cluster);
    let count = 0;
    agent.cluster.watch = (selection, onChange) => {
      const isLagging = JSON.stringify(selection).includes("vars") && ++count > 1;
      const opened = watch(selection, isLagging ? () => undefined : onChange);
      const state = opened.state();
      if (isLagging) opened.state = () => state;
      return opened;
    };
    await agent.install(stacks);
    return agent;
  }

  test("keep their order while the dependency's watch lags", async () => {
    const { clock, cluster } = await run();
    cluster.put(variables({ X: "2", NAME: "db" }));
    await clock.advance(1_000);
    const writes = cluster.writes().filter((line) => line.includes("/shop/"));
    expect(writes).toEqual(["apply ConfigMap/shop/db", "apply ConfigMap/shop/api"]);
  });

  test("wait if the variables make the dependency invalid", async () => {
    const { clock, cluster, statusOf } = await run();
    cluster.put(variables({ X: "2", NAME: "" }));
    await clock.advance(10_000);
    expect(statusOf("api")?.objects[0]?.blockers[0]?.reason).toBe("Refused");
    expect(liveValue(cluster, "shop/api")).toBe("1");
  });

  test("keep their order if another process runs the dependency", async () => {
    const agent = await run();
    await agent.install(stacks, ["api"]);
    await runFakeManager(agent.world).install(stacks, ["db"]);
    agent.cluster.put({
      apiVersion: "coordination.k8s.io/v1",
      kind: "Lease",
      metadata: { name: "lockstep-db", namespace: "agents" },
      spec: {
        holderIdentity: "other",
        renewTime: new Date(agent.clock.now()).toISOString(),
        leaseDurationSeconds: 3600,
      },
    });
    agent.cluster.put(variables({ X: "2", NAME: "db" }));
    await agent.clock.advance(10_000);
    expect(agent.statusOf("api")?.objects[0]?.blockers[0]?.reason).toBe("RollingOut");
  });
});
