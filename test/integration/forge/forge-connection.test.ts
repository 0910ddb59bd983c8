import { mkdtemp, rm, writeFile } from "node:fs/promises";
import type { IncomingMessage, ServerResponse } from "node:http";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterAll, beforeAll, beforeEach, describe, expect, test } from "vitest";
import type { ForgePort } from "../../../src/ports/forge-port.ts";
import { forgeErrorOf } from "../../support/forge/forge-error.ts";
import {
  type MockForgeFixture,
  makeGitHubFixture,
  makeGitLabFixture,
} from "../../support/forge/forge-fixture.ts";
import { errorOf } from "../../support/git/source-helpers.ts";

const HEAD = "lockstep/demo/shop-adopt";
const REQUEST = { head: HEAD, base: "main", title: "Adopt", body: "b" };
/**
 * Timeouts for tests in which no response arrives. They are too short for a real response on a slow
 * machine.
 */
const SHORT_TIMEOUTS = { idleTimeoutMs: 300, timeoutMs: 600 };

let folder: string;
beforeAll(async () => {
  folder = await mkdtemp(join(tmpdir(), "forge-faults-"));
});
afterAll(async () => {
  await rm(folder, { recursive: true });
});

describe.each([
  { name: "GitHub", createFixture: makeGitHubFixture },
  { name: "GitLab", createFixture: makeGitLabFixture },
])("the connection to $name", ({ name, createFixture }) => {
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
    // `fault` sees each request first, and returns true if it has sent the response itself.
    fixture.forge.fault = () => false;
    repository = await fixture.makeRepository();
    await fixture.push(repository, HEAD);
    forge = fixture.open(repository);
  });

  test("only reads once the term has ended", async () => {
    const former = fixture.open(repository, { connection: { mayWrite: () => false } });
    await expect(former.createPullRequest(REQUEST)).rejects.toThrow(
      "does not hold the stack's Lease",
    );
    expect(await former.findPullRequest(REQUEST)).toBeUndefined();
  });

  test.each<[string, string, (request: IncomingMessage, response: ServerResponse) => void]>([
    ["a dropped connection", "unreachable", (request) => request.socket.destroy()],
    [
      "a truncated response",
      "unreachable",
      (request, response) => {
        response.writeHead(200, { "content-length": "1000" });
        response.write("[");
        setImmediate(() => request.socket.destroy());
      },
    ],
    ["no response", "timed-out", () => {}],
    [
      "an endless response",
      "timed-out",
      (_request, response) => {
        response.writeHead(200);
        const timer = setInterval(() => response.write(" "), 50);
        response.on("close", () => clearInterval(timer));
      },
    ],
    [
      "a response of 9 MiB",
      // The code for a response that is too large, malformed or wrongly redirected.
      "bad-answer",
      (_request, response) => {
        response.writeHead(200).end(`[${" ".repeat(9 * 1024 * 1024)}]`);
      },
    ],
    [
      "headers of a megabyte",
      "unreachable",
      (_request, response) => {
        response.writeHead(200, { "x-long": "x".repeat(1024 * 1024) }).end("[]");
      },
    ],
  ])("%s fails with %s", async (_title, code, respond) => {
    fixture.forge.fault = (request, response) => {
      respond(request, response);
      return true;
    };
    const limits = code === "timed-out" ? SHORT_TIMEOUTS : {};
    const client = fixture.open(repository, { connection: { limits } });
    expect((await forgeErrorOf(client.findPullRequest(REQUEST), fixture.token)).code).toBe(code);
  });

  test("a redirect to another origin, or to a path outside the API, does not get the token", async () => {
    const other = await createFixture();
    const { origin, pathname } = new URL(fixture.forge.api);
    const tokens: unknown[] = [];
    // Records each Authorization header, and always returns false.
    other.forge.fault = (request) => tokens.push(request.headers.authorization) === 0;
    for (const location of [
      `${other.forge.api}/stolen`,
      `${origin}/users/sign_in?token=hunter2secret`,
      `${origin}${pathname}/../../elsewhere`,
      `//localhost:1/x`,
      "http://localhost:1/x",
      "https://[",
    ]) {
      fixture.forge.fault = (_request, response) => {
        response.writeHead(307, { location }).end();
        return true;
      };
      fixture.forge.requests.splice(0);
      const error = await forgeErrorOf(forge.createPullRequest(REQUEST), fixture.token);
      expect(error.code).toBe("bad-answer");
      expect(error.message).not.toContain("hunter2secret");
      expect(fixture.forge.requests).toHaveLength(1);
    }
    expect(tokens).toEqual([]);
    await other.close();
  });

  test.each([301, 307, 308])("a redirect within the API is followed: %s", async (status) => {
    let isFirst = true;
    fixture.forge.fault = (request, response) => {
      if (!isFirst) return false;
      isFirst = false;
      response.writeHead(status, { location: request.url ?? "" }).end("{}");
      return true;
    };
    expect((await forge.createPullRequest(REQUEST)).number).toBe(1);
  });

  test("a redirect loop is an error", async () => {
    fixture.forge.fault = (request, response) => {
      response.writeHead(302, { location: request.url ?? "" }).end();
      return true;
    };
    fixture.forge.requests.splice(0);
    expect((await forgeErrorOf(forge.findPullRequest(REQUEST), fixture.token)).code).toBe(
      "bad-answer",
    );
    // The request itself, and the three redirects that the client follows.
    expect(fixture.forge.requests).toHaveLength(4);
  });

  test("endless pagination stops at a limit", async () => {
    fixture.forge.fault = (_request, response) => {
      response.writeHead(200, { link: `<${fixture.forge.api}/x?page=2>; rel="next"` }).end("[{}]");
      return true;
    };
    fixture.forge.requests.splice(0);
    expect(await forge.findPullRequest(REQUEST)).toBeUndefined();
    expect(fixture.forge.requests).toHaveLength(20);
  });

  test("a token file is read at each use, and the token is never shown", async () => {
    const tokenFile = join(folder, `token-${name}`);
    const client = fixture.open(repository, { config: { tokenFile } });
    expect(await errorOf(client.findPullRequest(REQUEST))).toBe(
      `unauthorized: the token file ${tokenFile} cannot be read`,
    );
    await writeFile(tokenFile, "an-old-token\n");
    expect((await forgeErrorOf(client.findPullRequest(REQUEST), "an-old-token")).code).toBe(
      "unauthorized",
    );
    await writeFile(tokenFile, `${fixture.token}\n`);
    expect(await client.findPullRequest(REQUEST)).toBeUndefined();
    await writeFile(tokenFile, "two lines\nof hunter2secret");
    const error = await forgeErrorOf(client.findPullRequest(REQUEST), "hunter2secret");
    expect(error.code).toBe("unauthorized");
  });

  test("reports an unset variable, an untrusted certificate and a missing CA file", async () => {
    const withoutToken = fixture.open(repository, { connection: { token: undefined } });
    expect(await errorOf(withoutToken.findPullRequest(REQUEST))).toBe(
      "unauthorized: the environment variable FORGE_TOKEN (reports.pullRequest.tokenEnv) is not set: set it to the forge's token",
    );
    const withoutCa = fixture.open(repository, { config: { caFile: undefined } });
    expect(await errorOf(withoutCa.findPullRequest(REQUEST))).toMatch(
      /^unreachable: .*the server's certificate is not trusted/,
    );
    const caFile = join(folder, `ca-${name}.pem`);
    const withMissingCa = fixture.open(repository, { config: { caFile } });
    expect(await errorOf(withMissingCa.findPullRequest(REQUEST))).toBe(
      `unreachable: the CA file ${caFile} cannot be read: check reports.pullRequest.caFile`,
    );
    await writeFile(caFile, "no certificate");
    expect(await errorOf(withMissingCa.findPullRequest(REQUEST))).toMatch(/^unreachable: /);
  });

  test("uses the proxy for hosts that are not in NO_PROXY", async () => {
    const httpsProxy = "http://127.0.0.1:1";
    const proxied = fixture.open(repository, { connection: { httpsProxy } });
    expect(await errorOf(proxied.findPullRequest(REQUEST))).toMatch(/^unreachable: /);
    const direct = fixture.open(repository, { connection: { httpsProxy, noProxy: "localhost" } });
    expect(await direct.findPullRequest(REQUEST)).toBeUndefined();
  });

  test("a closed client sends no request", async () => {
    await forge.close();
    expect((await forgeErrorOf(forge.findPullRequest(REQUEST), fixture.token)).code).toBe(
      "unreachable",
    );
    await forge.close();
  });
});
