import { expect, test } from "vitest";
import { StackSet } from "../../../../src/core/config/stack-set.ts";
import { findWait, listEdges } from "../../../../src/core/waits/edges.ts";
import { recordOfStatus } from "../../../../src/core/waits/record.ts";

function stack(name: string, tool: string, dependsOn: string[] = [], more = {}) {
  const parent = { name: "prod", lineage: ["prod"], ...(tool && { tool: { name: tool } }) };
  return { name, dependsOn, parent, ...more };
}

function recordOf(config) {
  return recordOfStatus(config, "unknown");
}

// `app` depends on `db`, and `db` on `infra`. The columns give the tool that declares each.
test.each([
  ["", "", "", {}, "dependsOn dependsOn"],
  ["argocd", "argocd", "argocd", {}, "wave wave"],
  ["argocd", "argocd", "", {}, "wave dependsOn"],
  ["flux", "flux", "flux", {}, "readiness readiness"],
  ["flux", "flux", "flux", { children: { waitForRollouts: true } }, "dependsOn dependsOn"],
  ["flux", "", "flux", {}, "dependsOn dependsOn"],
])("stacks of %j, %j and %j with %j have the edges %s", (...row) => {
  const [appTool, dbTool, infraTool, settings, kinds] = row;
  const app = stack("app", appTool, ["db"], settings);
  const stacks = new StackSet([app, stack("db", dbTool, ["infra"]), stack("infra", infraTool)]);
  expect(listEdges(app, stacks).map(({ kind }) => kind)).toEqual(kinds.split(" "));
});

test.each([
  ["dependsOn", 1e9, "NotObserved"],
  ["wave", 1e9, "NotObserved"],
  ["readiness", 1e9, "NotObserved"],
  ["gate", 1e9, "NotObserved"],
  ["call", 59_999, "NotObserved"],
  ["call", 60_000, undefined],
  ["rollback", 14_999, "DependentFirst"],
  ["rollback", 15_000, undefined],
  ["revert", 14_999, "NotObserved"],
  ["revert", 15_000, undefined],
])("a %s edge to an unknown stack gives after %i ms: %s", (kind, waitedMs, reason) => {
  const [app, db] = [stack("app", ""), stack("db", "")];
  const view = {
    own: recordOfStatus(app, "here"),
    stacks: new StackSet([app, db]),
    progressDeadlineMs: 600_000,
    recordOf,
    readRollout: recordOf,
    readObjects: recordOf,
  };
  expect(findWait({ kind, to: db, waitedMs }, view)?.reason).toBe(reason);
});

test.each([
  ["is not installed yet", false, "Refused"],
  ["is being removed", true, undefined],
])("a broken earlier wave and a stack that %s", (_, isRemoved, reason) => {
  const [app, db] = [stack("app", "argocd"), stack("db", "argocd")];
  const own = recordOfStatus({ ...app, parent: { ...app.parent, isRemoved } }, "here");
  const record = recordOfStatus(db, "here");
  const broken = { ...record, status: { ...record.status, problems: [{ where: "", what: "" }] } };
  const view = { own, stacks: new StackSet([app, db]), recordOf, readRollout: () => broken };
  expect(findWait({ kind: "wave", to: db }, view)?.reason).toBe(reason);
});
