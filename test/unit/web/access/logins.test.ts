import { createHash } from "node:crypto";
import { describe, expect, test } from "vitest";
import { ClusterError, SourceError } from "../../../../src/core/model/base/errors.ts";
import { Logins } from "../../../../src/web/access/logins.ts";

const ALICE = { username: "alice", groups: [] };
const HOUR_MS = 3_600_000;

function setUp() {
  const world = {
    nowMs: 0,
    secret: undefined,
    isDown: false,
    isRevoked: false,
    isProviderDown: false,
    identity: ALICE,
    requests: [],
  };
  const cluster = {
    async read() {
      world.requests.push("read");
      if (world.isDown) throw new ClusterError("unreachable", "no answer");
      return world.secret ? { kind: "present", object: world.secret } : { kind: "absent" };
    },
    async apply({ body }) {
      const current = world.secret?.metadata.resourceVersion;
      world.requests.push("apply");
      if ((body.metadata.resourceVersion ?? current) !== current) {
        throw new ClusterError("conflict", "changed");
      }
      const metadata = { uid: "1", resourceVersion: String(Number(current ?? 0) + 1) };
      world.secret = { ...body, metadata };
    },
  };
  async function reviewToken(_: string, audiences: readonly string[]) {
    world.requests.push(`review for ${audiences.join()}`);
    return world.isRevoked ? undefined : world.identity;
  }
  async function isRevoked(token: string) {
    world.requests.push(`ask about ${token}`);
    if (world.isProviderDown) throw new SourceError("unauthorized", "no answer");
    return world.isRevoked;
  }
  function openReplica(config = {}, url?: string): Logins {
    return new Logins({
      config: { audiences: ["page"], ...config },
      agent: { name: "lockstep", namespace: "agents" },
      log: { info() {}, warn() {} },
      provider: { isRevoked },
      now: () => world.nowMs,
      reviews: { reviewToken },
      cluster,
      url,
    });
  }
  return { world, openReplica, logins: openReplica() };
}

/** @returns a request with the session's cookie. */
async function logIn(logins: Logins, identity = ALICE) {
  const header = await logins.beginSession({ identity, endsAtMs: 100 * HOUR_MS });
  return { headers: { cookie: header.split(";")[0] } };
}

function bearer(token: string) {
  return { headers: { authorization: `Bearer ${token}` } };
}

describe("a session", () => {
  test.each([
    [{}, ALICE],
    [{ audiences: ["other"] }, undefined],
    [{ oidc: { issuer: "https://id.example" } }, undefined],
  ])("ends if the login settings change: %j", async (change, expected) => {
    const { logins, openReplica } = setUp();
    expect(await openReplica(change).identify(await logIn(logins))).toEqual(expected);
  });

  test("ends after 12 hours, and leaves the Secret at the next login", async () => {
    const { logins, world } = setUp();
    const request = await logIn(logins);
    world.nowMs = 12 * HOUR_MS - 1;
    expect(await logins.identify(request)).toEqual(ALICE);
    world.nowMs += 1;
    expect(await logins.identify(request)).toBeUndefined();
    await logIn(logins, { ...ALICE, username: "bob" });
    expect(atob(world.secret.data.sessions)).not.toContain("alice");
  });

  test("ends if newer ones fill the Secret", async () => {
    const { logins } = setUp();
    const groups = ["g".repeat(400_000)];
    const oldest = await logIn(logins, { username: "bob", groups });
    await logIn(logins, { ...ALICE, groups });
    expect(await logins.identify(oldest)).toBeUndefined();
  });

  test("is not brought back by a login on another replica during its logout", async () => {
    const { logins, openReplica } = setUp();
    const request = await logIn(logins);
    const [first, second] = await Promise.all([logIn(logins), logIn(openReplica())]);
    await Promise.all([logins.endSession(request), logIn(openReplica())]);
    const found = [request, first, second].map(async (each) => openReplica().identify(each));
    expect(await Promise.all(found)).toEqual([undefined, ALICE, ALICE]);
  });

  test("counts for nobody who waited for a failed read", async () => {
    const { logins, world } = setUp();
    const request = await logIn(logins);
    Object.assign(world, { isDown: true, nowMs: 3_000 });
    const results = await Promise.allSettled([logins.identify(request), logins.identify(request)]);
    expect(results).toMatchObject([{ status: "rejected" }, { value: undefined }]);
  });

  test("does not count if its record is damaged", async () => {
    const { logins, openReplica, world } = setUp();
    const request = await logIn(logins);
    world.secret.data.sessions = btoa(atob(world.secret.data.sessions).replace("username", "x"));
    expect(await openReplica().identify(request)).toBeUndefined();
  });

  test("has a cookie that scripts, other sites and plain HTTP do not get", () => {
    const logins = setUp().openReplica({}, "https://lockstep.example");
    expect(logins.cookie("session", "key", 1_000)).toBe(
      "__Host-lockstep-session=key; Path=/; Max-Age=1; HttpOnly; SameSite=Lax; Secure",
    );
  });
});

