import { PassThrough } from "node:stream";
import { afterEach, describe, expect, test } from "vitest";
import type { Permission } from "../../../src/core/config/install/rbac.ts";
import { ClusterError } from "../../../src/core/model/base/errors.ts";
import type { JsonObject } from "../../../src/core/model/object/json.ts";
import type { ActionRequest } from "../../../src/ports/stack-actions.ts";
import { type LoginOptions, Logins } from "../../../src/web/access/logins.ts";
import { EventHubPool } from "../../../src/web/events/hub-pool.ts";
import { textResponse } from "../../../src/web/http/response.ts";
import { listRoutes, type PageOptions, startPageServer } from "../../../src/web/page-server.ts";
import { serveAgent } from "../../../src/web/servers.ts";
import { runParent, stackDocument } from "../../support/agent/child-stacks.ts";
import { runFakeManager } from "../../support/agent/fake-manager.ts";
import { configMapText } from "../../support/agent/fake-stack.ts";
import { fakeView } from "../../support/agent/fake-view.ts";
import { NOW_MS, objectStatus, stackStatus } from "../../support/documents/status-builder.ts";
import { freePorts } from "../../support/real/free-ports.ts";
import { openEventStream } from "../../support/web/event-stream.ts";
import { pageOf, pageStack } from "../../support/web/page-builder.ts";

const cleanups: (() => unknown)[] = [];
afterEach(async () => {
  await Promise.all(cleanups.splice(0).map((close) => close()));
});

/** A token is a user's name and its expiry. */
function tokenOf(user: string, lifetimeMs = 600_000): string {
  const claims = JSON.stringify({ exp: (NOW_MS + lifetimeMs) / 1000 });
  return `${user}.${Buffer.from(claims).toString("base64url")}.signature`;
}

function bearer(user: string) {
  return { authorization: `Bearer ${tokenOf(user)}` };
}

function stackOf(name: string, parent?: string, namespace = name) {
  const objects = [objectStatus(`ConfigMap/${namespace}/${name}-settings`)];
  const labels = { team: `${name}-team`, tier: "web" };
  return pageStack(stackStatus({ name, objects, labels, ...(parent && { parent }) }), {
    namespace,
  });
}

/** A page with the stacks `cart` and `payroll` below `platform`, and a fake API server. */
function setUp() {
  const fake = fakeView(
    pageOf(stackOf("platform"), stackOf("cart", "platform"), stackOf("payroll", "platform")),
  );
  const world = {
    nowMs: NOW_MS,
    isDown: false,
    secret: undefined as JsonObject | undefined,
    reviewed: [] as Permission[],
    actions: [] as ActionRequest[],
    rights: {
      admin: () => true,
      operator: ({ namespace }) => namespace === "cart",
      viewer: ({ namespace, verb, resource }) =>
        namespace === "cart" && verb === "get" && resource === "stacks",
      other: ({ namespace }) => namespace === "payroll",
      owner: ({ namespace }) => namespace === "platform" || namespace === "cart",
    } as Record<string, (permission: Permission) => boolean>,
  };
  const login: LoginOptions = {
    config: { audiences: [] },
    agent: { name: "lockstep", namespace: "lockstep-system" },
    log: { debug() {}, info() {}, warn() {}, error() {} },
    provider: {
      begin: async () => ({ url: "https://id.example/", secret: "verifier" }),
      finish: async () => ({
        identity: { username: "viewer", groups: [] },
        endsAtMs: NOW_MS + 1000,
      }),
    },
    reviews: {
      async reviewToken(token) {
        const [username] = token.split(".");
        return username in world.rights ? { username, groups: [] } : undefined;
      },
      async isAllowed({ username }, permission) {
        if (world.isDown) throw new ClusterError("unreachable", "no answer");
        world.reviewed.push(permission);
        return world.rights[username](permission);
      },
    },
    cluster: {
      findKind: async () => ({ plural: "configmaps" }),
      read: async () =>
        world.secret ? { kind: "present", object: world.secret } : { kind: "absent" },
      async apply({ body }) {
        world.secret = body;
        return { object: body, isCreated: false };
      },
    },
  };
  const options: PageOptions = {
    view: fake.view,
    assets: new Map([["/assets/page.css", { contentType: "text/css", body: "" }]]),
    now: () => world.nowMs,
    timing: { checkMs: 50, coalesceMs: 10 },
    login,
    answerReadiness: () => textResponse(200, "ok"),
    queries: async ({ stack = "", visible }) =>
      stack === "" || visible.has(stack)
        ? { ok: true, value: { stacks: fake.view.read().stacks.map(({ status }) => status) } }
        : { ok: false, problems: [] },
    async actions(request) {
      world.actions.push(request);
      return { outcome: "done", message: "waits for stack payroll" };
    },
  };
  return { ...fake, world, options, logins: new Logins({ ...options, ...login }) };
}

