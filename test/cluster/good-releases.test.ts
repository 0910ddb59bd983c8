import { setTimeout as delay } from "node:timers/promises";
import { test } from "vitest";
import { textAt } from "../../src/core/model/object/json.ts";
import { IS_SOAK } from "../support/runner/soak.ts";
import { addressOf, isReady } from "./support/cluster.ts";
import { allOf, openReleases, type Releases, web } from "./support/releases.ts";

const APPS = ["cart", "search", "login", "stock"];
const FIRST = "1.0.0";
const VERSIONS = ["1.1.0", "1.2.0", "1.3.0", "1.4.0", "1.5.0"];

/** The soak is longer than the calm between two disturbances, so one that began again would never end. */
const TIMES = { stableFor: "10s", soak: "30s" };
const PAUSES_MS = { workload: 25_000, agent: 60_000, load: 540_000 };
const TIMEOUT_MS = 2_400_000;

test.runIf(IS_SOAK)(
  "20 good releases are all promoted among evictions, scale-ups and agent restarts, and none is rolled back",
  { timeout: TIMEOUT_MS },
  async (context) => {
    const { expect } = context;
    const releases = await openReleases("good", APPS, context);
    async function commit(app: string, version: string): Promise<string> {
      const client = web(`${app}-client`, { version }, app);
      const files = { "web.yaml": web(app, { version }), "client.yaml": client };
      return releases.repository.commit(files, app);
    }
    const commits = new Map<string, string[]>();
    for (const app of APPS) commits.set(app, [await commit(app, FIRST)]);
    const stacks = APPS.map((app) => releases.stack(app, TIMES));
    await releases.install({ stacks, set: ["replicas=2"] });
    await releases.startLoad("load");
    for (const [app, [first = ""]] of commits) await releases.promoted(app, first);

    const counts = { evictions: 0, "scale-ups": 0, "agent restarts": 0 };
    const done = new AbortController();
    const signal = AbortSignal.any([done.signal, context.signal]);
    async function repeat(pauseMs: number, act: (round: number) => Promise<void>): Promise<void> {
      for (let round = 0; await delay(pauseMs, true, { signal }).catch(() => false); round += 1) {
        await act(round);
      }
    }
    const disturbances = [
      ...APPS.map(async (app) =>
        repeat(PAUSES_MS.workload, async (round) => {
          if (round % 2 === 0) {
            await scale(releases, app, 2);
            counts["scale-ups"] += 1;
          } else {
            counts.evictions += await evictOldest(releases, releases.namespace, `app=${app}`);
            // A scale-down makes room for the next scale-up.
            await delay(PAUSES_MS.workload / 5);
            await scale(releases, app, 1);
          }
        }),
      ),
      repeat(PAUSES_MS.agent, async () => {
        counts["agent restarts"] += await evictOldest(releases, releases.agentNamespace, "");
      }),
      repeat(PAUSES_MS.load, async (round) => releases.startLoad(`load-${round}`)),
    ];
    const rollouts = [...commits].map(async ([app, made]) => {
      for (const version of VERSIONS) {
        made.push(await commit(app, version));
        expect(await releases.promoted(app, made.at(-1) ?? ""), app).toEqual(made);
      }
    });
    await allOf([...disturbances, allOf(rollouts).finally(() => done.abort())]);

    await context.annotate(JSON.stringify(counts));
    expect(Math.min(...Object.values(counts))).toBeGreaterThan(2);
    for (const app of APPS) {
      expect(await releases.versionsOf(app), app).toEqual([FIRST, ...VERSIONS]);
      expect(await releases.versionsOf(`${app}-client`), app).toEqual([FIRST, ...VERSIONS]);
      const records = await releases.rollouts(app);
      expect(new Set(records.map(({ outcome }) => outcome)), app).toEqual(new Set(["succeeded"]));
    }
  },
);

/** As an autoscaler would. */
async function scale({ cluster, namespace }: Releases, name: string, replicas: number) {
  const target = { apiVersion: "apps/v1", kind: "Deployment", namespace, name };
  await cluster.api.patch(target, { merge: { spec: { replicas } } }, { subresource: "scale" });
}

/** Evicts a ready pod, as a drain does. Returns the number of evicted pods. */
async function evictOldest({ cluster }: Releases, namespace: string, selector: string) {
  const pods = (await cluster.pods(namespace, selector)).filter(isReady);
  const ages = pods.map((pod) => ({ pod, at: textAt(pod, "metadata", "creationTimestamp") ?? "" }));
  const [oldest] = ages.toSorted((a, b) => a.at.localeCompare(b.at));
  if (oldest === undefined) return 0;
  const metadata = addressOf(oldest.pod);
  const { status } = await cluster.api.request({
    method: "POST",
    path: await cluster.api.pathOf({ apiVersion: "v1", kind: "Pod", ...metadata }, "eviction"),
    body: { apiVersion: "policy/v1", kind: "Eviction", metadata: { ...metadata } },
  });
  return status < 300 ? 1 : 0;
}
