import { expect, onTestFinished, test } from "vitest";
import { HealthMonitor } from "../../../../../src/agent/publish/promotion/health-monitor.ts";
import { FakeTerm } from "../../../../support/agent/leadership.ts";
import { objectStatus, stackStatus } from "../../../../support/documents/status-builder.ts";

const SOURCE = { url: "https://git.example/prod", branch: "main" };
const STACKS = [
  { name: "prod", source: SOURCE },
  { name: "web", source: SOURCE, parent: { name: "prod", sharesCommit: true } },
];

function healthyStack(name: string, fromMs: number, parent?: string) {
  const status = stackStatus({ name, parent, revision: "c1", tip: "c1", rollout: "complete" });
  const source = { tip: "c1", desired: { revision: "c1" } };
  const records = [
    { content: "c1", versions: [], healthy: { from: new Date(fromMs).toISOString() } },
  ];
  return { status, source, state: { current: {} }, rollouts: { records } };
}

/** Watches the parent `prod` and its child `web`, which are healthy at the commit `c1` since 1 and 5. */
function setUp({ isWebLocal = true, isRestored = true } = {}) {
  const [prod, web] = [healthyStack("prod", 1), healthyStack("web", 5, "prod")];
  const registry = {
    get: (name: string) => ({ prod, ...(isWebLocal && { web }) })[name],
    isInTransition: () => false,
    passListeners: new Set(),
    children: { hasRendered: () => true },
  };
  const otherStacks = {
    records: { read: async () => ({ status: web.status, rollouts: web.rollouts.records }) },
  };
  let nowMs = 0;
  const clock = { now: () => nowMs, after: () => () => undefined };
  const setup = {
    config: STACKS[0],
    ports: { clock },
    stacks: { current: new Map() },
    term: new FakeTerm(),
  };
  const queue = { requestPass: () => undefined };
  const monitor = new HealthMonitor({ otherStacks, queue, registry, setup }, () => [STACKS]);
  if (isRestored) monitor.restore({});
  /** Takes a sample. @returns since when the commit counts as healthy. */
  function healthySince(atMs: number): number | undefined {
    nowMs = atMs;
    return monitor.observe(STACKS)?.candidates[0]?.periods?.running?.fromMs;
  }
  return { healthySince, monitor, prod, web };
}

test("a new leader goes on with the stored candidates, and knows none before it has read them", () => {
  const former = setUp();
  expect(former.healthySince(10)).toBe(5);
  const { stored } = former.monitor.log;
  const { healthySince, monitor } = setUp({ isRestored: false });
  expect(healthySince(20)).toBeUndefined();
  monitor.restore(stored);
  expect([healthySince(30), monitor.log.stored]).toEqual([5, stored]);
});

test("the records of a stack in another process count", async () => {
  const { healthySince, monitor } = setUp({ isWebLocal: false });
  const stop = new AbortController();
  onTestFinished(() => stop.abort());
  void monitor.run(stop.signal);
  await expect.poll(() => healthySince(10), { interval: 1 }).toBe(5);
});

test("a stack whose state is unknown for 30 seconds has no healthy time", () => {
  const { healthySince, web } = setUp();
  healthySince(10);
  web.source.desired = { revision: "c2" };
  expect([30_010, 30_011].map(healthySince)).toEqual([5, undefined]);
});

test.each([
  ["has not applied its tip", { tip: "c2" }, { tip: "c2" }],
  ["has not looked at its tip", { tip: "c2" }, {}],
  ["has not assessed its revision", { desired: { revision: "c2" } }, {}],
])("a commit is not healthy while a child %s", (_, source, status) => {
  const { healthySince, web } = setUp();
  Object.assign(web.source, source);
  web.status = { ...web.status, ...status };
  expect(healthySince(10)).toBeUndefined();
});

test.each([
  ["scales up", "c1", 1, 5],
  ["rolls out another content", "c0", 1, undefined],
  ["scales up, and another child is not listed yet", "c1", 2, undefined],
])("the healthy time of a commit that arrives while a child %s", (_, content, total, expected) => {
  const { healthySince, prod, web } = setUp();
  const unfinished = { inSync: false, rollout: "incomplete" };
  const children = { total, inSync: 0, progressing: total, rejected: [] };
  Object.assign(prod, {
    ownStatus: prod.status,
    status: { ...prod.status, ...unfinished, children },
  });
  const objects = [objectStatus("Deployment.apps/web/web", { phase: "ApplyingChanges" })];
  web.status = { ...web.status, ...unfinished, objects };
  Object.assign(web.rollouts.records[0], { content });
  expect(healthySince(10)).toBe(expected);
});

test.each([
  [{ checks: [{ name: "errors", state: "unknown" }] }, undefined, undefined],
  [
    { checks: [{ name: "errors", state: "unknown", holds: true }] },
    { code: "CheckUnknown", name: "errors", stack: "web" },
    undefined,
  ],
  [
    { objects: [objectStatus("Deployment.apps/web/web", { phase: "Stalled" })] },
    undefined,
    { code: "StackIncomplete", stack: "web" },
  ],
])("a check that holds, or a stall, holds every commit (%#)", (changes, hold, failure) => {
  const { monitor, web } = setUp();
  web.status = { ...web.status, ...changes };
  expect(monitor.observe(STACKS)).toMatchObject({ hold, failure });
});