async function serve(setup = setUp()) {
  const server = await startPageServer({ host: "127.0.0.1", port: 0 }, setup.options);
  cleanups.push(async () => server.close());
  const origin = `http://127.0.0.1:${server.port}`;
  async function send(line: string, headers: Record<string, string> = {}, body = "{}") {
    const [method, path] = line.split(" ");
    const init = {
      method,
      headers,
      redirect: "manual",
      ...(method === "POST" && { body }),
    } as const;
    const response = await fetch(origin + path, init);
    // An event stream does not end, so read only its start.
    const reader = response.body?.getReader();
    const text = Buffer.from((await reader?.read())?.value ?? []).toString();
    await reader?.cancel();
    return { status: response.status, headers: response.headers, text };
  }
  async function logIn(user: string) {
    const { headers } = await send("POST /login", { origin }, `token=${tokenOf(user)}`);
    return { cookie: headers.get("set-cookie")?.split(";")[0] ?? "", origin };
  }
  return { ...setup, port: server.port, send, logIn };
}

const { options: tableOptions, logins: tableLogins } = setUp();
const ROUTES = listRoutes(new EventHubPool(Date.now, {}), tableOptions, tableLogins);
const QUERY = "?q=cart&state=in-sync&id=ConfigMap/cart/cart-settings&namespace=cart&pod=web";

function linesOf(routes: typeof ROUTES): string[] {
  return routes.map(
    ({ method, path }) =>
      `${method} ${path.replace(":stack", "cart").replace(":commit", stackStatus().revision)}${QUERY}`,
  );
}

test("only the login, the readiness and the static files are open to everyone", () => {
  const open = ROUTES.filter(({ needs }) => needs === "nothing");
  expect(open.map(({ method, path }) => `${method} ${path}`)).toEqual([
    "GET /login",
    "POST /login",
    "POST /logout",
    "GET /login/oidc",
    "GET /login/callback",
    "GET /login/cli",
    "GET /login/cli/confirm",
    "POST /login/cli/confirm",
    "POST /login/cli/token",
    "GET /readyz",
    "GET /assets/page.css",
  ]);
});

test("the page's port answers the readiness probe without a login", async () => {
  const [page, probes] = (await freePorts(2)).map((port) => ({ host: "127.0.0.1", port }));
  let isReady = false;
  const inputs = { ...setUp().options, isReady: () => isReady };
  cleanups.push(await serveAgent({ page, probes }, inputs));
  const url = `http://127.0.0.1:${page.port}/readyz`;
  expect((await fetch(url)).status).toBe(503);
  isReady = true;
  expect((await fetch(url)).status).toBe(200);
});

const GUARDED_LINES = linesOf(ROUTES.filter(({ needs }) => needs !== "nothing"));

