import { expect, test } from "vitest";
import { explainTriaged } from "../../../../../src/core/report/messages/triage.ts";
import { OTHER_TEAM } from "../../../../../src/core/state/status/other-team.ts";
import type { StackStatus } from "../../../../../src/core/state/status/status-document.ts";
import { triage } from "../../../../../src/core/state/verdict/triage.ts";
import { ROLLBACK, WINDOW } from "../../../../support/documents/incidents.ts";
import { nextStepText } from "../../../../support/documents/next-step.ts";
import {
  blockerStatus,
  objectStatus,
  stackStatus,
} from "../../../../support/documents/status-builder.ts";

type Fields = Partial<StackStatus>;
type Fault = NonNullable<StackStatus["faults"]>[number];

const AT = "2026-03-01T13:00:00Z";
const SUSPENDED = { suspended: { reason: "", since: "", until: "" } };
const PROBLEM = { where: "a.yaml", what: "", expected: "" };

function idOf(name: string): string {
  return `Deployment.apps/${name}/${name}`;
}

function stalled(name: string, fault?: Partial<Fault>): Fields {
  const id = idOf(name);
  const faults = fault && [{ id, blame: "other", evidence: "", ...fault } as const];
  return { objects: [objectStatus(id, { phase: "Stalled" })], faults };
}

/** Its crash loop has not ended, but its pods are ready. */
function upAgain(longestRunMs: number): Fields {
  const fields = { crashes: { longestRunMs }, outage: { down: { from: AT, to: AT } } };
  return { objects: [objectStatus(idOf("web"), { phase: "Stalled", ...fields })] };
}

function waiting(name: string, to: string, reason = "Stalled"): Fields {
  const blockers = [blockerStatus(to, { reason })];
  return { objects: [objectStatus(idOf(name), { phase: "DelayingChanges", blockers })] };
}

function pruning(fields: { confirm?: string }): Fields {
  const why = { code: "DependentStack", stack: "db" };
  return { orphans: [{ id: idOf("old"), action: "hold", reason: "", why, ...fields }] };
}

function parentOf(...names: readonly string[]): Fields {
  const notInSync = names.map((name) => ({ name, isProgressing: false }));
  const counts = { total: names.length, inSync: 0, rolledOut: 0, progressing: 0 };
  return { inSync: false, children: { ...counts, notInSync, rejected: [] } };
}

function run(stacks: Record<string, Fields>) {
  return triage(
    Object.entries(stacks).map(([name, each]) => ({ status: stackStatus({ name, ...each }) })),
  );
}

/** `db: needs-person`, or `web: db` for a victim. */
function summarize(stacks: Record<string, Fields>): readonly string[] {
  return run(stacks).map(({ cause, need, stack }) => `${stack.status.name}: ${cause ?? need}`);
}

test.each<readonly [string, Fields, string]>([
  ["waits for it", waiting("web", "Stack/db"), "db"],
  ["waits for its object", waiting("web", idOf("db")), "db"],
  ["failed after it", stalled("web", { object: idOf("db") }), "db"],
  ["follows its rollback", { rollback: { ...ROLLBACK, inheritedFrom: "db" } }, "db"],
  [
    "may have failed with it",
    stalled("web", { blame: "unknown", object: idOf("db") }),
    "needs-person",
  ],
  ["failed after something unmanaged", stalled("web", { object: idOf("x") }), "needs-person"],
  ["failed after something that has recovered", stalled("web", { recoveredAt: AT }), "automatic"],
  [
    "also is invalid",
    { ...stalled("web", { object: idOf("db") }), problems: [PROBLEM] },
    "needs-person",
  ],
  [
    "needs a version that its Git lacks",
    waiting("web", idOf("db"), "VersionUnsatisfiable"),
    "needs-person",
  ],
  ["waits for a hidden stack", waiting("web", OTHER_TEAM), "affected"],
  ["is about to go back", { ...stalled("web"), onFailure: { actsAt: AT } }, "automatic"],
  [
    "will only get a revert",
    { ...stalled("web"), onFailure: { actsAt: AT, noRollback: "x" } },
    "needs-person",
  ],
  ["prunes after it", pruning({}), "db"],
  ["needs its prune confirmed", pruning({ confirm: "1a2b3c4" }), "needs-person"],
  ["is rolled back", { rollback: ROLLBACK }, "needs-person"],
  ["waits for a window", { window: WINDOW }, "automatic"],
  ["waits for a window that never opens", { window: { ...WINDOW, opensAt: "" } }, "needs-person"],
  ["is suspended", SUSPENDED, "left-alone"],
])("beside a stalled stack, one that %s", (_, web, expected) => {
  expect(summarize({ db: stalled("db"), web })).toContain(`web: ${expected}`);
});

