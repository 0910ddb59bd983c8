import { expect, test } from "vitest";
import { readAwaitedStatuses } from "../../../../src/agent/operations/status.ts";
import { renderStatusOrOverview } from "../../../../src/cli/status/overview.ts";
import { PLAIN } from "../../../../src/cli/terminal/palette.ts";
import { describeState } from "../../../../src/core/report/messages/stack-state.ts";
import { OTHER_TEAM } from "../../../../src/core/state/status/other-team.ts";
import type {
  ObjectStatus,
  StackStatus,
} from "../../../../src/core/state/status/status-document.ts";
import { Concealment, StackOwners } from "../../../../src/web/access/concealment.ts";
import type { PageNode } from "../../../../src/web/html/node.ts";
import { stackAppearance } from "../../../../src/web/views/badge.ts";
import { child } from "../../../support/agent/child-removal.ts";
import { configMapText } from "../../../support/agent/fake-stack.ts";
import { runParentWithStatefulSets, workload } from "../../../support/agent/workload-parent.ts";
import { ROLLBACK, WINDOW } from "../../../support/documents/incidents.ts";
import {
  ago,
  blockerStatus,
  driftStatus,
  NOW_MS,
  objectStatus,
  stackStatus,
} from "../../../support/documents/status-builder.ts";
import { pageOf, pageStack } from "../../../support/web/page-builder.ts";
import { linkTargets, pageLines, renderPage, withClass } from "../../../support/web/page-text.ts";

const VIEW = { nowMs: NOW_MS, palette: PLAIN };
const WEB = "Deployment.apps/shop/web";
const CAUSE = { pod: "web-1", container: "app", reason: "CrashLoopBackOff", message: "" };
const CRASH = web({ phase: "Stalled", cause: CAUSE });
const ROLLING = web({ phase: "ApplyingChanges" });
const FIRST_EXITS = web({ phase: "Stalled", cause: { ...CAUSE, exits: 2 } });
const SUSPENSION = { reason: "", since: "", until: "" };
const FIGHT = {
  drift: [driftStatus(WEB, { action: "open" })],
  fights: [{ id: WEB, managers: ["rival"], path: "", contested: true, state: "contested" }],
};
const APPROVAL = {
  ...web({ phase: "Pending", action: "apply" }),
  suspended: { ...SUSPENSION, manual: true },
  approval: { changes: 1, stack: "shop", content: "" },
};
/** With these, `status` prints a list. */
const OTHERS = Array.from({ length: 8 }, (_, index) => stackStatus({ name: `app-${index}` }));

function web(fields: Partial<ObjectStatus>): Partial<StackStatus> {
  return { objects: [objectStatus(WEB, fields)] };
}

function held(reason: string, fields: object = {}): Partial<StackStatus> {
  const blockers = [blockerStatus("Stack/db", { reason, origin: "config:dependsOn", ...fields })];
  return web({ phase: "DelayingChanges", blockers });
}

/** The page and the terminal write a time in their own ways. */
function findStep(lines: readonly string[]): string {
  const step = lines.map((line) => /^\s*next(?::| step) (.*)/i.exec(line)?.[1]).find(Boolean);
  return step?.replace(/ (?:at \d{4}-|in \d).*/, "") ?? "";
}

function stepOnPage(stacks: readonly StackStatus[], name: string): PageNode | undefined {
  const page = renderPage(pageOf(...stacks.map((each) => pageStack(each))), {
    kind: "stack",
    name,
  });
  return withClass(page, "incidents").at(-1);
}

