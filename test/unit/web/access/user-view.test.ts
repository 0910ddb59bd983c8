import { setImmediate } from "node:timers/promises";
import { expect, test } from "vitest";
import type { Permission } from "../../../../src/core/config/install/rbac.ts";
import { ClusterError } from "../../../../src/core/model/base/errors.ts";
import { childStateOf, summarizeChildren } from "../../../../src/core/report/status/children.ts";
import { StackOwners } from "../../../../src/web/access/concealment.ts";
import { UserRights } from "../../../../src/web/access/rights.ts";
import { UserView } from "../../../../src/web/access/user-view.ts";
import { fakeView } from "../../../support/agent/fake-view.ts";
import { objectStatus, stackStatus } from "../../../support/documents/status-builder.ts";
import { pageOf, pageStack } from "../../../support/web/page-builder.ts";
import { pageLines, renderStackPage } from "../../../support/web/page-text.ts";

const GET_POD = { group: "", resource: "pods", namespace: "cart", name: "web", verb: "get" };

function stackOf(name: string, namespace: string, status = {}) {
  return pageStack(stackStatus({ name, objects: [], ...status }), { namespace });
}

function inCart({ namespace }: Permission): boolean {
  return namespace === "cart";
}

async function openView(allows: typeof inCart, ...stacks: Parameters<typeof pageOf>) {
  const { setDocument, view } = fakeView(pageOf(...stacks));
  const user = new UserView(
    { username: "alice", groups: [] },
    {
      view,
      owners: new StackOwners(),
      reviews: { isAllowed: async (_, permission) => allows(permission) },
      cluster: {
        findKind: async ({ kind }) => (kind === "Unknown" ? undefined : { plural: kind }),
      },
      now: () => 0,
    },
  );
  await user.refresh();
  return { user, setDocument, names: () => user.read().stacks.map(({ status }) => status.name) };
}

test("a stack that moves to another namespace is hidden at once", async () => {
  const { names, setDocument, user } = await openView(inCart, stackOf("a", "cart"));
  setDocument(pageOf(stackOf("a", "payroll"), stackOf("b", "cart")));
  expect(names()).toEqual([]);
  await user.refresh();
  expect(names()).toEqual(["b"]);
});

test("a new stack of another team is concealed in a status and in a message", async () => {
  const own = stackOf("a", "cart", { lints: [{ where: "", what: "see stack b" }] });
  const { setDocument, user } = await openView(inCart, own, stackOf("c", "payroll"));
  expect(user.read().stacks[0].status.lints[0].what).toBe("see stack b");
  setDocument(pageOf(own, stackOf("b", "payroll"), stackOf("c", "payroll")));
  expect(user.read().stacks[0].status.lints[0].what).toBe(
    "the details involve another team's stack",
  );
  setDocument(pageOf(own, stackOf("d", "payroll")));
  expect(user.conceal("see stack d")).toBe("the details involve another team's stack");
});

test.each([
  ["a", ["cart"]],
  [undefined, []],
])("the page of the stack %s has links to the logs in %j", async (name, expected) => {
  const objects = ["cart", "payroll"].map((each) => objectStatus(`Deployment.apps/${each}/web`));
  const { user } = await openView(inCart, stackOf("a", "cart", { objects }));
  await user.refreshVerbs(name);
  expect(user.read().stacks[0].logNamespaces).toEqual(expected);
});

test("a stack has the buttons of the user's verbs only", async () => {
  const { user } = await openView(({ verb }) => /get|sync/.test(verb), stackOf("a", "cart"));
  await user.refreshVerbs("a");
  expect(user.read().stacks[0].verbs).toEqual(["sync"]);
});

test("a parent has no button that a hidden child would deny, and does not look empty", async () => {
  const children = summarizeChildren([childStateOf("b", stackStatus({ name: "b" }))], []);
  const { user } = await openView(
    inCart,
    stackOf("a", "cart", { children }),
    stackOf("b", "payroll", { parent: "a" }),
  );
  await user.refreshVerbs("a");
  expect(user.read().stacks[0].verbs.toSorted()).toEqual(["fetch", "hotfix", "restart", "retry"]);
  const text = pageLines(renderStackPage(user.read())).join("\n");
  expect(text).toContain("child stacks that you may not see");
  expect(text).not.toContain("no manifests");
});

