import { expect, test } from "vitest";
import { ClusterError } from "../../../../src/core/model/base/errors.ts";
import { objectAt } from "../../../../src/core/model/object/json.ts";
import { idOf } from "../../../../src/core/model/object/live-object.ts";
import { parseRollouts } from "../../../../src/core/state/records/rollout-history.ts";
import { runFakeManager } from "../../../support/agent/fake-manager.ts";
import { stateText } from "../../../support/agent/pins.ts";
import { editObject, withStatus } from "../../../support/agent/server-side-apply.ts";
import { rollOut, workload } from "../../../support/agent/workload-parent.ts";
import { runFakeCommand } from "../../../support/cli/fake-command.ts";
import { keyFrom } from "../../../support/plan/snapshot-builder.ts";

const CLAIMS = '"volumeClaimTemplates": [{ "metadata": { "name": "data" } }], "replicas"';
const CHILDREN = { folders: ["/apps/*"] };

/** Runs `shop`, which has the workloads in `apps` itself or as children. `pg` has a claim. */
async function runShop(isParent: boolean) {
  const agent = runFakeManager();
  const fake = agent.world.ports;
  agent.world.repositories.set("stack", fake.source);
  const settings = { gates: { progressDeadline: "30s" }, ...(isParent && { children: CHILDREN }) };
  const config = Object.entries(settings).map(([key, value]) => `${key}: ${JSON.stringify(value)}`);
  const down = new Set<string>();
  function listWorkloads() {
    return [...fake.cluster.objects.values()].filter(({ kind }) => kind === "StatefulSet");
  }
  async function wait(forMs: number): Promise<void> {
    for (let elapsedMs = 0; elapsedMs < forMs; elapsedMs += 1_000) {
      for (const live of listWorkloads()) {
        if (!down.has(idOf(live).name)) rollOut(fake.cluster, live);
      }
      await agent.clock.advance(1_000);
    }
  }
  function commit(tags: Record<string, string>): void {
    const files = Object.entries(tags).map(([name, tag]) => [
      `apps/${name}/a.yaml`,
      workload(name, tag).replace('"replicas"', name === "pg" ? CLAIMS : "$&"),
    ]);
    fake.source.commit(Object.fromEntries(files));
  }
  async function run(line: string) {
    // The command looks for the agent's Lease in the cluster.
    const renewTime = new Date(agent.clock.now()).toISOString();
    fake.cluster.put({
      apiVersion: "coordination.k8s.io/v1",
      kind: "Lease",
      metadata: { name: "lockstep-shop", namespace: "agents" },
      spec: { holderIdentity: "agent", leaseDurationSeconds: 600, renewTime },
    });
    const result = runFakeCommand(fake, line, { config });
    await wait(90_000);
    return result;
  }
  return {
    fake,
    run,
    listImages: () =>
      JSON.stringify(listWorkloads().map(({ spec }) => spec))
        .match(/\w+:\d[\d.]+\d/g)
        ?.toSorted(),
    release: async (...commits: Record<string, string>[]): Promise<void> => {
      for (const [index, tags] of commits.entries()) {
        commit(tags);
        const source = { url: "https://git.example/team/stack" };
        if (index === 0) await agent.install({ shop: { source, ...settings } });
        await wait(70_000);
      }
    },
    /** Makes a workload's pod unready for good. */
    takeDown: async (name: string): Promise<void> => {
      down.add(name);
      const live = listWorkloads().find((each) => idOf(each).name === name) ?? {};
      const status = { ...objectAt(live, "status"), readyReplicas: 0, availableReplicas: 0 };
      fake.cluster.put(withStatus(live, status));
      await wait(60_000);
    },
  };
}

