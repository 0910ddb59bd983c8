import { afterAll, beforeAll, beforeEach, describe, expect, test } from "vitest";
import type { Json } from "../../../src/core/model/object/json.ts";
import type { ForgePort } from "../../../src/ports/forge-port.ts";
import { forgeErrorOf } from "../../support/forge/forge-error.ts";
import {
  type MockForgeFixture,
  makeGitHubFixture,
  makeGitLabFixture,
} from "../../support/forge/forge-fixture.ts";

const HEAD = "lockstep/demo/shop-adopt";
const REQUEST = { head: HEAD, base: "main", title: "Adopt", body: "b" };
const NOW_MS = Date.parse("2030-01-01T12:00:00Z");

interface MockResponse {
  readonly status: number;
  readonly headers?: Readonly<Record<string, string>>;
  readonly body?: Json;
}

function dateIn(seconds: number): string {
  return new Date(NOW_MS + seconds * 1_000).toUTCString();
}

function epochSecondsIn(seconds: number): string {
  return String(NOW_MS / 1_000 + seconds);
}

describe.each([
  { name: "GitHub", createFixture: makeGitHubFixture },
  { name: "GitLab", createFixture: makeGitLabFixture },
])("responses from $name", ({ createFixture }) => {
  let fixture: MockForgeFixture;
  let forge: ForgePort;
  let repository: string;
  beforeAll(async () => {
    fixture = await createFixture();
  });
  afterAll(async () => {
    await fixture.close();
  });
  beforeEach(async () => {
    fixture.forge.intercept = () => false;
    repository = await fixture.makeRepository();
    await fixture.push(repository, HEAD);
    forge = fixture.open(repository, { connection: { now: () => NOW_MS } });
  });

  /**
   * Makes the forge send this response to every request. `TOKEN` in the body is replaced by the
   * token.
   */
  function respondWith({ status, headers = {}, body = "" }: MockResponse): void {
    fixture.forge.intercept = (_request, response) => {
      const text = typeof body === "string" ? body : JSON.stringify(body);
      response.writeHead(status, { date: dateIn(0), ...headers });
      response.end(text.replaceAll("TOKEN", fixture.token));
      return true;
    };
  }

  // `refused`: the forge rejected a valid request. `bad-answer`: the response is malformed.
  test.each<[string, MockResponse, string]>([
    ["401", { status: 401, body: { message: "Bad credentials: TOKEN" } }, "unauthorized"],
    [
      "403",
      { status: 403, body: { message: "Resource not accessible by personal access token" } },
      "forbidden",
    ],
    ["403 from a proxy", { status: 403, body: "<html>TOKEN</html>" }, "forbidden"],
    ["404", { status: 404, body: { message: "Not Found" } }, "not-found"],
    ["410", { status: 410 }, "not-found"],
    ["400", { status: 400, body: { message: { title: ["is TOKEN"] } } }, "refused"],
    ["451", { status: 451, body: { message: "blocked" } }, "refused"],
    ["500", { status: 500, body: "<html>TOKEN</html>" }, "unreachable"],
    ["502 from a proxy", { status: 502, body: "<html>Bad Gateway</html>" }, "unreachable"],
    ["503", { status: 503 }, "unreachable"],
    ["504", { status: 504 }, "timed-out"],
    [
      "a sign-in page",
      { status: 200, body: "<!doctype html><title>Sign in</title>TOKEN" },
      "bad-answer",
    ],
    ["truncated JSON", { status: 200, body: '[{"number": 1, "tok": "TOKEN' }, "bad-answer"],
    [
      "JSON that is not a pull request",
      { status: 201, body: { number: "1", iid: null } },
      "bad-answer",
    ],
    ["an empty body", { status: 200 }, "bad-answer"],
  ])("%s is reported with its error code", async (_title, mockResponse, code) => {
    respondWith(mockResponse);
    const error = await forgeErrorOf(forge.createPullRequest(REQUEST), fixture.token);
    expect(error.code).toBe(code);
    expect(error.message).toMatch(new RegExp(`^${fixture.forge.api}: [^\n]{20,400}$`));
    expect(error.retryAtMs).toBeUndefined();
  });

  test.each<[string, MockResponse, number]>([
    ["Retry-After in seconds", { status: 429, headers: { "retry-after": "30" } }, 30],
    ["Retry-After as a date", { status: 429, headers: { "retry-after": dateIn(90) } }, 90],
    ["a secondary limit with Retry-After", { status: 403, headers: { "retry-after": "61" } }, 61],
    [
      "a secondary limit without Retry-After",
      {
        status: 403,
        headers: { "x-ratelimit-remaining": "4999", "x-ratelimit-reset": epochSecondsIn(3_000) },
        body: { message: "You have exceeded a secondary rate limit." },
      },
      60,
    ],
    [
      "an exhausted hourly quota",
      {
        status: 403,
        headers: { "x-ratelimit-remaining": "0", "x-ratelimit-reset": epochSecondsIn(1_800) },
        body: { message: "API rate limit exceeded for user ID 1." },
      },
      1800,
    ],
    [
      "GitLab's header",
      {
        status: 429,
        headers: { "ratelimit-remaining": "0", "ratelimit-reset": epochSecondsIn(45) },
        body: "Retry later",
      },
      45,
    ],
    [
      "the draft standard's header",
      { status: 429, headers: { "ratelimit-remaining": "0", "ratelimit-reset": "20" } },
      20,
    ],
    ["no headers", { status: 429 }, 60],
    [
      "503 with Retry-After",
      { status: 503, headers: { "retry-after": "120" }, body: "<html>" },
      120,
    ],
    [
      "a server clock that is an hour ahead",
      { status: 429, headers: { date: dateIn(3_600), "retry-after": dateIn(3_610) } },
      10,
    ],
    ["a delay of zero", { status: 429, headers: { "retry-after": "0" } }, 1],
    [
      "a delay of years, which is capped at a day",
      { status: 429, headers: { "retry-after": "99999999" } },
      86400,
    ],
  ])("too many requests: %s", async (_title, mockResponse, seconds) => {
    respondWith(mockResponse);
    const error = await forgeErrorOf(forge.findPullRequest(REQUEST), fixture.token);
    expect(error).toMatchObject({ code: "rate-limited", retry: "after-wait" });
    expect(error.retryAtMs).toBe(NOW_MS + seconds * 1_000);
    expect(error.message).toContain(`rate limited by the forge for ${seconds} s`);
  });

  test("many closed pull requests with long bodies stay within the response limit", async () => {
    const body = "x".repeat(65_536);
    await forge.createPullRequest({ ...REQUEST, body });
    await forge.closePullRequest(1);
    const { pulls } = fixture.find(repository);
    for (let number = 2; number <= 70; number += 1) pulls.push({ ...pulls[0], number });
    expect(await forge.findPullRequest(REQUEST)).toMatchObject({ number: 70, state: "closed" });
  });

  test("the forge's message is shortened to one line, with credentials masked", async () => {
    const message = `no\r\n\u202e ${"long ".repeat(200)}`;
    respondWith({
      status: 400,
      body: { message: `Bearer abcdefghijklmnop https://u:p@x/ ${message}` },
    });
    const error = await forgeErrorOf(forge.createPullRequest(REQUEST), "abcdefghijklmnop");
    expect(error.message).not.toMatch(/u:p@|[\n\r\u202e]/);
    expect(error.message.length).toBeLessThan(450);
  });
});