test("a removed stack is concealed only if it was another team's, or its object now is", async () => {
  const [kept, taken] = ["ConfigMap/cart/kept", "ConfigMap/cart/taken"];
  const { setDocument, user } = await openView(
    inCart,
    stackOf("a", "cart"),
    stackOf("mail", "cart", { objects: [kept, taken].map((id) => objectStatus(id)) }),
    stackOf("wages", "payroll"),
  );
  user.read();
  const heir = stackOf("c", "payroll", { objects: [objectStatus(taken)] });
  setDocument(pageOf(stackOf("a", "cart"), heir));
  await user.refresh();
  const lines = ["see stack mail", `create ${kept}`, "see stack wages", `create ${taken}`];
  expect(lines.filter((line) => user.conceal(line) === line)).toEqual(lines.slice(0, 2));
});

test.each([
  ["ConfigMap/cart/a", true],
  ["ConfigMap/payroll/a", false],
  ["Namespace/cart", true],
  ["Namespace/payroll", false],
  ["Unknown/cart/a", false],
])("a user with rights in cart may get %s: %s", async (id, expected) => {
  const { user } = await openView(inCart);
  expect(await user.may({ kind: "object", id })).toBe(expected);
});

test.each([
  ["suspend", [], false],
  ["suspend", ["suspend"], true],
  ["rollback", ["rollback"], false],
  ["rollback", ["rollback", "get"], true],
  ["restart", [], true],
  ["retry", [], true],
])("%s with the verbs %j on a grandchild is allowed: %s", async (verb, verbs, expected) => {
  const { user } = await openView(
    (each) => inCart(each) || verbs.includes(each.verb),
    stackOf("a", "cart"),
    stackOf("b", "cart", { parent: "a" }),
    stackOf("c", "payroll", { parent: "b" }),
  );
  expect(await user.may({ kind: "stack", stack: "a", verb })).toBe(expected);
});

test.each(Object.keys(GET_POD))("a grant does not count for another %s", async (field) => {
  const rights = new UserRights(
    async (each) => each === GET_POD,
    () => 0,
  );
  expect(await rights.has(GET_POD)).toBe(true);
  expect(await rights.has({ ...GET_POD, [field]: "other" })).toBe(false);
});

test("a failed review is repeated at once", async () => {
  const errors = [new ClusterError("unreachable", "no answer")];
  const rights = new UserRights(
    async () => errors.length === 0 || Promise.reject(errors.pop()),
    () => 0,
  );
  await expect(rights.has(GET_POD)).rejects.toThrow("no answer");
  expect(await rights.has(GET_POD)).toBe(true);
});

test("a long list is reviewed four at a time, and ten of its denials again in 15 seconds", async () => {
  const world = { nowMs: 0, open: 0, counts: new Array<number>() };
  async function review({ name }: Permission): Promise<boolean> {
    world.open += 1;
    if (name !== "") world.counts.push(world.open);
    await setImmediate();
    world.open -= 1;
    return false;
  }
  const rights = new UserRights(review, () => world.nowMs);
  const stacks = Array.from({ length: 30 }, (_, index) => stackOf(`s${index}`, "payroll"));
  await rights.findDenied(stacks, "get");
  expect(Math.max(...world.counts.splice(0))).toBe(4);
  world.nowMs = 15_000;
  await rights.findDenied(stacks, "get");
  await rights.findDenied(stacks, "get");
  expect(world.counts).toHaveLength(10);
});

test.each([
  ["fetch", "fetch", true],
  ["sync", "fetch", true],
  ["get", "fetch", false],
  ["fetch", "sync", false],
] as const)("the verb %s allows %s: %s", async (granted, verb, expected) => {
  const { user } = await openView((each) => each.verb === granted, stackOf("a", "cart"));
  expect(await user.may({ kind: "stack", stack: "a", verb })).toBe(expected);
});
