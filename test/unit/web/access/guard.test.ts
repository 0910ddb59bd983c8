import { once } from "node:events";
import { PassThrough } from "node:stream";
import { expect, onTestFinished, test } from "vitest";
import { ClusterError } from "../../../../src/core/model/base/errors.ts";
import { guardWithLogin, guardWithoutLogin } from "../../../../src/web/access/guard.ts";
import { listActionRoutes } from "../../../../src/web/actions/routes.ts";
import { onStack } from "../../../../src/web/http/route-table.ts";

const STREAM = { needs: onStack("get"), handle: () => ({ status: 200, open() {} }) };

function visitOf(headers = {}, method = "GET") {
  return { params: { stack: "cart" }, request: { method, headers } };
}

/** The cookie is the user's name. */
function setUp(checkMs = 60_000) {
  const world = { may: async () => true };
  const logins = {
    options: { log: { warn() {} } },
    identify: async ({ headers }) => ({ username: headers.cookie }),
    viewOf: ({ username }) => ({
      user: username,
      async refresh() {},
      may: async () => world.may(),
    }),
  };
  const guard = guardWithLogin(logins, checkMs);
  async function openStream(cookie: string) {
    const [reply, body] = [await guard(STREAM, visitOf({ cookie })), new PassThrough()];
    onTestFinished(() => void body.destroy());
    reply.open?.(body);
    return { status: reply.status, body };
  }
  return { guard, openStream, world };
}

test.each([
  [{ kind: "stack", verb: "get" }, 200],
  [{ kind: "stack", verb: "rollback" }, 403],
  [{ kind: "object" }, 403],
  [{ kind: "log" }, 403],
])("without agent.auth, a route that needs %j answers %i", async (right, status) => {
  const reply = await guardWithoutLogin({})({ ...STREAM, needs: () => [right] }, visitOf());
  expect(reply.status).toBe(status);
});

test.each([
  [{ kind: "stack", verb: "rollback" }, 403],
  [{ kind: "object" }, 200],
  [{ kind: "log" }, 200],
])("in the demo, a route that needs %j answers %i", async (right, status) => {
  const reply = await guardWithoutLogin({}, true)({ ...STREAM, needs: () => [right] }, visitOf());
  expect(reply.status).toBe(status);
});

test("the visitor of an open route has no right", async () => {
  const route = { needs: "nothing", handle: async ({ visitor }) => visitor.may({ kind: "log" }) };
  expect(await setUp().guard(route, visitOf())).toBe(false);
});

test("basic authentication, which a browser adds by itself, does not excuse another origin", async () => {
  const visit = visitOf({ authorization: "Basic YTpi", origin: "https://other.example" }, "POST");
  expect((await setUp().guard(STREAM, visit)).status).toBe(403);
});

test("a form that is sent after a logout returns after the login, with its entries", async () => {
  const options = { config: { audiences: [] }, view: { read: () => ({ cluster: "demo" }) } };
  const guard = guardWithLogin({ options, identify: async () => undefined }, 60_000);
  const route = listActionRoutes(undefined).find(
    ({ path }) => path === "/api/stacks/:stack/rollback",
  );
  const visit = visitOf({ accept: "text/html" }, "POST");
  const request = { ...visit.request, body: "plan=old&to=1a2b3c4&reason=it+crashes" };
  const { body } = await guard(route, { ...visit, request, nowMs: 0 });
  expect(body).toContain("Nothing was done");
  expect(body).toContain('value="/stacks/cart/rollback?to=1a2b3c4&amp;reason=it+crashes"');
});

test("the text of an error is not shown", async () => {
  const { guard, world } = setUp();
  world.may = async () => Promise.reject(new ClusterError("unreachable", "stack payroll"));
  const reply = await guard(STREAM, visitOf());
  expect(reply).toMatchObject({ status: 503, body: expect.not.stringContaining("payroll") });
});

test("each user may have 20 open streams", async () => {
  const { openStream } = setUp();
  const { body } = await openStream("alice");
  for (let count = 1; count < 20; count += 1) await openStream("alice");
  expect([(await openStream("alice")).status, (await openStream("bob")).status]).toEqual([
    429, 200,
  ]);
  await once(body.destroy(), "close");
  expect((await openStream("alice")).status).toBe(200);
});

test.each([
  ["is revoked", async () => false],
  ["gets no answer", async () => new Promise<boolean>(() => undefined)],
])("a stream ends if its right %s", async (_, may) => {
  const { openStream, world } = setUp(5);
  const { body } = await openStream("alice");
  world.may = may;
  await expect.poll(() => body.destroyed).toBe(true);
});
