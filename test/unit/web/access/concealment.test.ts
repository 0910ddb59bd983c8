import { expect, test } from "vitest";
import { explainHeld } from "../../../../src/core/report/messages/blockers.ts";
import { childStateOf, summarizeChildren } from "../../../../src/core/report/status/children.ts";
import { assess } from "../../../../src/core/report/verdict/assessment.ts";
import { Concealment, StackOwners } from "../../../../src/web/access/concealment.ts";
import {
  blockerStatus,
  objectStatus,
  stackStatus,
} from "../../../support/documents/status-builder.ts";
import { rolloutRecords } from "../../../support/rollout/records.ts";
import { pageEdge, pageStack } from "../../../support/web/page-builder.ts";

const [WEB, LEDGER] = ["Deployment.apps/cart/web", "StatefulSet.apps/payroll/ledger"];
const payroll = pageStack(
  stackStatus({
    name: "payroll",
    parent: "platform",
    inSync: false,
    objects: [objectStatus(LEDGER)],
  }),
);
const cart = pageStack(
  stackStatus({ name: "cart", parent: "platform", objects: [objectStatus(WEB)] }),
);

function concealing(...visible: readonly string[]): Concealment {
  const owners = new StackOwners();
  owners.update([cart, payroll, pageStack(stackStatus({ name: "platform", objects: [] }))]);
  return new Concealment(owners, new Set(visible));
}

test.each([
  ["it is moving to stack payroll", "it is moving to stack (hidden)"],
  ["stacks cart and payroll both define it", "stacks cart and (hidden) both define it"],
  ["stack cart: stack payroll: ledger is down", "stack cart: stack (hidden)"],
  ["stack platform above it is suspended (audit)", "stack (hidden) above it is suspended (audit)"],
  ["run: lockstep resume platform", "run: lockstep resume (hidden)"],
  [`${WEB} waits for StatefulSet/payroll/ledger.`, `${WEB} waits for (hidden).`],
  ["the stack is suspended; see Service/other/x", "the stack is suspended; see Service/other/x"],
])("%s", (text, expected) => {
  expect(concealing("cart").text(text)).toBe(expected);
});

test("a wait for another team's object or stack stays, without what it found", () => {
  const gate = {
    gate: "rolled-out",
    origin: "",
    reason: "Stalled",
    want: "",
    have: "7.7.7",
    since: "",
  };
  const blockers = [LEDGER, "Stack/payroll", "Service/other/x"].map((to) => ({ ...gate, to }));
  const { status, edges } = concealing("cart").stack(
    {
      ...cart,
      status: { ...cart.status, objects: [objectStatus(WEB, { blockers })] },
      edges: [pageEdge(WEB, LEDGER, "rolled-out", "")],
    },
    [],
  );
  expect([status.parent, edges]).toEqual([undefined, []]);
  expect(status.objects[0].blockers.map(({ to, have }) => `${to} ${have}`)).toEqual([
    "(hidden) (hidden)",
    "Stack/(hidden) (hidden)",
    "Service/other/x 7.7.7",
  ]);
});

const ADVICE =
  "it is making no progress; this stack continues once that one has rolled out; ask its team";

test.each([
  ["its own dependsOn", ["payroll"], [], `waits for Stack/payroll: ${ADVICE}`],
  ["an inherited dependsOn", ["payroll"], ["payroll"], `waits for Stack/(hidden): ${ADVICE}`],
  ["a dependency's dependsOn", ["other"], [], `waits for Stack/(hidden): ${ADVICE}`],
])("a wait for a hidden stack from %s", (_, dependsOn, inherited, text) => {
  const wait = { origin: "config:dependsOn", reason: "Stalled", have: `see ${LEDGER}` };
  const objects = [objectStatus(WEB, { blockers: [blockerStatus("Stack/payroll", wait)] })];
  const held = { ...cart, dependsOn, status: { ...cart.status, objects } };
  const owners = new StackOwners();
  owners.update([
    held,
    payroll,
    pageStack(stackStatus({ name: "platform" }), { dependsOn: inherited }),
  ]);
  const { status } = new Concealment(owners, new Set(["cart"])).stack(held, []);
  expect(explainHeld(status.objects[0].blockers[0], (id) => id)).toBe(text);
});

