// What one child costs. A count may grow only for a reason that is worth it for thousands of children.

import { expect, test, vi } from "vitest";
import type { Renderer } from "../../../../src/ports/renderer.ts";
import { CHART_RENDERER } from "../../../support/agent/chart-renderer.ts";
import { runParent } from "../../../support/agent/child-stacks.ts";
import { runFakeManager } from "../../../support/agent/fake-manager.ts";
import { configMapText } from "../../../support/agent/fake-stack.ts";
import { FLUX_PARENT, FLUX_SOURCES, helmRelease } from "../../../support/agent/flux-inputs.ts";
import { PLAIN_RENDERERS } from "../../../support/agent/plain-renderers.ts";

const RELEASE = "shop-db-helm";

function releaseAt(x: string): Record<string, string> {
  return { "clusters/prod/db.yaml": helmRelease("db", { values: { x } }) };
}

/** A parent without children. Its charts have a Secret with a password, which they look up. */
async function runCounting() {
  const work: string[] = [];
  const renderer: Renderer = {
    ...CHART_RENDERER,
    async prepare(file, context) {
      const job = await CHART_RENDERER.prepare(file, context);
      return {
        ...job,
        chartKey: job.key,
        readChart: async () => ({ chart: {}, config: context.helm.values }),
        async run(release) {
          work.push("render");
          const secret = { apiVersion: "v1", kind: "Secret", namespace: "shop", name: "db" };
          await release?.lookups?.read(secret);
          const [map] = await job.run();
          const text = `{ apiVersion: v1, kind: Secret, metadata: { name: db }, data: { a: czNjcmV0 } }`;
          return [map, { ...map, path: `${map.path}.secret`, text, secrets: ["s3cret"] }].map(
            (each) => ({ ...each, isInRelease: true }),
          );
        },
      };
    },
  };
  const manager = runFakeManager();
  manager.hooks.renderers = [renderer, ...PLAIN_RENDERERS];
  const settings = { ...FLUX_PARENT, children: { from: ["flux"], folders: ["/apps/*"] } };
  const agent = await runParent(FLUX_SOURCES, settings, manager);
  const { cluster, passes } = agent;
  // Like the real port, it lists only for a selection that is not watched already.
  const open = new Map<object, string>();
  const watch = cluster.watch.bind(cluster);
  vi.spyOn(cluster, "watch").mockImplementation((selection, onChange) => {
    const key = JSON.stringify(selection);
    if (![...open.values()].includes(key)) work.push("new watch");
    const opened = watch(selection, onChange);
    const stop = opened.stop.bind(opened);
    open.set(opened, key);
    opened.stop = () => {
      open.delete(opened);
      stop();
    };
    return opened;
  });
  /** The renders, new watches, passes and requests that `act` causes, apart from the parent's own. */
  async function count(act: () => Promise<unknown>): Promise<Record<string, number>> {
    for (const list of [work, passes, cluster.requests]) list.length = 0;
    await act();
    const lines = [
      ...work,
      ...passes.filter((name) => name !== "prod").map(() => "pass"),
      ...cluster.requests
        .filter((line) => !/lockstep-(?:prod|digest-keys)/.test(line))
        .map((line) => line.replace(/\/.*/, "")),
    ];
    return Object.fromEntries(
      [...Map.groupBy(lines, (each) => each)].map(([line, { length }]) => [line, length]),
    );
  }
  async function rest(): Promise<void> {
    for (const poll of agent.schedules) poll();
    await agent.clock.advance(120_000);
  }
  return { ...agent, count, open, rest };
}

test.each([
  {
    name: "a plain child",
    filesAt: (x: string) => ({ "apps/web/a.yaml": configMapText("a", x) }),
    firstSync: {
      pass: 3,
      "new watch": 4,
      "find kinds": 1,
      "read ConfigMap": 2,
      "read Lease.coordination.k8s.io": 1,
      "read Namespace": 1,
      "read Secret": 3,
      "dry-run Namespace": 1,
      "apply Namespace": 1,
      "apply ConfigMap": 3,
      "create Secret": 1,
    },
    commit: {
      pass: 3,
      "read Namespace": 1,
      "dry-run ConfigMap": 1,
      "apply ConfigMap": 3,
      "patch Secret": 1,
    },
  },
  {
    name: "a HelmRelease",
    filesAt: releaseAt,
    firstSync: {
      render: 1,
      pass: 4,
      "new watch": 4,
      "find kinds": 1,
      "read ConfigMap": 2,
      "read Lease.coordination.k8s.io": 1,
      "read Secret": 5,
      "list Secret": 3,
      "dry-run ConfigMap": 1,
      "dry-run Secret": 1,
      "apply ConfigMap": 4,
      "apply Secret": 1,
      "create Secret": 3,
    },
    commit: {
      render: 1,
      pass: 3,
      "new watch": 1,
      "read ConfigMap": 1,
      "read Lease.coordination.k8s.io": 1,
      "read Secret": 5,
      "list Secret": 1,
      "dry-run ConfigMap": 2,
      "apply ConfigMap": 3,
      "apply Secret": 1,
      "create Secret": 1,
      "patch Secret": 2,
    },
  },
])("$name does no more than this, and nothing at rest", async ({ filesAt, firstSync, commit }) => {
  const agent = await runCounting();
  expect.soft(await agent.count(async () => agent.push(filesAt("a")))).toEqual(firstSync);
  expect.soft(await agent.count(agent.rest)).toEqual({});
  const watchCount = agent.open.size;
  expect.soft(await agent.count(async () => agent.push(filesAt("b")))).toEqual(commit);
  expect(agent.open.size).toBe(watchCount);
  expect(await agent.count(agent.rest)).toEqual({});
  expect(agent.statusOf("prod")?.inSync).toBe(true);
});

test("a restarted release lists again if its watches have not shown its last write", async () => {
  const agent = await runCounting();
  await agent.push(releaseAt("a"));
  agent.cluster.isWatchBehind = true;
  await agent.push(releaseAt("b"));
  const watchCount = agent.stackOf(RELEASE).cache.watches.all.length;
  const counts = await agent.count(async () => agent.push(releaseAt("a")));
  expect(counts["new watch"]).toBeGreaterThan(watchCount);
});

test("the watches of a restarted release close if its next run opens none", async () => {
  const agent = await runCounting();
  await agent.push(releaseAt("a"));
  agent.cluster.onRequest = async (line) => {
    if (line.includes(RELEASE)) await new Promise<void>((end) => agent.clock.after(60_000, end));
  };
  function memberWatches(): readonly string[] {
    return [...agent.open.values()].filter((each) => each.includes("part-of"));
  }
  const before = memberWatches();
  await agent.push(releaseAt("b"));
  expect(memberWatches()).toEqual(before);
  await agent.clock.advance(30_000);
  expect(memberWatches().length).toBeLessThan(before.length);
  agent.cluster.onRequest = () => undefined;
  await agent.clock.advance(60_000);
});
