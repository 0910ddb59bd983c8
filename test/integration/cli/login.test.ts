import { once } from "node:events";
import { mkdtemp, readdir, readFile, rm, stat } from "node:fs/promises";
import { createServer, type RequestListener } from "node:http";
import { createServer as createSecureServer } from "node:https";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { beforeEach, describe, expect, onTestFinished, test } from "vitest";
import { createSystemClock } from "../../../src/adapters/clock/system-clock.ts";
import { sha256Base64Url } from "../../../src/adapters/digest/digests.ts";
import { openPageClient } from "../../../src/adapters/page/client.ts";
import { parseArguments } from "../../../src/cli/arguments/parser.ts";
import { runCommand } from "../../../src/cli/dispatch.ts";
import { PLAIN } from "../../../src/cli/terminal/palette.ts";
import { startPageServer } from "../../../src/web/page-server.ts";
import { fakeView } from "../../support/agent/fake-view.ts";
import { NOW_MS, stackStatus } from "../../support/documents/status-builder.ts";
import { makeCertificate } from "../../support/network/make-certificate.ts";
import { eventually } from "../../support/runner/eventually.ts";
import { pageOf, pageStack } from "../../support/web/page-builder.ts";
import { startRoundRobin } from "../../support/web/round-robin.ts";

const HOUR_MS = 3_600_000;

let home = "";
beforeEach(async () => {
  home = await mkdtemp(join(tmpdir(), "lockstep-login-"));
  return async () => rm(home, { recursive: true, force: true });
});

/** Starts a command in this process. Its result is the exit code, or the error's code and message. */
function start(commandLine: string, variables: Record<string, string> = {}) {
  const output = { text: "" };
  function write(text: string): void {
    output.text += text;
  }
  const options = { clock: createSystemClock(), recordCredentials() {} };
  const context = {
    openPage: async (address) =>
      openPageClient(address, options, { XDG_CONFIG_HOME: home, ...variables }),
    stdout: write,
    stderr: { write, palette: PLAIN },
    palette: PLAIN,
    log: {},
    now: Date.now,
    sha256: sha256Base64Url,
    signal: new AbortController().signal,
  };
  const result = runCommand(parseArguments(commandLine.split(" "), "0").value, context).catch(
    ({ code, message }) => `${code}: ${message}`,
  );
  return { output, result };
}

/** Two replicas that share only the Secret of their sessions. */
async function serveReplicas() {
  const world = { nowMs: NOW_MS, secret: undefined, reviewed: [] as string[] };
  const login = {
    config: { audiences: [], oidc: { sessionLength: 10 * HOUR_MS } },
    agent: { name: "lockstep", namespace: "lockstep-system" },
    log: { info() {}, warn() {} },
    provider: {
      begin: async () => ({ url: "/login/callback", secret: "verifier" }),
      finish: async () => ({ identity: { username: "ada", groups: [] }, endsAtMs: NOW_MS + 1000 }),
    },
    reviews: {
      reviewToken: async (token) => void world.reviewed.push(token),
      isAllowed: async () => true,
    },
    cluster: {
      read: async () =>
        world.secret ? { kind: "present", object: world.secret } : { kind: "absent" },
      async apply({ body }) {
        world.secret = body;
      },
    },
  };
  const options = {
    view: fakeView(pageOf(pageStack(stackStatus({ name: "cart" })))).view,
    assets: new Map(),
    now: () => world.nowMs,
    login,
    queries: async () => ({ ok: true, value: { stacks: [] } }),
  };
  const replicas = await Promise.all(
    [1, 2].map(async () => startPageServer({ host: "127.0.0.1", port: 0 }, options)),
  );
  const proxy = await startRoundRobin(replicas.map(({ port }) => port));
  for (const each of [proxy, ...replicas]) onTestFinished(async () => each.close());
  const url = `http://127.0.0.1:${proxy.port}`;

  /** Follows a link as a browser does, and presses the button. @returns where the browser goes next. */
  async function confirm(link: string): Promise<URL> {
    let [address, cookie] = [link, ""];
    for (;;) {
      const { headers } = await fetch(address, { redirect: "manual", headers: { cookie } });
      cookie = headers.get("set-cookie")?.split(";")[0] ?? cookie;
      if (!headers.has("location")) break;
      address = new URL(headers.get("location") ?? "", url).href;
    }
    const { headers } = await fetch(address, { method: "POST", headers: { cookie, origin: url } });
    return new URL(headers.get("refresh")?.replace("0; url=", "") ?? "");
  }
  async function logIn() {
    const { output, result } = start(`login ${url} --no-browser`);
    await eventually("the link is printed", async () => output.text.includes("challenge="));
    const callback = await confirm(/http\S+/.exec(output.text)?.[0] ?? "");
    expect((await fetch(`${callback.origin}/?code=other&state=other`)).status).toBe(404);
    await fetch(callback);
    expect(await result).toBe(0);
    const [name] = await readdir(join(home, "lockstep/logins"));
    const path = join(home, "lockstep/logins", name);
    return { text: output.text, path, token: JSON.parse(await readFile(path, "utf8")).token };
  }
  return { world, url, confirm, logIn };
}

async function listen(
  handle: RequestListener,
  tls?: { cert: Buffer; key: Buffer },
): Promise<string> {
  const server = tls ? createSecureServer(tls, handle) : createServer(handle);
  await once(server.listen(0, "127.0.0.1"), "listening");
  onTestFinished(() => server.close().closeAllConnections());
  return `${tls ? "https" : "http"}://127.0.0.1:${server.address().port}`;
}