test.each([
  ["own", WEB, LEDGER, LEDGER],
  ["other team's", LEDGER, WEB, "(hidden)"],
])("a wait for a hidden object from the %s annotation", (_, from, to, name) => {
  const objects = [objectStatus(WEB, { blockers: [blockerStatus(LEDGER)] })];
  const edges = [pageEdge(from, to, "lockstep", "annotation:lockstep.dev/after")];
  const { status } = concealing("cart").stack(
    { ...cart, edges, status: { ...cart.status, objects } },
    [],
  );
  expect(status.objects[0].blockers).toMatchObject([{ to: name, have: "(hidden)" }]);
});

test("a parent counts and remembers only visible children, and is still not in sync", () => {
  const children = summarizeChildren(
    [cart, payroll].map(({ status }) => childStateOf(status.name, status)),
    [],
  );
  const versions = [WEB, LEDGER].map((id) => ({ id, before: "1", after: "2" }));
  const rollouts = JSON.stringify({ ...rolloutRecords(1)[0], versions, held: ["Stack/payroll"] });
  const status = stackStatus({ name: "platform", objects: [], inSync: false, children });
  const parent = concealing("cart", "platform").stack(pageStack(status, { rollouts }), [
    cart,
    payroll,
  ]);
  expect(JSON.stringify(parent)).not.toMatch(/payroll|ledger/);
  expect(parent.rollouts).toContain(WEB);
  expect(parent.status.children).toMatchObject({ total: 1, notInSync: [] });
  expect(assess(parent.status).group).not.toBe("in-sync");
});

test("an object that has left a visible stack is hidden, even as another's orphan", () => {
  const owners = new StackOwners();
  owners.update([cart]);
  owners.update([
    pageStack(stackStatus({ name: "cart", objects: [] })),
    pageStack(
      stackStatus({ name: "payroll", objects: [], orphans: [{ id: WEB, action: "keep" }] }),
    ),
  ]);
  expect(new Concealment(owners, new Set(["cart"])).text(WEB)).toBe("(hidden)");
});

test("lists lose their entries for hidden objects, and fields the names of hidden stacks", () => {
  const status = {
    ...cart.status,
    orphans: [{ id: WEB, movingTo: "payroll" }],
    healthChecks: [{ target: LEDGER, message: "7.7.7 is down" }],
  };
  const rollouts = JSON.stringify({ ...rolloutRecords(1)[0], held: [LEDGER] });
  const edges = [pageEdge(LEDGER, WEB, "rolled-out", "")];
  const passes = [{ steps: [{ id: LEDGER, done: "changed" }] }];
  expect(concealing("cart").stack({ ...cart, status, rollouts, edges, passes }, [])).toMatchObject({
    status: { orphans: [{ movingTo: "(hidden)" }], healthChecks: [{ message: "(hidden)" }] },
    rollouts: expect.stringContaining('"held":[]'),
    edges: [],
    passes: [{ steps: [] }],
  });
});

test.each([
  ["grandchild", ["payroll"], [], [cart]],
  ["team's rejected declaration", [], [{ where: "payroll.yaml", what: "" }], [cart, payroll]],
])("a parent does not name a hidden %s", (_, unsyncedDescendants, rejected, stacks) => {
  const state = { ...childStateOf("cart", undefined), unsyncedDescendants };
  const children = summarizeChildren([state], rejected);
  const parent = pageStack(stackStatus({ name: "platform", objects: [], children }));
  expect(JSON.stringify(concealing("cart", "platform").stack(parent, stacks))).not.toContain(
    "payroll",
  );
});