test("a chain leads through a parent to its start, and the cause with the most victims comes first", () => {
  expect(
    summarize({
      a: stalled("a"),
      db: stalled("db"),
      infra: parentOf("db"),
      api: waiting("api", "Stack/infra"),
      web: waiting("web", "Stack/api"),
      well: {},
    }),
  ).toEqual([
    "db: needs-person",
    "a: needs-person",
    "api: db",
    "web: db",
    "infra: affected",
    "well: in-sync",
  ]);
});

test("a rolled-back parent is the cause of the children that follow it, even while one fails", () => {
  const child = { rollback: { ...ROLLBACK, inheritedFrom: "prod" } };
  const prod = { ...parentOf("a", "b"), rollback: ROLLBACK };
  expect(summarize({ prod, a: child, b: child })).toEqual([
    "prod: needs-person",
    "a: prod",
    "b: prod",
  ]);
});

test("of two stacks that blame each other, one stays in sight", () => {
  const stacks = { a: stalled("a", { object: idOf("b") }), b: stalled("b", { object: idOf("a") }) };
  expect(summarize(stacks)).toEqual(["b: needs-person", "a: b"]);
});

test("a suspended stack needs a person if it holds another up, but not for its own children", () => {
  const child = { suspended: { ...SUSPENDED.suspended, inheritedFrom: "db" } };
  expect(summarize({ db: SUSPENDED, child })).toContain("db: left-alone");
  expect(summarize({ db: SUSPENDED, web: waiting("web", "Stack/db") })).toContain(
    "db: needs-person",
  );
});

test.each<readonly [Fields, string]>([
  [{ ...stalled("web"), onFailure: { actsAt: AT } }, "it rolls back at 2026-03-01 13:00 UTC"],
  [{ window: { ...WINDOW, opensAt: AT } }, "the change is deployed at 2026-03-01 13:00 UTC"],
  [{ suspended: { ...SUSPENDED.suspended, until: AT } }, "it resumes at 2026-03-01 13:00 UTC"],
  [stalled("web", { recoveredAt: AT }), "its pods try again within 5 minutes"],
  [upAgain(1_000), "its pods are ready again"],
  [{ unobserved: true, watch: { state: "watched" } }, "a new leader is about to check it"],
])("what is handled automatically says when (%#)", (web, expected) => {
  expect(nextStepText(stackStatus(web))).toContain(expected);
});

test.each<readonly [string, Fields]>([
  ["is up between late crashes", upAgain(45_000)],
  ["no agent watches", { unobserved: true, watch: { state: "unwatched" } }],
])("a stack that %s needs a person", (_, web) => {
  expect(summarize({ web })).toEqual(["web: needs-person"]);
});

test("a row that needs nobody does not ask for a person", () => {
  const [row] = run({ web: stalled("web", { recoveredAt: AT, needsPerson: true }) });
  expect(explainTriaged(row).join()).not.toContain("must look");
});

test("what fails during a rollback comes before its fix", () => {
  const status = stackStatus({ ...stalled("web"), rollback: ROLLBACK });
  expect(nextStepText(status)).toContain(`Events of ${idOf("web")}`);
});

test.each([
  [{ needsPerson: true }, "needs-person"],
  [{}, "automatic"],
] as const)("a rollout that waits with %j is listed as %s", (fields, need) => {
  const conditions = [{ type: "Waiting", since: AT, message: "", ...fields } as const];
  const objects = [objectStatus(idOf("web"), { phase: "ApplyingChanges", conditions })];
  expect(triage([{ status: stackStatus({ objects }) }])[0]?.need).toBe(need);
});