/** @returns the actions that were taken nonetheless. */
async function expectRefusals(line: string, setup = setUp()) {
  const isAction =
    /\/(sync|sync-progress|rollback|suspend|resume|hotfix|restart|retry|confirm|fetch|log)\?/.test(
      line,
    ) || line.startsWith("POST");

  const { send, logIn, world } = await serve(setup);
  const session = await logIn("operator");
  const forged = { ...session, cookie: `${session.cookie.slice(0, -4)}AAAA` };
  for (const headers of [{}, bearer("nobody"), forged, { ...session, ...bearer("nobody") }]) {
    expect((await send(line, headers)).status).toBe(401);
  }
  const other = await send(line, { ...bearer("other"), accept: "text/html" });
  expect(other.text).not.toMatch(/cart-settings|platform/);
  const denial = line.startsWith("GET") ? 404 : 403;
  expect(other.status).toBe(line.includes("/stacks/cart") ? denial : 200);
  expect((await send(line, bearer("viewer"))).status === 403).toBe(isAction);
  world.isDown = true;
  expect((await send(line, bearer("admin"))).status).toBe(503);
  world.isDown = false;
  world.nowMs += 600_000;
  for (const expired of [session, bearer("other")]) {
    expect((await send(line, expired)).status).toBe(401);
  }
  return world.actions;
}

async function readAsTeam(line: string, setup = setUp()): Promise<string> {
  const { send, logIn } = await serve(setup);
  const answers = [await send(line, bearer("operator")), await send(line, await logIn("operator"))];
  for (const { status } of answers) expect([401, 403, 503]).not.toContain(status);
  return answers.map(({ text }) => text).join("\n");
}

describe.each(GUARDED_LINES)("%s", (line) => {
  test("is refused without a login, another team's rights, the verb or a review", async () => {
    expect(await expectRefusals(line)).toEqual([]);
  });

  test("is open to the team, and names no other stack", async () => {
    expect(await readAsTeam(line)).not.toMatch(/payroll|platform/);
  });
});

test.each(["", "team=payroll-team", "label=tier=web", "label=team=payroll-team&sort=-namespace"])(
  "the list ?%s, with its options and counts, is the same as if no other team existed",
  async (query) => {
    const { send, setDocument } = await serve();
    async function readMain(user: string) {
      return /<main.*<\/main>/s.exec((await send(`GET /stacks?${query}`, bearer(user))).text)[0];
    }
    const own = [stackOf("cart"), stackOf("mail", undefined, "cart")];
    setDocument(pageOf(...own));
    const alone = await readMain("viewer");
    expect(alone).toContain("<select");
    setDocument(pageOf(...own, stackOf("payroll")));
    expect(await readMain("viewer")).toBe(alone);
    expect(await readMain("admin")).toContain("payroll-team (1)");
  },
);

test("the login has only its form and the cluster's name", async () => {
  const { send, view } = await serve();
  const { text } = await send("GET /login");
  expect(text).toContain(`Log in to ${view.read().cluster}`);
  expect(text).not.toMatch(/<footer|<nav|Not live/);
});

test("while Kubernetes is down, a browser retries a page, but no action", async () => {
  const { send, world } = await serve();
  world.isDown = true;
  const headers = { ...bearer("operator"), accept: "text/html" };
  const page = await send("GET /", headers);
  expect(page.text).toContain("Kubernetes does not answer. Retrying.");
  const action = await send("POST /api/stacks/cart/suspend", headers);
  expect([page, action].map((each) => each.headers.get("refresh"))).toEqual(["5", null]);
});

test("a standby guards every route in the same way", { timeout: 60_000 }, async () => {
  const files = ["cart", "payroll"].flatMap((name) => [
    [
      `clusters/prod/${name}.yaml`,
      stackDocument(name, { namespace: name, createNamespace: true, source: { path: name } }),
    ],
    [`${name}/a.yaml`, configMapText(`${name}-settings`, "1")],
  ]);
  const leader = await runParent({});
  const stacks = { platform: { ...leader.prod, namespace: "agents" } };
  await leader.uninstall();
  const commit = leader.commit(Object.fromEntries(files));
  await leader.install(stacks);
  const standby = runFakeManager(leader.world);
  await standby.install(stacks);
  function setUpStandby() {
    const setup = setUp();
    setup.options.view = standby.manager.view;
    return setup;
  }
  for (const line of GUARDED_LINES.map((each) => each.replace(stackStatus().revision, commit))) {
    expect(await expectRefusals(line, setUpStandby())).toEqual([]);
    expect(await readAsTeam(line, setUpStandby())).not.toMatch(/payroll|platform/);
  }
  const { send } = await serve(setUpStandby());
  const { stacks: shown } = JSON.parse((await send("GET /status.json", bearer("viewer"))).text);
  expect(shown).toMatchObject([{ name: "cart", inSync: true }]);
  expect(standby.events).toContain("read cart");
});