describe("login", () => {
  test("works across replicas, for one server, and as long as a session", async () => {
    const { world, url, logIn } = await serveReplicas();
    expect(await start(`history --server ${url}`).result).toContain(`run "lockstep login ${url}"`);
    const { text, path, token } = await logIn();
    expect(text).toContain(`logged in to ${url} as ada`);
    expect(text + JSON.stringify(world.secret)).not.toContain(token);
    expect((await stat(path)).mode & 0o777).toBe(0o600);
    const sent: unknown[] = [];
    const other = await listen(({ headers }, response) => {
      sent.push(headers.authorization);
      response.end();
    });
    expect(await start(`history --server ${other}`).result).toMatch(/^bad-answer/);
    expect(sent).toEqual([undefined]);
    world.nowMs += 10 * HOUR_MS - 1;
    for (const _ of [1, 2]) expect(await start(`history --server ${url}`).result).toBe(0);
    world.nowMs += 1;
    expect(await start(`history --server ${url}`).result).toMatch(/^not-logged-in/);
    expect(world.reviewed).toEqual([]);
  });

  test("ends with logout, also for a copy of the token", async () => {
    const { world, url, logIn } = await serveReplicas();
    const { path, token } = await logIn();
    expect(await start(`logout ${url}`).result).toBe(0);
    await expect(stat(path)).rejects.toThrow("ENOENT");
    world.nowMs += 3_000;
    const { result } = start(`history --server ${url}`, { LOCKSTEP_TOKEN: token });
    expect(await result).toContain("does not accept LOCKSTEP_TOKEN");
  });

  test("sends its code only to loopback, and it works once, soon and with the verifier", async () => {
    const { world, url, confirm } = await serveReplicas();
    const query = `state=${"s".repeat(16)}&challenge=${sha256Base64Url("mine")}`;
    async function redeem(code: string | null, verifier = "mine"): Promise<number> {
      const body = JSON.stringify({ code, verifier });
      return (await fetch(`${url}/login/cli/token`, { method: "POST", body })).status;
    }
    expect((await fetch(`${url}/login/cli?port=1@example.invalid&${query}`)).status).toBe(400);
    const callback = await confirm(`${url}/login/cli?port=4000&${query}`);
    expect(callback.origin).toBe("http://127.0.0.1:4000");
    const code = callback.searchParams.get("code");
    expect(await redeem(code, "another")).toBe(400);
    expect(await redeem(`${code}0`)).toBe(400);
    expect([await redeem(code), await redeem(code), await redeem(code)]).toEqual([200, 400, 400]);
    const late = await confirm(`${url}/login/cli?port=4000&${query}`);
    world.nowMs += 60_000;
    expect(await redeem(late.searchParams.get("code"))).toBe(400);
  });
});

describe("the token", () => {
  const variables = { LOCKSTEP_TOKEN: "t0ken" };

  test("follows no redirect", async () => {
    const paths: unknown[] = [];
    const url = await listen((request, response) => {
      paths.push(request.url);
      response.writeHead(307, { location: "/elsewhere" }).end("{}");
    });
    expect(await start(`status --server ${url}`, variables).result).toContain(
      "follows no redirect",
    );
    expect(paths).toHaveLength(1);
  });

  test("goes to a server with a private CA only if that is named", async () => {
    const { caFile, keyFile } = await makeCertificate(home);
    const sent: unknown[] = [];
    const url = await listen(
      ({ headers }, response) => {
        sent.push(headers.authorization);
        response.end('{"protocol":1,"ok":true,"value":{"stacks":[]}}');
      },
      { cert: await readFile(caFile), key: await readFile(keyFile) },
    );
    expect(await start(`history --server ${url}`, variables).result).toMatch(
      /^untrusted.*--ca-file/,
    );
    expect(await start(`history --server ${url} --ca-file ${caFile}`, variables).result).toBe(0);
    expect(sent).toEqual(["Bearer t0ken"]);
  });
});

test.each([
  ["status --server http://lockstep.example", "", "would send the token unencrypted"],
  ["status", "http://127.0.0.1.example", "would send the token unencrypted"],
  [
    "status --server https://ada:secret@lockstep.example",
    "",
    "is not the address of a status page",
  ],
  ["status --server https://lockstep.example/stacks", "", "is not the address of a status page"],
  ["status --context production", "https://a.example", "cannot be combined with LOCKSTEP_SERVER"],
  ["sync --one-pass --server https://a.example", "", "cannot be combined with --server"],
  ["sync ./deploy", "https://a.example", "a URL or folder cannot be combined with LOCKSTEP_SERVER"],
  ["drift --server https://a.example", "", "does not apply to drift"],
  ["plan ./a --server https://a.example", "", "a URL or folder cannot be combined with --server"],
  ["status --ca-file ca.pem", "", "needs --server"],
  ["login", "", "login is missing the argument <url>"],
  ["validate --config a.yaml", "not a URL", undefined],
  ["status --server http://[::1]:8080/", "not a URL", undefined],
])("%s with the variable %j: %s", (commandLine, variable, what) => {
  const parsed = parseArguments(commandLine.split(" "), "0", variable);
  expect(parsed.problems?.map((each) => each.what)).toEqual(what && [what]);
});