test.for([false, true])(
  "if every downgrade is refused, nothing went back (parent: %s)",
  async (isParent) => {
    const { fake, release, run } = await runShop(isParent);
    await release({ db: "1.0.0" }, { db: "2.0.0" });
    const apply = fake.cluster.apply.bind(fake.cluster);
    fake.cluster.apply = async (...args) => {
      if (JSON.stringify(args).includes('"image":"example/db:1.0.0"')) {
        throw new ClusterError("invalid", "no downgrades");
      }
      return apply(...args);
    };
    for (const line of ["rollback shop --dry-run", "rollback shop"]) {
      expect(await run(line)).toMatchObject({
        code: 1,
        stdout: expect.stringMatching(/shop: nothing goes back .*\/db; push a fix instead\n$/),
      });
    }
  },
);

test.for([false, true])(
  "a rollback is applied while a caller is still down (parent: %s)",
  async (isParent) => {
    const { release, run, takeDown } = await runShop(isParent);
    await release({ db: "1.0.0", web: "1.0.0" }, { db: "2.0.0", web: "1.0.0" });
    await takeDown("web");
    expect(await run("rollback shop")).toMatchObject({
      code: 0,
      stdout: expect.stringMatching(/is applied, and waits for \S+\/web to be ready/),
    });
  },
);

test("a parent's rollback is not complete while a child that must go back is suspended", async () => {
  const { fake, release, run } = await runShop(true);
  await release({ db: "1.0.0", web: "1.0.0" }, { db: "2.0.0", web: "2.0.0" });
  const state = fake.cluster.objects.get(keyFrom("ConfigMap/agents/lockstep-db")) ?? {};
  const data = { suspendedSince: "2026-01-01T00:00:00Z" };
  fake.cluster.put(editObject(state, "kubectl-edit", { data }));
  expect(await run("rollback shop")).toMatchObject({
    code: 1,
    stdout: expect.stringContaining("is not complete, because of the suspension of db;"),
  });
});

test("a rollback whose own workload does not come back has failed", async () => {
  const { release, run, takeDown } = await runShop(false);
  await release({ db: "1.0.0" }, { db: "2.0.0" });
  await takeDown("db");
  const { code, stdout } = await run("rollback shop");
  expect(code).toBe(1);
  expect(stdout).toMatch(/is applied, and waits for \S+\/db to be ready/);
});

test.for([false, true])(
  "a rollback keeps a workload with data, until a second one allows the downgrade (parent: %s)",
  async (isParent) => {
    const { fake, listImages, release, run } = await runShop(isParent);
    await release({ pg: "16.4.0", web: "1.0.0" }, { pg: "17.2.0", web: "2.0.0" });
    for (const line of ["rollback shop --dry-run", "rollback shop", "rollback shop"]) {
      expect(await run(line)).toMatchObject({
        code: 1,
        stdout: expect.stringMatching(/keeps \S+\/pg, because .* shop --allow-downgrade"\n$/),
      });
    }
    expect(listImages()).toEqual(["pg:17.2.0", "web:1.0.0"]);
    expect(await run("rollback shop --allow-downgrade --timeout 80s")).toMatchObject({ code: 0 });
    expect(listImages()).toEqual(["pg:16.4.0", "web:1.0.0"]);
    const [newest] = parseRollouts(stateText(fake.cluster, isParent ? "pg" : "shop", "rollouts"));
    expect(newest).toMatchObject({ outcome: "succeeded", versions: [{ after: "16.4.0" }] });
  },
);

test.for([false, true])(
  "--allow-downgrade takes all back at once (parent: %s)",
  async (isParent) => {
    const { listImages, release, run } = await runShop(isParent);
    await release({ pg: "16.4.0" }, { pg: "17.2.0" });
    for (const line of ["--allow-downgrade --dry-run", "--allow-downgrade"]) {
      expect(await run(`rollback shop ${line}`)).toMatchObject({
        code: 0,
        stdout: expect.stringMatching(/the rollback downgrades it from \S*17.2.0 to \S*16.4.0/),
      });
    }
    expect(listImages()).toEqual(["pg:16.4.0"]);
  },
);