test.each(linesOf(ROUTES.filter(({ method }) => method === "POST")))(
  "%s is refused with a cookie from another site",
  async (line) => {
    const { send, logIn } = await serve();
    const { cookie, origin } = await logIn("admin");
    for (const headers of [
      {},
      { origin: "null" },
      { origin: "http://127.0.0.1:1" },
      { origin, "sec-fetch-site": "same-site" },
    ]) {
      expect((await send(line, { cookie, ...headers })).status).toBe(403);
    }
  },
);

describe("an action", () => {
  test.each([
    ["operator", "cart", 200],
    ["operator", "payroll", 403],
    ["operator", "", 403],
    ["admin", "", 200],
  ])("of %s that would create a stack in %j gets %i", async (user, namespace, expected) => {
    const setup = setUp();
    setup.options.actions = async (_, mayReach) => ({
      outcome: (await mayReach([{ namespace, name: "new" }])) ? "planned" : "denied",
      message: "",
    });
    const { send } = await serve(setup);
    const { status, text } = await send("POST /api/stacks/cart/rollback", bearer(user));
    expect([status, text.includes("lacks the verb")]).toEqual([expected, expected === 403]);
  });

  test("needs its verb on every descendant", async () => {
    const { send, world } = await serve();
    expect((await send("POST /api/stacks/platform/suspend", bearer("owner"))).status).toBe(403);
    await send("POST /api/stacks/platform/suspend", bearer("admin"), '{"reason":"why"}');
    expect(world.actions).toEqual([
      {
        stack: "platform",
        verb: "suspend",
        user: "admin",
        reason: "why",
        isPreview: false,
        showsSteps: false,
      },
    ]);
  });

  test.each([
    ["suspend", "{", 400],
    ["suspend", '{"to":"abc"}', 400],
    ["suspend", JSON.stringify({ reason: "x".repeat(501) }), 400],
    ["suspend", "x".repeat(33_000), 413],
    ["hotfix", '{"object":"ConfigMap/payroll/payroll-settings"}', 400],
  ])("%s with a bad body (%#) is refused", async (verb, body, status) => {
    const { send, world } = await serve();
    const response = await send(`POST /api/stacks/cart/${verb}`, bearer("admin"), body);
    expect([response.status, world.actions]).toEqual([status, []]);
  });
});

describe("a session", () => {
  test("works on another replica until it is ended there, and stores neither token nor cookie", async () => {
    const first = await serve();
    const second = await serve(first);
    const session = await first.logIn("viewer");
    const { cookie } = session;
    expect((await second.send("GET /", { cookie })).status).toBe(200);
    const stored = atob(first.world.secret?.data.sessions);
    for (const secret of [cookie.split("=")[1], "signature"]) expect(stored).not.toContain(secret);
    await first.send("POST /logout", session);
    first.world.nowMs += 2_001;
    expect((await second.send("GET /", { cookie })).status).toBe(401);
  });

  test("ends when its user has begun ten more", async () => {
    const { send, logIn } = await serve();
    const [oldest, other] = [await logIn("viewer"), await logIn("other")];
    for (let count = 0; count < 9; count += 1) await logIn("viewer");
    expect((await send("GET /", oldest)).status).toBe(200);
    await logIn("viewer");
    expect([(await send("GET /", oldest)).status, (await send("GET /", other)).status]).toEqual([
      401, 200,
    ]);
  });

  test.each([
    ["/stacks/cart?a=b", "/stacks/cart?a=b"],
    ["//evil.example", "/"],
    ["/\\evil.example", "/"],
    ["https://evil.example", "/"],
  ])("that began at %s continues at %s", async (next, location) => {
    const { send } = await serve();
    const form = new URLSearchParams({ token: tokenOf("viewer"), next });
    expect((await send("POST /login", {}, form.toString())).headers.get("location")).toBe(location);
  });
});

