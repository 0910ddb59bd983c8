import { expect, test } from "vitest";
import type { PageStack } from "../../../../src/core/report/page-document.ts";
import type {
  ObjectStatus,
  StackStatus,
} from "../../../../src/core/state/status/status-document.ts";
import { triage } from "../../../../src/core/state/verdict/triage.ts";
import { stackAppearance } from "../../../../src/web/views/badge.ts";
import { renderStackRows } from "../../../../src/web/views/stack-list.ts";
import { ROLLBACK, WINDOW } from "../../../support/documents/incidents.ts";
import {
  blockerStatus,
  objectStatus,
  stackStatus,
} from "../../../support/documents/status-builder.ts";
import { rolledBackPage } from "../../../support/web/incident-pages.ts";
import { pageStack } from "../../../support/web/page-builder.ts";
import { pageLines, withClass } from "../../../support/web/page-text.ts";

const WEB = "Deployment.apps/shop/web";

function cell(stack: PageStack, column: string): string {
  return withClass(renderStackRows(triage([stack])), `row-${column}`)
    .flatMap(pageLines)
    .join();
}

function web(overrides: Partial<ObjectStatus>): Partial<StackStatus> {
  return { objects: [objectStatus(WEB, overrides)] };
}

const SUSPENSION = { reason: "", since: "", until: "" };
const STALLED_TARGET = blockerStatus("Stack/db", { gate: "rolled-out", reason: "Stalled" });

test.each<readonly [string, Partial<StackStatus>, Partial<PageStack>?]>([
  ["In sync good", {}],
  ["Loading moving", {}, { lastPassAt: "" }],
  ["Off held", {}, { mode: "off" }],
  ["Suspended held", { suspended: SUSPENSION }],
  ["Stalled bad", web({ phase: "Stalled" })],
  ["Rolling out moving", web({ phase: "ApplyingChanges" })],
  ["Rolling back moving", { ...web({ phase: "ApplyingChanges" }), rollback: ROLLBACK }],
  ["Rolled back held", { rollback: ROLLBACK }],
  ["Held held", web({ phase: "DelayingChanges", blockers: [STALLED_TARGET] })],
  ["Held held", web({ phase: "Pending", blockers: [{ ...STALLED_TARGET, reason: "RollingOut" }] })],
  ["Waits for window held", { window: WINDOW }],
  ["Failing bad", { ...web({ phase: "ApplyingChanges" }), cycles: [[WEB]] }],
])("the badge and tone %s", (expected, status, overrides = {}) => {
  const { label, tone } = stackAppearance(pageStack(stackStatus(status), overrides));
  expect(`${label} ${tone}`).toBe(expected);
});

test.each<readonly [string, readonly (readonly [string | null, ...string[]])[]]>([
  ["", [[null]]],
  [
    "1.0",
    [
      ["1.0", "1.0"],
      ["1.0", "1.0"],
    ],
  ],
  ["1.0 → 2.0", [["2.0", "1.0", "2.0"]]],
  [
    "1.0 → 2.0 web0,9 web3,and 2 more versions",
    [
      ["2.0", "1.0"],
      ["7", "7"],
      ["8", "8"],
      ["9", "9"],
    ],
  ],
  ["sha256:abababababab…", [[null, `sha256:${"ab".repeat(32)}`]]],
])("the version column says %j", (text, versions) => {
  const objects = versions.map(([declared, ...running], tier) =>
    objectStatus(`${WEB}${tier}`, { tier, version: { declared, running } }),
  );
  expect(cell(pageStack(stackStatus({ objects })), "version")).toBe(text);
});

test("the pods column is empty while the count may be outdated", () => {
  const pods = { ready: 1, total: 2 };
  expect(cell(pageStack(stackStatus({ pods })), "pods")).toBe("1/2");
  const unknown = stackStatus({ pods, notEnforcing: { lastSeenAt: "" } });
  expect(cell(pageStack(unknown), "pods")).toBe("");
});

test("the last rollout has its age, commit and subject", () => {
  expect(cell(rolledBackPage().stacks[0], "rollout")).toBe(
    "10m ago 1a2b3c4 Upgrade the shop to 1.4.0 (#411)",
  );
});