/** Logs in with a pasted token. @returns a request of the browser, and one of a command that it has logged in. */
async function pasteToken(logins: Logins) {
  const header = await logins.beginSession(await logins.reviewToken("pasted-token"));
  const browser = { headers: { cookie: header.split(";")[0] } };
  const challenge = createHash("sha256").update("verifier").digest("base64url");
  const code = await logins.issueCode(await logins.findSession(browser), challenge);
  return { browser, command: bearer((await logins.redeemCode(code, "verifier")).token) };
}

describe("the session of a pasted token", () => {
  test.each(["browser", "command"])("ends for a %s once the token is revoked", async (client) => {
    const { logins, openReplica, world } = setUp();
    const request = (await pasteToken(logins))[client];
    expect(await openReplica().identify(request)).toEqual(ALICE);
    Object.assign(world, { isRevoked: true, nowMs: 15_000 });
    expect(await openReplica().identify(request)).toBeUndefined();
    expect(await logins.identify(request)).toBeUndefined();
  });

  test("logs in no command once the token is revoked", async () => {
    const { logins, world } = setUp();
    const { browser } = await pasteToken(logins);
    Object.assign(world, { isRevoked: true, nowMs: 15_000 });
    expect(await logins.findSession(browser)).toBeUndefined();
  });

  test("has the groups that the cluster now gives the token", async () => {
    const { logins, world } = setUp();
    const { browser } = await pasteToken(logins);
    Object.assign(world, { identity: { ...ALICE, groups: ["guests"] }, nowMs: 15_000 });
    expect((await logins.identify(browser)).groups).toEqual(["guests"]);
  });

  test("does not count if its stored token is damaged or missing", async () => {
    const { logins, openReplica, world } = setUp();
    const { browser } = await pasteToken(logins);
    const sessions = JSON.parse(atob(world.secret.data.sessions));
    for (const token of [{ ...sessions[1].token, text: "" }, sessions[0].token, undefined]) {
      world.secret.data.sessions = btoa(JSON.stringify([{ ...sessions[1], token }]));
      expect(await openReplica().identify(browser)).toBeUndefined();
    }
  });
});

describe("the session of a provider's user", () => {
  async function setUpSession() {
    const { logins, world } = setUp();
    const token = { issuer: "provider", text: "access", endsAtMs: HOUR_MS };
    const login = { identity: ALICE, endsAtMs: HOUR_MS, token };
    const header = await logins.beginSession(login, 10 * HOUR_MS);
    const request = { headers: { cookie: header.split(";")[0] } };
    return { logins, world, identify: async () => logins.identify(request) };
  }

  test("ends for good within a minute after the provider has revoked its token", async () => {
    const { identify, world } = await setUpSession();
    await identify();
    Object.assign(world, { isRevoked: true, nowMs: 59_999 });
    expect(await identify()).toEqual(ALICE);
    world.nowMs += 1;
    expect(await identify()).toBeUndefined();
    world.nowMs = 2 * HOUR_MS;
    expect(await identify()).toBeUndefined();
  });

  test("gives up the space of its expired token at the next login", async () => {
    const { identify, logins, world } = await setUpSession();
    world.nowMs = HOUR_MS;
    await logIn(logins);
    expect(atob(world.secret.data.sessions)).not.toContain("provider");
    expect(await identify()).toEqual(ALICE);
  });

  test.each([
    ["the provider is down", { isProviderDown: true }],
    ["its token has merely expired", { isRevoked: true, nowMs: HOUR_MS }],
  ])("goes on if %s", async (_, change) => {
    const { identify, world } = await setUpSession();
    Object.assign(world, change);
    expect(await identify()).toEqual(ALICE);
  });
});

test("unknown cookies share one read and cause no write, and an empty token no review", async () => {
  const { logins, world } = setUp();
  const request = { headers: { cookie: "lockstep-session=unknown" } };
  await Promise.all([logins.identify(request), logins.endSession(request), logins.reviewToken("")]);
  expect(world.requests).toEqual(["read"]);
});

describe("a bearer token", () => {
  test("is reviewed for the page's audience, and again after 15 seconds", async () => {
    const { logins, world } = setUp();
    await logins.identify(bearer("token"));
    Object.assign(world, { isRevoked: true, nowMs: 14_999 });
    expect(await logins.identify(bearer("token"))).toEqual(ALICE);
    world.nowMs += 1;
    expect(await logins.identify(bearer("token"))).toBeUndefined();
    expect(world.requests).toEqual(["review for page", "review for page"]);
  });

  test("ends at its expiry, or after an hour if it has none", async () => {
    const { logins, world } = setUp();
    expect((await logins.reviewToken("opaque"))?.endsAtMs).toBe(HOUR_MS);
    const request = bearer(`header.${btoa('{"exp":5}')}.signature`);
    expect(await logins.identify(request)).toEqual(ALICE);
    world.nowMs = 5_000;
    expect(await logins.identify(request)).toBeUndefined();
  });
});

test.each([{ username: "bob" }, { groups: ["admins"] }, { uid: "2" }, { extra: { scope: ["a"] } }])(
  "an identity with %j shares no rights with another",
  (change) => {
    const { logins } = setUp();
    expect(logins.viewOf({ ...ALICE })).toBe(logins.viewOf(ALICE));
    expect(logins.viewOf({ ...ALICE, ...change })).not.toBe(logins.viewOf(ALICE));
  },
);