describe("a login", () => {
  test.each(["POST /login", "GET /login/callback"])(
    "at %s without proof begins no session",
    async (line) => {
      const { send, world } = await serve();
      const { status } = await send(line, {}, `token=${tokenOf("nobody")}`);
      expect([status, world.secret]).toEqual([401, undefined]);
    },
  );

  test.each([
    [undefined, 1_000],
    [20 * 3_600_000, 20 * 3_600_000],
  ])("with the provider and sessionLength %s lasts %i ms", async (sessionLength, lengthMs) => {
    const setup = setUp();
    setup.options.login.config.oidc = { sessionLength };
    const { send, logIn, world } = await serve(setup);
    const pasted = await logIn("viewer");
    const { headers } = await send("GET /login/callback", { cookie: "lockstep-login=verifier.Lw" });
    expect(headers.get("set-cookie")).toContain(`Max-Age=${lengthMs / 1000};`);
    const session = { cookie: headers.get("set-cookie")?.split(";")[0] ?? "" };
    world.nowMs = NOW_MS + lengthMs - 1;
    expect((await send("GET /me", session)).status).toBe(200);
    world.nowMs += 1;
    expect((await send("GET /me", session)).status).toBe(401);
    world.nowMs = NOW_MS + 600_000;
    expect((await send("GET /me", pasted)).status).toBe(401);
  });

  test("shows its groups on every replica, and why some are missing", async () => {
    const setup = setUp();
    const identity = { username: "viewer", groups: ["oidc:cart-team"], warning: "too many" };
    const header = await setup.logins.beginSession({ identity, endsAtMs: NOW_MS + 1000 });
    const { send } = await serve(setup);
    const cookie = header.split(";")[0];
    expect(JSON.parse((await send("GET /me", { cookie })).text)).toEqual(identity);
    const { text } = await send("GET /me", { cookie, accept: "text/html" });
    expect(text).toMatch(/too many.*oidc:cart-team/s);
  });

  test("with the provider has ten minutes, and does not end at another site", async () => {
    const { send } = await serve();
    const begun = await send("GET /login/oidc?next=//other.example");
    // `Lw` is "/".
    expect(begun.headers.get("set-cookie")).toContain("=verifier.Lw; Path=/; Max-Age=600;");
    const cookie = `lockstep-login=verifier.${Buffer.from("//other.example").toString("base64url")}`;
    expect((await send("GET /login/callback", { cookie })).headers.get("location")).toBe("/");
  });
});

