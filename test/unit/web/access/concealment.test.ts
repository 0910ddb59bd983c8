import { expect, test } from "vitest";
import { beginRollout } from "../../../../src/core/report/history/transitions.ts";
import { explainHeld } from "../../../../src/core/report/messages/blockers.ts";
import { describeApiErrors } from "../../../../src/core/report/messages/errors.ts";
import { noteRollback } from "../../../../src/core/report/messages/incidents.ts";
import { childStateOf, summarizeChildren } from "../../../../src/core/report/status/children.ts";
import { wordsOf } from "../../../../src/core/rollout/messages/message.ts";
import { OTHER_TEAM } from "../../../../src/core/state/status/other-team.ts";
import { assess } from "../../../../src/core/state/verdict/assessment.ts";
import { Concealment, StackOwners } from "../../../../src/web/access/concealment.ts";
import { ROLLBACK } from "../../../support/documents/incidents.ts";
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

const WITHHELD = "the details involve another team's stack";

test.each([
  "it is moving to stack payroll",
  "stacks cart and payroll both define it",
  "stack cart: stack payroll: ledger is down",
  "stack platform above it is suspended (audit)",
  "run: lockstep resume platform",
  "cannot read ConfigMap/agents/lockstep-payroll",
  "Payroll runs 7.7.7.",
  'version 7.7.7 of "payroll" fails',
  "7.7.7 fails in StatefulSet/payroll/ledger.",
])("%j is withheld as a whole, also in a field that is added later", (text) => {
  expect(concealing("cart").text(`one\n${text}\ntwo`)).toBe(`one\n${WITHHELD}\ntwo`);
  expect(concealing("cart").document({ later: text }, [])).toEqual({ later: WITHHELD });
});

test.each([
  "the stack is suspended; see Service/other/x",
  "a child stack cannot set spec.external",
  "cannot pull example/payroll-client:1",
  "  + host: payroll",
])("%j is kept", (text) => {
  expect(concealing("cart").text(text)).toBe(text);
});

test("a withheld line still names the team's own object", () => {
  expect(concealing("cart").text(`${WEB} waits for ${LEDGER}`)).toBe(`${WEB}: ${WITHHELD}`);
});

test("a team keeps its own errors and codes if other stacks are named like their words", () => {
  const names = ["web", "redis", "quota", "cluster", "stalled", "keep", "complete"];
  const cause = { pod: "web-1", reason: "Stalled", message: "cannot reach redis" };
  const status = stackStatus({
    name: "cart",
    rollout: "complete",
    objects: [objectStatus(WEB, { phase: "Stalled", action: "keep", cause })],
    refusals: [{ id: WEB, code: "forbidden", message: "exceeded quota" }],
    lints: [{ where: "", what: "container web cannot reach redis in the cluster" }],
  });
  const owners = new StackOwners();
  const others = names.map((name) => stackStatus({ name, objects: [] }));
  owners.update([status, ...others].map((each) => pageStack(each)));
  const concealment = new Concealment(owners, new Set(["cart"]));
  expect(concealment.stack(pageStack(status), []).status).toEqual(status);
  for (const name of names) expect(concealment.text(`see stack ${name}`)).toBe(WITHHELD);
});

test.each([
  ["in cluster north, stack pay is failing: no pod of pay", false],
  ["the metric check refunds of stack pay has no data", false],
  ["stack pay waits for approval (3 changes)", false],
  ["it waits for stack pay: no pod", false],
  ["the report of cluster north on lockstep/north/apps is stale", false],
  ["in cluster north, stack cart is failing: no pod", true],
  ["stack cart is failing: a child stack cannot set spec.external", true],
])(
  "a promotion's reason %j, which may be from another cluster, is shown: %s",
  (reason, isShown) => {
    const promotion = { branch: "live", state: "held", reason, interruption: reason };
    expect(concealing("cart").document(promotion, [])).toMatchObject({
      reason: isShown ? reason : `it waits for ${OTHER_TEAM}`,
      interruption: isShown ? reason : `${OTHER_TEAM} was not healthy`,
    });
  },
);

const NORTH = { code: "ClusterFailing", cluster: "north" };

test.each([
  [{ code: "StackSuspended", stack: "cart" }, true],
  [{ code: "StackSuspended", stack: "payroll" }, false],
  [{ code: "StackSuspended", stack: "of-another-cluster" }, false],
  [{ code: "PrunedFirst", object: WEB }, true],
  [{ code: "PrunedFirst", object: LEDGER }, false],
  [{ code: "PodsUnlisted", name: "payroll" }, false],
  [{ code: "Waits", parts: [{ code: "PrunedFirst", object: LEDGER }] }, false],
  [{ code: "Waits", parts: [{ code: "OfALaterRelease" }] }, false],
  [{ code: "DeleteRefused", quote: "the webhook denied it" }, true],
  [{ code: "DeleteRefused", quote: "payroll denied it" }, false],
  [{ ...NORTH, stack: "cart", quote: "no pod" }, true],
  [{ ...NORTH, stack: "payroll", quote: "no pod" }, false],
  [{ code: "ClusterHeld", cluster: "north", stack: "", quote: "anything" }, false],
  [{ code: "RunningJob", ofALaterRelease: "x" }, false],
])("the arguments of the message %j decide that it is shown: %s", (why, isShown) => {
  const promotion = { branch: "live", state: "held" };
  const orphan = { id: WEB, action: "hold" };
  const stored = { reason: "words that name nobody", why };
  const entries = [promotion, orphan].map((each) => ({ ...each, ...stored }));
  const shown = { reason: wordsOf(why), why };
  expect(concealing("cart").document(entries, [])).toEqual([
    { ...promotion, ...(isShown ? shown : { reason: `it waits for ${OTHER_TEAM}` }) },
    { ...orphan, ...(isShown ? shown : { reason: WITHHELD }) },
  ]);
});

