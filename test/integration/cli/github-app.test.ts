import { generateKeyPairSync, verify } from "node:crypto";
import { mkdtemp, rm, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { expect, onTestFinished, test } from "vitest";
import { openAppLogins } from "../../../src/adapters/forge/app-logins.ts";
import { openForge, openGitHubApp } from "../../../src/adapters/forge/connection.ts";
import { ServerSecrets } from "../../../src/adapters/http/server-secrets.ts";
import { configMapText } from "../../support/agent/fake-stack.ts";
import { lockstep } from "../../support/cli/run-lockstep.ts";
import { type MockResponse, startMockForge } from "../../support/forge/mock-forge.ts";
import { GITHUB } from "../../support/forge/mock-github.ts";
import { commitFiles, git } from "../../support/git/git-repository.ts";
import { startGitServer } from "../../support/git/git-server.ts";
import { SECRET_REF, secretReaderOf } from "../../support/network/secrets.ts";

/** An installation token, in the format `ghs_<app id>_<JWT>`. */
const TOKEN = `ghs_7_eyJhbGciOiJFUzI1NiJ9.${"p".repeat(400)}.${"s".repeat(86)}`;
const KEYS = generateKeyPairSync("rsa", { modulusLength: 2048 });
const PEM = KEYS.privateKey.export({ type: "pkcs1", format: "pem" });
const APP = { appId: 7, privateKeyFile: "app.pem" };
const CLIENT_ID = "Iv23liExample";
const TOKEN_REQUEST = "POST /api/v3/app/installations/42/access_tokens";

function isAppJwt(jwt: string, nowMs: number): boolean {
  const [header, payload, signature = ""] = jwt.split(".");
  const signed = Buffer.from(`${header}.${payload}`);
  if (!verify("sha256", signed, KEYS.publicKey, Buffer.from(signature, "base64url"))) return false;
  const { iss, iat, exp } = JSON.parse(Buffer.from(payload, "base64url").toString());
  const now = nowMs / 1_000;
  return [APP.appId, CLIENT_ID].includes(iss) && iat <= now && exp > now && exp <= now + 600;
}

/** Starts a real Git server that also mocks GitHub's API. */
async function openGitHub() {
  const folder = await mkdtemp(join(tmpdir(), "github-app-"));
  await writeFile(join(folder, "app.pem"), PEM);
  const server = await startGitServer({ root: folder, user: "x-access-token", token: TOKEN });
  const forge = await startMockForge({ ...GITHUB, isAuthorized: () => true }, TOKEN);
  onTestFinished(async () => {
    await server.close();
    await rm(folder, { recursive: true });
    await forge.close();
  });
  const clock = { aheadMs: 0, now: () => Date.now() + clock.aheadMs };
  forge.override = ({ method, path, headers }): MockResponse | undefined => {
    const bearer = headers.authorization?.slice("Bearer ".length) ?? "";
    if (bearer === TOKEN) {
      const message = "Resource not accessible by integration";
      return path === "/user" ? { status: 403, json: { message } } : undefined;
    }
    if (!isAppJwt(bearer, clock.now())) {
      return { status: 401, json: { message: `Bad credentials ${bearer}` } };
    }
    if (path === "/repos/team/shop/installation") return { status: 200, json: { id: 42 } };
    return `${method} ${GITHUB.base}${path}` === TOKEN_REQUEST
      ? { status: 201, json: { token: TOKEN } }
      : { status: 404, json: GITHUB.notFoundBody };
  };
  server.intercept = (request, response) => {
    const isForApi = request.url?.startsWith(GITHUB.base) === true;
    if (isForApi) forge.handle(request, response);
    return isForApi;
  };
  const config = {
    ...APP,
    api: `${server.url}/api/v3`,
    repository: "team/shop",
    caFile: server.caFile,
  };
  const recorded: string[] = [];
  function openApp(changes = {}) {
    return openGitHubApp(
      { ...config, ...changes },
      { configFolder: folder, now: clock.now, recordCredentials: (all) => recorded.push(...all) },
    );
  }
  return { folder, server, forge, config, clock, openApp, recorded };
}

test("the app's key and its installation token are recorded as credentials", async () => {
  const { openApp, recorded } = await openGitHub();
  await openApp().readToken();
  expect(new Set(recorded)).toEqual(new Set([PEM.trim(), TOKEN]));
});

test("a URL and a GitHub App are enough to sync and to post the commit status", async () => {
  const { folder, server, forge } = await openGitHub();
  await git(folder, ["init", "--bare", "-b", "main", "team/shop.git"]);
  const commit = await commitFiles(join(folder, "team/shop.git"), {
    files: { "a.yaml": configMapText("a", "1") },
  });
  const repository = forge.addRepository("team/shop");
  repository.branches.set("main", commit);
  const source = { url: `${server.url}/team/shop.git`, caFile: server.caFile, githubApp: APP };
  const stacks = [{ name: "shop", source, reports: { pullRequest: {} } }];
  await writeFile(
    join(folder, "agent.config.yaml"),
    JSON.stringify({ cluster: { name: "demo", connect: "embedded" }, stacks }),
  );
  const result = await lockstep(["sync"], { folder });
  expect(result).toMatchObject({ code: 0, stderr: expect.not.stringContaining("cannot") });
  expect(repository.statuses[0]).toMatchObject({ commit, state: "success" });
  expect(JSON.stringify(result)).not.toContain(TOKEN);
});

test("Flux's Secret of an app logs in by its id or client id, but only at the repository's own server", async () => {
  const { folder, server } = await openGitHub();
  const login: Record<string, string> = { githubAppID: "7", githubAppPrivateKey: PEM };
  const secrets = new ServerSecrets(
    "source",
    `${server.url}/team/shop.git`,
    { secretRef: SECRET_REF },
    {
      readSecret: secretReaderOf({ login }),
      ...openAppLogins({ caFile: server.caFile }, { configFolder: folder }),
    },
  );
  const authorization = `Basic ${btoa(`x-access-token:${TOKEN}`)}`;
  expect(await secrets.readAuthorization()).toBe(authorization);
  expect(await secrets.readAuthorization()).toBe(authorization);
  expect(server.requests.splice(0)).toHaveLength(2);
  login["githubAppInstallationID"] = "42";
  expect(await secrets.readAuthorization()).toBe(authorization);
  expect(server.requests).toEqual([TOKEN_REQUEST]);
  delete login["githubAppID"];
  login["githubAppClientID"] = `${CLIENT_ID}\n`;
  expect(await secrets.readAuthorization()).toBe(authorization);
  login["githubAppBaseURL"] = `${(await openGitHub()).server.url}/api/v3`;
  await expect(secrets.readAuthorization()).rejects.toThrow(
    "needs a githubAppBaseURL on the server",
  );
});

test("another app's comment is not taken for a preview, even with Lockstep's marker", async () => {
  const { folder, forge, config } = await openGitHub();
  const comments = [
    { id: 1, user: { type: "Bot" }, performed_via_github_app: { id: APP.appId } },
    { id: 2, user: { type: "Bot" }, performed_via_github_app: { id: 8 } },
    { id: 3, user: { type: "User" }, performed_via_github_app: { id: APP.appId } },
    { id: 4, user: { type: "Bot" }, performed_via_github_app: null },
    { id: 5, user: null },
  ].map((each) => ({ ...each, body: "marker" }));
  const { override } = forge;
  forge.override = (request) => override(request) ?? { status: 200, json: comments };
  const client = openForge(
    { ...config, forge: "github", githubApp: config },
    { configFolder: folder },
  );
  onTestFinished(async () => client.close());
  // Only a bot's comment counts, and only if it names our app (1) or no app (4).
  expect((await client.previews.listComments(1, "marker")).map(({ id }) => id)).toEqual([1, 4]);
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
  // A failed token request is cached for five seconds.
  clock.aheadMs = 5_000;
  expect(await app.readToken()).toBe(TOKEN);
});
