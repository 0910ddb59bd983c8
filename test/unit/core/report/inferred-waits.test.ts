import { expect, test } from "vitest";
import { renderPlanMarkdown } from "../../../../src/cli/commands/plan.ts";
import { renderPlan } from "../../../../src/cli/status/plan.ts";
import { PLAIN } from "../../../../src/cli/terminal/palette.ts";
import { explainHeld } from "../../../../src/core/report/messages/blockers.ts";
import { adviseOnHolds } from "../../../../src/core/report/steps/holds.ts";
import { OTHER_TEAM } from "../../../../src/core/state/status/other-team.ts";
import type { BlockerStatus } from "../../../../src/core/state/status/status-document.ts";
import {
  blockerStatus,
  objectStatus,
  stackStatus,
} from "../../../support/documents/status-builder.ts";

const API = "Deployment.apps/shop/api";
const WEB = "Deployment.apps/shop/web";
const ORIGIN = "address:api:80 in API_ADDR";
const SOURCE = "inferred from api:80 in API_ADDR";

function wait(fields: Partial<BlockerStatus> = {}): BlockerStatus {
  return blockerStatus(API, { origin: ORIGIN, reason: "RollingOut", have: "", ...fields });
}

test.each([
  [{}, `lockstep.dev/after: ${API}@none drops it`],
  [{ to: WEB, reason: "DependentFirst" }, "lockstep.dev/after: <callee>@none on the caller"],
  [{ to: OTHER_TEAM }, "lockstep.dev/after: <callee>@none on the caller"],
])("an inferred wait with %j names its address, and how to drop it", (fields, advice) => {
  expect(explainHeld(wait(fields), String)).toContain(`The order is ${SOURCE}; ${advice}`);
});

test("a declared wait has no such advice", () => {
  const blocker = wait({ origin: "annotation:lockstep.dev/after" });
  expect(explainHeld(blocker, String)).toBe(`waits for ${API}, which is rolling out`);
});

test.each([
  [
    "Stalled",
    [expect.any(String), { code: `lockstep.dev/after: ${API}@none` }, expect.any(String)],
  ],
  ["RollingOut", undefined],
])("the advice for a caller whose callee is %s", (reason, advice) => {
  const web = objectStatus(WEB, { phase: "DelayingChanges", blockers: [wait({ reason })] });
  expect(adviseOnHolds(stackStatus({ objects: [web] }))?.parts).toEqual(advice);
});

const TOGETHER = { calls: [{ to: API, origin: ORIGIN, together: true }] } as const;

test.each([
  ["a wait", { action: "hold", blockers: [wait()] }, "apply", "after"],
  ["a cycle", { action: "apply", ...TOGETHER }, "apply", "goes together with"],
] as const)("a plan shows the address of %s", (_, web, action, words) => {
  const objects = [objectStatus(API, { action }), objectStatus(WEB, web)];
  const document = { stacks: [stackStatus({ objects })] };
  const call = `Deployment/shop/api (${SOURCE})`;
  expect(renderPlan(document, { nowMs: 0, palette: PLAIN })).toContain(`${words} ${call}`);
  expect(renderPlanMarkdown(document)).toContain(`\`${call}\``);
});

test("a plan says nothing of a cycle whose other member stays as it is", () => {
  const objects = [objectStatus(API), objectStatus(WEB, { action: "apply", ...TOGETHER })];
  expect(renderPlanMarkdown({ stacks: [stackStatus({ objects })] })).not.toContain(SOURCE);
});