test.each<readonly [string, Partial<StackStatus>, RegExp]>([
  ["is in sync", { inSync: true }, /^$/],
  ["is in sync after a fight", { ...FIGHT, drift: [], inSync: true }, /^$/],
  ["rolls out", ROLLING, /^$/],
  ["has begun to crash", FIRST_EXITS, /^Nothing to do yet: its pods have exited/],
  ["crashes", CRASH, /^Read the pod's log .* lockstep rollback shop$/],
  [
    "will roll back",
    { ...CRASH, onFailure: { actsAt: ago(-120) } },
    /^Nothing to do yet.*rolls back$/,
  ],
  ["crashes while it is suspended", { ...CRASH, suspended: SUSPENSION }, /resume the stack/],
  ["is in a fight", { ...web({}), ...FIGHT }, /^Stop the other client/],
  ["rolls out because of a fight", { ...ROLLING, ...FIGHT }, /^Stop the other client/],
  [
    "is held during a fight",
    { ...held("Stalled"), ...FIGHT },
    /^This stack continues once stack db/,
  ],
  ["is rolled back", { rollback: ROLLBACK }, /^Push a fix/],
  [
    "is removed, but still in a dependsOn",
    {
      orphans: [
        {
          id: "ConfigMap/shop/a",
          action: "keep",
          reason: "",
          why: { code: "DependentStack", stack: "web" },
        },
      ],
    },
    /^Remove shop from dependsOn of stack web/,
  ],
  ["waits for approval", APPROVAL, /^To approve the changes/],
  ["crashes, and waits for approval", { ...APPROVAL, ...CRASH }, /rollback shop\. To approve/],
  ["waits for a window", { window: WINDOW }, /^Nothing to do yet: the change is deployed$/],
  ["is suspended", { suspended: SUSPENSION }, /lockstep resume shop$/],
  [
    "has an invalid commit",
    { tip: "c1", problems: [{ where: "a.yaml", what: "", expected: "" }] },
    /^Correct the errors/,
  ],
  [
    "needs a confirmation",
    { orphans: [{ id: WEB, action: "hold", reason: "", confirm: "c0" }] },
    /revert the commit.*confirm the prune/,
  ],
  [
    "has an error, which gives its own remedy",
    { refusals: [{ id: "", code: "unreachable", message: "no" }] },
    /^$/,
  ],
])("the lists, the page and `status` give one step for a stack that %s", (_, fields, expected) => {
  const status = stackStatus({ inSync: false, ...fields });
  const printed = findStep(renderStatusOrOverview({ stacks: [status] }, VIEW).split("\n"));
  expect(printed).toMatch(expected);
  expect({
    printedList: findStep(
      renderStatusOrOverview({ stacks: [status, ...OTHERS] }, VIEW).split("\n"),
    ),
    list: findStep(pageLines(renderPage(pageOf(pageStack(status))))),
    page: findStep(
      pageLines(renderPage(pageOf(pageStack(status)), { kind: "stack", name: "shop" })),
    ),
  }).toEqual({ printedList: printed, list: printed, page: printed });
});

test.each<readonly [string, Partial<StackStatus>]>([
  ["Stalled", CRASH],
  ["Rolling out", ROLLING],
  ["Held", held("Stalled")],
  ["Rolling back", { ...held("Stalled"), rollback: ROLLBACK }],
  ["Needs action", held("WouldLoseData", { confirm: "c0" })],
  [
    "Deadlocked",
    web({ phase: "DelayingChanges", conditions: [{ type: "Deadlock", since: "", message: "" }] }),
  ],
  ["Not syncing", { notEnforcing: { lastSeenAt: "" } }],
  ["Unobserved", { unobserved: true }],
  ["Waits for approval", APPROVAL],
])("the badge and the sentence both say %s", (name, fields) => {
  const status = stackStatus({ inSync: false, ...fields });
  expect(stackAppearance(pageStack(status)).label).toBe(name);
  expect(describeState(status).text).toContain(name.toLowerCase());
});

/** `web` waits for `api`, which waits for `db`, which fails. */
async function breakChain() {
  const agent = await runParentWithStatefulSets(
    {
      ...child("db"),
      "db/db.yaml": workload("db", "1.0.0"),
      ...child("api", { dependsOn: ["db"] }),
      ...child("web", { dependsOn: ["api"] }),
    },
    { onFailure: {} },
  );
  await agent.deploy({
    "db/db.yaml": workload("db", "1.0.9"),
    "api/a.yaml": configMapText("api", "2"),
    "web/a.yaml": configMapText("web", "2"),
  });
  await agent.wait(40_000);
  return {
    setup: agent.stackOf("web").setup,
    stacks: ["db", "api", "web"].map((name) => agent.stackOf(name).status),
  };
}

test("both followers of a failing stack point to it", async () => {
  const { setup, stacks } = await breakChain();
  expect(stackAppearance(pageStack(stacks[1])).label).toBe("Held");
  expect(stacks[2].objects.flatMap(({ blockers }) => blockers)[0]?.have).toMatch(/^it is held at/);
  const step = "See stack db, which is the cause.";
  for (const status of stacks.slice(1)) {
    const page = stepOnPage(stacks, status.name);
    expect(page && findStep(pageLines(page))).toBe(step);
    expect(page && linkTargets(page)).toEqual(["/stacks/db"]);
    const awaited = await readAwaitedStatuses(setup, [status], () => true);
    const text = renderStatusOrOverview({ stacks: [status] }, VIEW, status.name, awaited);
    expect(findStep(text.split("\n"))).toBe(step);
  }
  const list = renderPage(pageOf(...stacks.map((each) => pageStack(each))), {
    kind: "group",
    group: "affected",
  });
  expect(withClass(list, "row-next").flatMap(linkTargets)).toEqual(["/stacks/db", "/stacks/db"]);
});

test("a chain ends at the last stack that the visitor may see", async () => {
  const { setup, stacks } = await breakChain();
  const owners = new StackOwners();
  owners.update(stacks.map((each) => pageStack(each)));
  const visible = new Set(["api", "web"]);
  const concealment = new Concealment(owners, visible);
  const shown = stacks.slice(1).map((each) => concealment.stack(pageStack(each), []).status);
  const [second, third] = [...visible].map((name) => stepOnPage(shown, name));
  expect(second && findStep(pageLines(second))).toContain(`The cause is in ${OTHER_TEAM}`);
  expect(second && linkTargets(second)).toEqual([]);
  expect(third && linkTargets(third)).toEqual(["/stacks/api"]);
  const awaited = await readAwaitedStatuses(setup, stacks.slice(2), (name) => visible.has(name));
  expect(awaited.map(({ name }) => name)).toEqual(["api"]);
});
