import { expect, test } from "vitest";
import { renderStatusOrOverview } from "../../../../src/cli/status/overview.ts";
import { renderStatus } from "../../../../src/cli/status/report.ts";
import { PLAIN } from "../../../../src/cli/terminal/palette.ts";
import type { StackStatus } from "../../../../src/core/state/status/status-document.ts";
import {
  ago,
  blockerStatus,
  NOW_MS,
  objectStatus,
  stackStatus,
} from "../../../support/documents/status-builder.ts";
import { clusterPage } from "../../../support/web/cluster-page.ts";

const VIEW = { nowMs: NOW_MS, palette: PLAIN };

/** Sample stacks of 20 objects each. Most are in sync; of the first nine, payments-api fails. */
function statuses(count: number): readonly StackStatus[] {
  return clusterPage(count).stacks.map(({ status }) => status);
}

function lines(stacks: readonly StackStatus[]): readonly string[] {
  return renderStatusOrOverview({ stacks }, VIEW).trimEnd().split("\n");
}

test("eight stacks are shown in full, and nine as an overview", () => {
  const few = { stacks: statuses(8) };
  expect(renderStatusOrOverview(few, VIEW)).toBe(renderStatus(few, VIEW));
  expect(lines(statuses(9))[0]).toBe("9 stacks, 180 objects: 1 in need of a person, 8 in sync");
});

test("the overview shows totals, and the reason and next step of each stack that is not in sync", () => {
  expect(lines(statuses(200))).toEqual([
    "200 stacks, 4000 objects: 3 in need of a person, 1 handled automatically, 1 left alone on purpose, 195 in sync",
    "",
    "in need of a person",
    "  mail-worker   Deployment.apps/mail-worker/server: exceeded quota: compute (quota). Raise the quota or reduce usage. Lockstep will retry",
    '  payments-api  Deployment/payments-api/server: pod server-7d4b9-x2x8q cannot pull image (ImagePullBackOff): Back-off pulling image "registry.example/payments:1.5.0": not found',
    expect.stringMatching(/^ {16}next: .* lockstep rollback payments-api$/),
    "  search-web    apps/search-web/server.yaml:9:3: kind is missing; expected a kind such as Deployment",
    "                next: Correct the errors in Git, and push again.",
    "",
    "handled automatically",
    "  orders-web  Deployment/orders-web/server is rolling out",
    "",
    "left alone on purpose",
    "  billing-worker  suspended until resumed (year-end freeze). No changes are applied",
    expect.stringMatching(/^ +next: .* lockstep resume billing-worker$/),
    "",
    "For the details of a stack, run lockstep status <stack>",
  ]);
});

test.each([
  ["unwatched", "No agent holds the Lease of 9 stacks (cart-api, "],
  ["unknown", "Cannot read the Lease of 9 stacks (cart-api, "],
] as const)(
  "the totals carry a warning if no agent is known to hold the Lease (%s)",
  (state, text) => {
    const watch = { state, asOf: ago(7200), holder: "" };
    const output = lines(statuses(9).map((each) => ({ ...each, watch })));
    expect(output[1]).toContain(text);
    expect(output[4]).toMatch(/payments-api .*, as of 2h ago$/);
  },
);

test("a long list is cut off with a count", () => {
  const output = lines(statuses(60).map((each) => ({ ...each, notEnforcing: { lastSeenAt: "" } })));
  expect(output.filter((line) => line.includes("not syncing"))).toHaveLength(50);
  expect(output).toContain("  and 10 more (use --output json to see all)");
});

test("a stack that is named is shown in full, above the overview of the others", () => {
  const stacks = statuses(9);
  const text = renderStatusOrOverview({ stacks }, VIEW, stacks[0].name);
  expect(text).toContain(`${renderStatus({ stacks: stacks.slice(0, 1) }, VIEW)}\n8 stacks, `);
});

test("the overview mentions stacks that are only observed, even if they are in sync", () => {
  const otherAgent = { state: "running", message: "Flux still reconciles it" } as const;
  const stacks = statuses(9).map((each) => ({ ...each, ...(each.inSync && { otherAgent }) }));
  expect(lines(stacks)[1]).toBe("  only observed: 8 stacks; for example, Flux still reconciles it");
});

test("stacks in observe mode are named, although they count as in sync", () => {
  const objects = [objectStatus("ConfigMap/shop/a", { mode: "observe", modeFrom: "stack" })];
  const others = Array.from({ length: 8 }, (_, index) => stackStatus({ name: `app-${index}` }));
  const stacks = [stackStatus({ objects }), ...others];
  expect(renderStatusOrOverview({ stacks }, VIEW)).toContain(
    "mode observe: No changes are applied to 1 stack (shop)",
  );
});

test.each([1, 9])("a cause comes first with its victims, among %i other stacks", (count) => {
  const blockers = [blockerStatus("Stack/db", { reason: "Stalled" })];
  const held = objectStatus("Deployment.apps/web/web", { phase: "DelayingChanges", blockers });
  const stalled = objectStatus("Deployment.apps/db/db", { phase: "Stalled" });
  const output = lines([
    ...statuses(count),
    stackStatus({ name: "web", objects: [held] }),
    stackStatus({ name: "db", objects: [stalled] }),
  ]);
  expect(output.join("\n")).toMatch(
    /^in need of a person\n {2}db .*\n +next: .*\n +affects 1 other stack: web$/m,
  );
});