describe("an open stream", () => {
  test("has the buttons of a page that another replica served, until the verb is revoked", async () => {
    const { port, world } = await serve();
    const stream = await openEventStream(port, "/events?page=/stacks/cart", bearer("operator"));
    await expect.poll(() => stream.events.at(-1)?.data).toContain("/stacks/cart/suspend");
    world.rights.operator = world.rights.viewer;
    world.nowMs += 15_000;
    await expect.poll(() => stream.events.at(-1)?.data).not.toContain("/stacks/cart/suspend");
  });

  test("of an object follows its changes, and shows each user only what they may get", async () => {
    const { port, setDocument } = await serve();
    function showManifest(git: string): void {
      const inspection = { groups: [], readManifests: () => ({ git, live: git }) };
      setDocument(pageOf({ ...stackOf("cart"), inspect: () => inspection }));
    }
    showManifest("value-1");
    const page = encodeURIComponent(
      "/stacks/cart/object?id=ConfigMap/cart/cart-settings&tab=manifest",
    );
    const [operator, viewer, other] = await Promise.all(
      ["operator", "viewer", "other"].map(async (user) =>
        openEventStream(port, `/events?page=${page}`, bearer(user)),
      ),
    );
    await expect.poll(() => operator.events.at(-1)?.data).toContain("value-1");
    showManifest("value-2");
    await expect.poll(() => operator.events.at(-1)?.data, { timeout: 10_000 }).toContain("value-2");
    expect(viewer.events[0].data).toContain("cart-settings");
    expect(JSON.stringify(viewer.events)).not.toContain("value-");
    expect(other.events.map(({ data }) => JSON.parse(data).title)).toEqual([
      "No such stack – Lockstep",
    ]);
  });

  test("loses a stack whose right is revoked", async () => {
    const { port, world } = await serve();
    const stream = await openEventStream(port, "/events", bearer("viewer"));
    await expect.poll(() => stream.events.at(-1)?.data).toContain("/stacks/cart");
    world.rights.viewer = () => false;
    world.nowMs += 15_000;
    await expect.poll(() => stream.events.at(-1)?.data).toContain("No stacks");
  });

  test("of the logs of all pods ends with the right for one of them", async () => {
    const { port, setDocument, world } = await serve();
    const pods = [{ name: "web", namespace: "cart", containers: [{ name: "app" }] }];
    const entries = new PassThrough();
    const inspection = {
      groups: [{ pods }],
      readLog: () => ({ entries, stop: () => entries.end() }),
    };
    setDocument(pageOf({ ...stackOf("cart"), inspect: () => inspection }));
    const url = `http://127.0.0.1:${port}/stacks/cart/log?id=ConfigMap/cart/cart-settings&follow`;
    const response = await fetch(url, { headers: bearer("operator") });
    world.rights.operator = world.rights.viewer;
    world.nowMs += 15_000;
    await expect(response.text()).rejects.toThrow("terminated");
  });

  test.each(["logout", "outage"])("ends at %s", async (cause) => {
    const { port, world, logIn, send } = await serve();
    const session = await logIn("viewer");
    const stream = await openEventStream(port, "/events", session);
    if (cause === "logout") await send("POST /logout", session);
    else Object.assign(world, { isDown: true, nowMs: NOW_MS + 15_000 });
    await expect.poll(() => stream.isClosed()).toBe(true);
  });
});

test("among 1,000 stacks, a namespace's right costs no review per stack, and a later visit few", async () => {
  const { send, setDocument, world } = await serve();
  const others = Array.from({ length: 990 }, (_, index) =>
    stackOf(`s${index}`, undefined, `n${index % 99}`),
  );
  const own = Array.from({ length: 10 }, (_, index) => stackOf(`c${index}`, undefined, "cart"));
  setDocument(pageOf(...others, ...own));
  expect((await send("GET /", bearer("viewer"))).text).toContain("10 of 10 stacks in sync");
  expect(world.reviewed.splice(0).filter(({ namespace }) => namespace === "cart")).toHaveLength(1);
  world.nowMs += 60_000;
  await send("GET /", bearer("viewer"));
  expect(world.reviewed.length).toBeLessThan(25);
  world.rights.viewer = ({ name }) => name === "s500";
  world.nowMs += 15_000;
  expect((await send("GET /stacks/s500", bearer("viewer"))).status).toBe(200);
});

test("/status.json gives no empty list while the user's stacks may not have been found yet", async () => {
  const { send, setDocument } = await serve();
  setDocument(pageOf({ ...stackOf("platform"), lastPassAt: "" }));
  expect((await send("GET /status.json", bearer("viewer"))).status).toBe(503);
  expect((await send("GET /status.json", bearer("admin"))).status).toBe(200);
  setDocument(pageOf(stackOf("platform")));
  expect((await send("GET /status.json", bearer("viewer"))).status).toBe(200);
});
