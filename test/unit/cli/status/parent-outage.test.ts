import { expect, test } from "vitest";
import { chooseExitCode } from "../../../../src/cli/output/exit-code.ts";
import { renderStatusOrOverview } from "../../../../src/cli/status/overview.ts";
import { PLAIN } from "../../../../src/cli/terminal/palette.ts";
import {
  withLaggingChildren,
  withParentStatus,
} from "../../../../src/core/report/status/children.ts";
import type { StackStatus } from "../../../../src/core/state/status/status-document.ts";
import { objectStatus, stackStatus } from "../../../support/documents/status-builder.ts";

const WATCHED = { state: "watched", asOf: "", holder: "agent-0" } as const;
const UNWATCHED = { state: "unwatched", asOf: "2026-03-01T11:00:00Z", holder: "" } as const;
const NO_GIT = { id: "", code: "unreachable", message: "no route", service: "repository" } as const;

const children = {
  total: 12,
  inSync: 12,
  rolledOut: 12,
  progressing: 0,
  notInSync: [],
  rejected: [],
};
const healthyParent = stackStatus({ name: "staging", children, watch: WATCHED });
const parent: StackStatus = { ...healthyParent, inSync: false, refusals: [NO_GIT] };

function storedChild(name: string, watch: StackStatus["watch"]): StackStatus {
  const objects = [objectStatus("Deployment.apps/worker/worker")];
  return stackStatus({ name, parent: "staging", objects, watch });
}

function render(stacks: readonly StackStatus[], selected?: string): string {
  return renderStatusOrOverview({ stacks }, { nowMs: 0, palette: PLAIN }, selected);
}

function family(watch: StackStatus["watch"]): readonly StackStatus[] {
  const stored = Array.from({ length: 12 }, (_, index) => storedChild(`app-${index}`, watch));
  return withLaggingChildren([
    parent,
    ...stored.map((each) => withParentStatus(each, parent, true)),
  ]);
}

test("while Git is unreadable, only the parent is failing, and no child is in sync", () => {
  expect(render(family(WATCHED))).toMatch(
    /^13 stacks.*: 1 in need of a person, 12 affected by another stack\n/,
  );
  expect(render(family(WATCHED), "staging")).toContain("children: 0 of 12 in sync");
});

test("a failing parent is listed before its failing children", () => {
  expect(render(family(UNWATCHED))).toMatch(/\nin need of a person\n {2}staging +no route/);
});

test("a child that the agent could not start is not enforcing, and the advice is not to start an agent", () => {
  const child = withParentStatus(storedChild("worker", UNWATCHED), parent, true);
  expect(chooseExitCode({ stacks: [child] })).toBe(1);
  expect(render([child])).toMatch(/^worker: not syncing or reverting drift .*worker +Unknown/s);
  expect(render([child]) + render(family(UNWATCHED))).not.toContain("lockstep run");
});

test.each([
  ["its parent reads Git", healthyParent, true],
  ["it runs, and has its own repository", parent, false],
])("a child stays in sync if %s", (_, parentStatus, sharesCommit) => {
  const child = storedChild("worker", WATCHED);
  expect(withParentStatus(child, parentStatus, sharesCommit)).toBe(child);
});

test("a running environment is enforcing, although its set does not count it as a child", () => {
  const child = { ...storedChild("shop-1", WATCHED), environment: "team/shop#1" };
  const set = { ...parent, children: { ...parent.children, total: 0 } };
  expect(withParentStatus(child, set, false).notEnforcing).toBeUndefined();
  expect(withParentStatus(storedChild("worker", WATCHED), set, false).notEnforcing).toBeDefined();
});

test.each([
  ["its stalled object", "Stalled", /\n {2}worker +Deployment\/worker\/worker is stalled/],
  ["that report, if it has no other fault", "Ready", /\n {2}worker +the drift report is queued/],
] as const)("a child that cannot push its drift report is listed with %s", (_, phase, expected) => {
  const child: StackStatus = {
    ...storedChild("worker", WATCHED),
    inSync: false,
    objects: [objectStatus("Deployment.apps/worker/worker", { phase })],
    refusals: [
      { ...NO_GIT, code: "held-by-parent" },
      { ...NO_GIT, service: "reports", message: "the drift report is queued" },
    ],
  };
  expect(render([...family(WATCHED), child])).toMatch(expected);
});

test("a stored grandchild does not blame the repository of a parent that only waits", () => {
  const waiting = { ...parent, refusals: [{ ...NO_GIT, code: "held-by-parent" }] };
  expect(withParentStatus(storedChild("worker", WATCHED), waiting, true).refusals).toMatchObject([
    { message: "its parent, stack staging, waits for its own parent" },
  ]);
});
