import { expect, test } from "vitest";
import { statusOnStandby } from "../../../../../src/core/report/status/standby.ts";
import { objectStatus, stackStatus } from "../../../../support/documents/status-builder.ts";

const READY = objectStatus("ConfigMap/shop/a");
const STALLED = objectStatus("Deployment.apps/shop/b", { phase: "Stalled" });
const OUTAGE = { code: "unreachable", message: "Git is down" };
const IN_SYNC = stackStatus({ objects: [READY], inSync: true, rollout: "complete" });

test("a large stack gets back the ready objects and warnings that were not stored", () => {
  const lints = [{ where: "a.yaml", what: "odd" }];
  const own = stackStatus({ objects: [READY, { ...STALLED, phase: "Pending" }], lints });
  const stored = stackStatus({ objects: [STALLED], inSync: false });
  expect(statusOnStandby(own, stored, true)).toMatchObject({ objects: [READY, STALLED], lints });
});

test.each([
  ["agrees", {}, true, true],
  ["sees an object fail", { inSync: false, objects: [STALLED] }, true, false],
  ["has not rendered a newer commit yet", { inSync: false, tip: "b".repeat(40) }, true, false],
  ["cannot fetch", { inSync: false, refusals: [OUTAGE] }, false, false],
  ["cannot see all objects", { inSync: false, rollout: undefined }, true, false],
])("the leader's 'in sync' on a standby that %s", (...[, own, hasGit, inSync]) => {
  expect(statusOnStandby({ ...IN_SYNC, ...own }, IN_SYNC, hasGit).inSync).toBe(inSync);
});

test("without Git, a standby shows the stored status only if that knows of the outage", () => {
  const own = stackStatus({ objects: [READY], inSync: false, refusals: [OUTAGE] });
  const stored = stackStatus({ objects: [READY, STALLED], inSync: false });
  expect(statusOnStandby(own, stored, false)).toBe(own);
  const aware = { ...stored, refusals: [OUTAGE] };
  expect(statusOnStandby(own, aware, false).objects).toContain(STALLED);
});
