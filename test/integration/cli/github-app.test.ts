import { generateKeyPairSync, verify } from "node:crypto";
import { mkdtemp, rm, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { expect, onTestFinished, test } from "vitest";
import { openGitHubApp } from "../../../src/adapters/forge/connection.ts";
import { configMapText } from "../../support/agent/fake-stack.ts";
import { lockstep } from "../../support/cli/run-lockstep.ts";
import { commitFiles, git } from "../../support/git/git-repository.ts";
import { startGitServer } from "../../support/git/git-server.ts";

const TOKEN = "installation-t0ken";
const KEYS = generateKeyPairSync("rsa", { modulusLength: 2048 });
const PEM = KEYS.privateKey.export({ type: "pkcs1", format: "pem" });
const APP = { appId: 7, privateKeyFile: "app.pem" };
const TOKEN_REQUEST = "POST /api/v3/app/installations/42/access_tokens";

function isAppJwt(jwt: string, nowMs: number): boolean {
  const [header, payload, signature = ""] = jwt.split(".");
  const signed = Buffer.from(`${header}.${payload}`);
  if (!verify("sha256", signed, KEYS.publicKey, Buffer.from(signature, "base64url"))) return false;
  const { iss, iat, exp } = JSON.parse(Buffer.from(payload, "base64url").toString());
  const now = nowMs / 1_000;
  return iss === APP.appId && iat <= now && exp > now && exp <= now + 600;
}

/** Starts a real Git server that also mocks GitHub's API. */
async function openGitHub() {
  const folder = await mkdtemp(join(tmpdir(), "github-app-"));
  await writeFile(join(folder, "app.pem"), PEM);
  const server = await startGitServer({ root: folder, user: "x-access-token", token: TOKEN });
  onTestFinished(async () => {
    await server.close();
    await rm(folder, { recursive: true });
  });
  const clock = { aheadMs: 0, now: () => Date.now() + clock.aheadMs };
  function respond(requestLine: string, bearer: string): [number, object] {
    if (bearer === TOKEN) return [200, []];
    if (!isAppJwt(bearer, clock.now())) return [401, { message: `Bad credentials ${bearer}` }];
    if (requestLine === "GET /api/v3/repos/team/shop/installation") return [200, { id: 42 }];
    return requestLine === TOKEN_REQUEST
      ? [201, { token: TOKEN }]
      : [404, { message: "Not Found" }];
  }
  server.intercept = ({ method, url = "", headers }, response) => {
    if (!url.startsWith("/api/")) return false;
    const [status, body] = respond(`${method} ${url}`, headers.authorization?.slice(7) ?? "");
    return Boolean(response.writeHead(status).end(JSON.stringify(body)));
  };
  const config = {
    ...APP,
    api: `${server.url}/api/v3`,
    repository: "team/shop",
    caFile: server.caFile,
  };
  function openApp(changes = {}) {
    return openGitHubApp({ ...config, ...changes }, { configFolder: folder, now: clock.now });
  }
  return { folder, server, clock, openApp };
}

test("a URL and a GitHub App are enough to sync and to post the commit status", async () => {
  const { folder, server } = await openGitHub();
  await git(folder, ["init", "--bare", "-b", "main", "team/shop.git"]);
  const commit = await commitFiles(join(folder, "team/shop.git"), {
    files: { "a.yaml": configMapText("a", "1") },
  });
  const source = { url: `${server.url}/team/shop.git`, caFile: server.caFile, githubApp: APP };
  const stacks = [{ name: "shop", source, reports: { pullRequest: {} } }];
  await writeFile(
    join(folder, "agent.config.yaml"),
    JSON.stringify({ cluster: { name: "demo", connect: "embedded" }, stacks }),
  );
  const result = await lockstep(["sync"], { folder });
  expect(result).toMatchObject({ code: 0, stderr: expect.not.stringContaining("cannot") });
  expect(server.requests).toContain(`POST /api/v3/repos/team/shop/statuses/${commit}`);
  expect(JSON.stringify(result)).not.toContain(TOKEN);
});

test("a token is shared by concurrent requests, and renewed after ten minutes", async () => {
  const { server, clock, openApp } = await openGitHub();
  const app = openApp();
  const counts = [];
  for (const minutes of [0, 9, 10]) {
    clock.aheadMs = minutes * 60_000;
    expect(await Promise.all([app.readToken(), app.readGitToken()])).toEqual([TOKEN, TOKEN]);
    counts.push(server.requests.filter((requestLine) => requestLine === TOKEN_REQUEST).length);
  }
  expect(counts).toEqual([1, 1, 2]);
});

test.each([
  [{ appId: 8 }, "check source.githubApp.appId"],
  [{ repository: "team/other" }, "install the app"],
  [{ privateKeyFile: "missing.pem" }, "missing.pem cannot be read"],
])("%j fails with: %s", async (changes, advice) => {
  const { openApp } = await openGitHub();
  const error = await openApp(changes)
    .readGitToken()
    .catch((thrown) => thrown);
  expect(error).toMatchObject({
    name: "SourceError",
    code: "unauthorized",
    message: expect.stringContaining(advice),
  });
  // Every JWT starts with "eyJ".
  expect(error.message).not.toContain("eyJ");
});

test("an invalid key is reported, and its replacement needs no restart", async () => {
  const { folder, clock, openApp } = await openGitHub();
  const app = openApp();
  await writeFile(join(folder, "app.pem"), "not a key");
  await expect(app.readToken()).rejects.toThrow("is not an RSA private key");
  await writeFile(join(folder, "app.pem"), PEM);
  clock.aheadMs = 5_000;
  expect(await app.readToken()).toBe(TOKEN);
});
