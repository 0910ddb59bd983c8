import { expect, onTestFinished, test } from "vitest";
import { HealthMonitor } from "../../../../../src/agent/publish/promotion/health-monitor.ts";
import { stackStatus } from "../../../../support/documents/status-builder.ts";

const SOURCE = { url: "https://git.example/prod", branch: "main" };
const STACKS = [
  { name: "prod", source: SOURCE },
  { name: "web", source: SOURCE, parent: { name: "prod" } },
];

function healthyStack(name: string, parent?: string) {
  const status = stackStatus({ name, parent, revision: "c1", tip: "c1", rollout: "complete" });
  const source = { tip: "c1", desired: { revision: "c1" } };
  return { status, source, rollouts: { records: [] } };
}

/** Watches the parent `prod` and its child `web`, which are healthy at the commit `c1`. */
function setUp() {
  const [prod, web] = [healthyStack("prod"), healthyStack("web", "prod")];
  const elector = { isLeader: true, term: 1 };
  const registry = { get: (name: string) => ({ prod, web })[name], passListeners: new Set() };
  let nowMs = 0;
  const clock = { now: () => nowMs, after: () => () => undefined };
  const setup = { config: STACKS[0], ports: { clock } };
  const monitor = new HealthMonitor(
    { elector, registry, setup, rolledBack: new Set() },
    () => STACKS,
  );
  /** Takes a sample. @returns since when the commit counts as healthy. */
  function healthySince(atMs: number): number | undefined {
    nowMs = atMs;
    monitor.sample();
    return monitor.log.candidates[0]?.periods?.running?.fromMs;
  }
  return { elector, healthySince, monitor, registry, web };
}

test("a standby counts no time, and a new term begins it again", () => {
  const { elector, healthySince } = setUp();
  expect([healthySince(1), healthySince(2)]).toEqual([1, 1]);
  elector.term += 1;
  expect(healthySince(3)).toBe(3);
  elector.isLeader = false;
  expect(healthySince(4)).toBeUndefined();
});

test("more than 30 seconds without a sample begin the time again", () => {
  const { healthySince } = setUp();
  expect([0, 30_000, 60_001].map(healthySince)).toEqual([0, 0, 60_001]);
});

test.each([
  ["has not applied its tip", { tip: "c2" }, { tip: "c2" }],
  ["has not looked at its tip", { tip: "c2" }, {}],
  ["has not assessed its revision", { desired: { revision: "c2" } }, {}],
])("a commit is not healthy while a child %s", (_, source, status) => {
  const { healthySince, web } = setUp();
  Object.assign(web.source, source);
  web.status = { ...web.status, ...status };
  expect(healthySince(1)).toBeUndefined();
});

test("a child's failure between two samples begins the time again", () => {
  const { healthySince, monitor, registry, web } = setUp();
  const stop = new AbortController();
  onTestFinished(() => stop.abort());
  void monitor.run(stop.signal);
  healthySince(1);
  const { status } = web;
  web.status = { ...status, inSync: false, rollout: "incomplete" };
  for (const onPassEnded of registry.passListeners) onPassEnded("web");
  web.status = status;
  expect(healthySince(2)).toBe(2);
});
