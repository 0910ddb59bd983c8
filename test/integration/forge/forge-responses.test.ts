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
  /** A valid body. The mock checks it against the forge's API description, if it has one. */
  readonly json?: Json;
  /** Instead of `json`: a body that is broken on purpose, or comes from a gateway or another forge. */
  readonly faultyBody?: Json;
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
    fixture.forge.fault = () => false;
    fixture.forge.override = () => undefined;
    repository = await fixture.makeRepository();
    await fixture.push(repository, HEAD);
    forge = fixture.open(repository, { connection: { now: () => NOW_MS } });
  });

  /**
   * Makes the forge send this response to every request. `TOKEN` in the body is replaced by the
   * token.
   */
  function respondWith({ status, json = {}, faultyBody, ...rest }: MockResponse): void {
    const headers = { date: dateIn(0), ...rest.headers };
    const body = faultyBody ?? json;
    const template = typeof body === "string" ? body : JSON.stringify(body);
    const text = template.replaceAll("TOKEN", fixture.token);
    if (faultyBody === undefined) {
      fixture.forge.override = () => ({ status, headers, json: JSON.parse(text) });
    } else {
      fixture.forge.fault = (_, response) => Boolean(response.writeHead(status, headers).end(text));
    }
  }

  // `refused`: the forge rejected a valid request. `bad-answer`: the response is malformed.
  test.each<[string, MockResponse, string]>([
    ["401", { status: 401, json: { message: "Bad credentials: TOKEN" } }, "unauthorized"],
    [
      "403",
      { status: 403, json: { message: "Resource not accessible by personal access token" } },
      "forbidden",
    ],
    ["403 from a proxy", { status: 403, faultyBody: "<html>TOKEN</html>" }, "forbidden"],
    ["404", { status: 404, json: { message: "Not Found" } }, "not-found"],
    ["422", { status: 422, json: { message: "Validation Failed: TOKEN" } }, "refused"],
    ["410", { status: 410, faultyBody: "" }, "not-found"],
    ["400", { status: 400, faultyBody: { message: { title: ["is TOKEN"] } } }, "refused"],
    ["451", { status: 451, faultyBody: { message: "blocked" } }, "refused"],
    ["500", { status: 500, faultyBody: "<html>TOKEN</html>" }, "unreachable"],
    ["502 from a proxy", { status: 502, faultyBody: "<html>Bad Gateway</html>" }, "unreachable"],
    ["503", { status: 503, faultyBody: "" }, "unreachable"],
    ["504", { status: 504, faultyBody: "" }, "timed-out"],
    [
      "a sign-in page",
      { status: 200, faultyBody: "<!doctype html><title>Sign in</title>TOKEN" },
      "bad-answer",
    ],
    ["truncated JSON", { status: 200, faultyBody: '[{"number": 1, "tok": "TOKEN' }, "bad-answer"],
    [
      "JSON that is not a pull request",
      { status: 201, faultyBody: { number: "1", iid: null } },
      "bad-answer",
    ],
    ["an empty body", { status: 200, faultyBody: "" }, "bad-answer"],
  ])("%s is reported with its error code", async (_title, mockResponse, code) => {
    respondWith(mockResponse);
    const error = await forgeErrorOf(forge.createPullRequest(REQUEST), fixture.token);
    expect(error.code).toBe(code);
    expect(error.message).toMatch(new RegExp(`^${fixture.forge.api}: [^\n]{20,400}$`));
    expect(error.retryAtMs).toBeUndefined();
  });

  // Columns: title, response, and the expected wait in seconds.
  test.each<[string, MockResponse, number]>([
    ["Retry-After in seconds", { status: 429, headers: { "retry-after": "30" } }, 30],
    ["Retry-After as a date", { status: 429, headers: { "retry-after": dateIn(90) } }, 90],
    ["a secondary limit with Retry-After", { status: 403, headers: { "retry-after": "61" } }, 61],
    [
      "a secondary limit without Retry-After",
      {
        status: 403,
        headers: { "x-ratelimit-remaining": "4999", "x-ratelimit-reset": epochSecondsIn(3_000) },
        json: { message: "You have exceeded a secondary rate limit." },
      },
      60,
    ],
    [
      "an exhausted hourly quota",
      {
        status: 403,
        headers: { "x-ratelimit-remaining": "0", "x-ratelimit-reset": epochSecondsIn(1_800) },
        json: { message: "API rate limit exceeded for user ID 1." },
      },
      1800,
    ],
    [
      "GitLab's header",
      {
        status: 429,
        headers: { "ratelimit-remaining": "0", "ratelimit-reset": epochSecondsIn(45) },
        faultyBody: "Retry later",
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
      { status: 503, headers: { "retry-after": "120" }, faultyBody: "<html>" },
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
  ])("a rate limit sets the time to retry: %s", async (_title, mockResponse, seconds) => {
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
      faultyBody: { message: `Bearer abcdefghijklmnop https://u:p@x/ ${message}` },
    });
    const error = await forgeErrorOf(forge.createPullRequest(REQUEST), "abcdefghijklmnop");
    expect(error.message).not.toMatch(/u:p@|[\n\r\u202e]/);
    expect(error.message.length).toBeLessThan(450);
  });
});