test("a `why` that is a text stays", () => {
  const consumer = { id: WEB, why: "it mounts it" };
  expect(concealing("cart").document(consumer, [])).toEqual(consumer);
});

test("an interruption that names a stack of another cluster is hidden with its message", () => {
  const why = { code: "Interrupted", stack: "cart", detail: "it waited for Stack/elsewhere" };
  const promotion = { branch: "live", state: "waiting" };
  expect(concealing("cart").document({ ...promotion, interruption: "", why }, [])).toEqual({
    ...promotion,
    interruption: `${OTHER_TEAM} was not healthy`,
  });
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
  expect([status.parent, edges]).toEqual([
    undefined,
    [pageEdge(WEB, OTHER_TEAM, "rolled-out", "")],
  ]);
  expect(status.objects[0].blockers.map(({ to, have }) => `${to} ${have}`)).toEqual([
    `${OTHER_TEAM} `,
    `${OTHER_TEAM} `,
    "Service/other/x 7.7.7",
  ]);
});

test("an inferred edge to another team's workload is left out", () => {
  const edges = [pageEdge(WEB, LEDGER, "rolled-out", "address:ledger.payroll:80 in LEDGER")];
  expect(concealing("cart").stack({ ...cart, edges }, []).edges).toEqual([]);
});

test.each(["payroll", "unknown"])("a wait for stack %s has the one wording", (name) => {
  const wait = { origin: "config:dependsOn", want: "7.7.7", have: "7.7.7", note: "7.7.7" };
  const objects = [objectStatus(WEB, { blockers: [blockerStatus(`Stack/${name}`, wait)] })];
  const held = { ...cart, dependsOn: [name, "platform"], status: { ...cart.status, objects } };
  const { dependsOn, status } = concealing("cart").stack(held, []);
  expect(dependsOn).toEqual([OTHER_TEAM]);
  expect(explainHeld(status.objects[0].blockers[0], (id) => id)).toContain(OTHER_TEAM);
  expect(JSON.stringify(status)).not.toMatch(new RegExp(`${name}|7\\.7`));
});

test("a rollback of a hidden parent offers no command for it", () => {
  const status = { ...cart.status, rollback: { ...ROLLBACK, inheritedFrom: "platform" } };
  const { rollback } = concealing("cart").stack({ ...cart, status }, []).status;
  const text = JSON.stringify(noteRollback(rollback, cart.status).parts);
  expect(text).toContain(OTHER_TEAM);
  expect(text).not.toMatch(/platform|stack another|lockstep resume/);
});

test.each([
  [["cart"], false],
  [["cart", "platform"], true],
])("with the stacks %j, the reason for a parent's rollback is shown: %s", (names, isShown) => {
  const rollback = { ...ROLLBACK, reason: "salaries are slow", inheritedFrom: "platform" };
  const origin = {
    trigger: "rollback",
    commit: rollback.to,
    now: rollback.since,
    rollback,
  } as const;
  const [record] = beginRollout([], { ...origin, message: "", author: "" }, (text) => text);
  const stack = { ...cart, status: { ...cart.status, rollback }, rollouts: JSON.stringify(record) };
  const { rollouts, status } = concealing(...names).stack(stack, []);
  const texts = [rollouts, JSON.stringify(status)];
  expect(texts.map((each) => each.includes("salaries"))).toEqual([isShown, isShown]);
});

test("a team learns that its reference to a hidden object is outside allow.namespaces", () => {
  const message = `${LEDGER}: namespace payroll is not in the stack's allow.namespaces`;
  const status = { ...cart.status, refusals: [{ id: "", code: "forbidden", message }] };
  const { refusals } = concealing("cart").stack({ ...cart, status }, []).status;
  const text = describeApiErrors(refusals).join("");
  expect(text).toMatch(/outside.*allow\.namespaces.*Correct the namespace/);
  expect(text).not.toMatch(/payroll|ledger|Grant/);
});

test("a parent counts and remembers only visible children, and is still not in sync", () => {
  const children = summarizeChildren(
    [cart, payroll].map(({ status }) => childStateOf(status.name, status)),
    [],
  );
  const promotionLog = { tips: [{ contents: [["payroll", "ledger"]] }] };
  const versions = [WEB, LEDGER].map((id) => ({ id, before: "1", after: "2" }));
  const rollouts = JSON.stringify({ ...rolloutRecords(1)[0], versions, held: ["Stack/payroll"] });
  const status = stackStatus({
    name: "platform",
    objects: [],
    inSync: false,
    children,
    promotionLog,
  });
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
  expect(new Concealment(owners, new Set(["cart"])).text(WEB)).toBe(OTHER_TEAM);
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
    status: {
      orphans: [{ movingTo: OTHER_TEAM }],
      healthChecks: [{ target: OTHER_TEAM, message: "it is not ready" }],
    },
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

test("a team keeps its own denial if the agent's account is named like a hidden stack", () => {
  const message = 'User "system:serviceaccount:agents:payroll" cannot list resource "pods"';
  const refusals = [{ id: "", code: "forbidden", message }];
  const owners = new StackOwners();
  owners.update([payroll, pageStack(stackStatus({ name: "cart", refusals }))]);
  const concealment = new Concealment(owners, new Set(["cart"]));
  expect(concealment.text(message)).toBe(message);
  expect(concealment.text(`${message} of payroll`)).toBe(WITHHELD);
  expect(concealment.text(message.replace("agents", "hr"))).toBe(WITHHELD);
  expect(concealing("cart").text(message)).toBe(WITHHELD);
});
