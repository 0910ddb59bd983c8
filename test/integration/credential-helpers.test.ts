import { readFile, writeFile } from "node:fs/promises";
import { join } from "node:path";
import { expect, test } from "vitest";
import { openArtifactOrRepository } from "../../src/adapters/render/artifact/opener.ts";
import { CredentialHelpers } from "../../src/adapters/render/remote/credential-helpers.ts";
import { errorOf } from "../support/git/source-helpers.ts";
import { registryOf, serve, withTokens } from "../support/network/chart-servers.ts";
import { archiveOf } from "../support/network/registry.ts";
import { folderWith } from "../support/stack/render-stack.ts";
import { SYSTEM_CLOCK } from "../support/time/system-ports.ts";

/** Stand-ins. `good` logs each host that it is asked for, and prints the file `login`. */
const HELPERS = {
  "docker-credential-good":
    '#!/bin/sh\nread host; echo "$1 $host" >> "$DIR/runs"; /bin/cat "$DIR/login"',
  "docker-credential-fails": "#!/bin/sh\necho open-sesame; echo open-sesame >&2; exit 1",
  "docker-credential-babbles": "#!/bin/sh\necho open-sesame",
  "docker-credential-hangs": '#!/bin/sh\nuntil [ -e "$DIR/release" ]; do /bin/sleep 0.1; done',
};

async function openHelpers(timeoutMs?: number) {
  const folder = await folderWith({ ...HELPERS, runs: "" });
  const clock = { nowMs: 0 };
  const recorded: string[] = [];
  const credentialHelpers = new CredentialHelpers(
    { PATH: folder, DIR: folder },
    {
      clock: { now: () => clock.nowMs },
      recordCredentials: (values) => recorded.push(...values),
      timeoutMs,
    },
  );
  async function issue(Secret: string, Username = "robot"): Promise<void> {
    await writeFile(join(folder, "login"), JSON.stringify({ Username, Secret }));
  }
  /** Fetches an artifact from `host`, as a stack of its own. */
  async function pull(host: string, helper: string, helperHost = host): Promise<string> {
    const port = Number(helperHost.split(":")[1]);
    const remotes = {
      allowHosts: [{ host: "127.0.0.1" }],
      credentials: [{ host: { host: "127.0.0.1", port }, helper }],
    };
    const source = { url: ".", path: ".", artifact: { url: `oci://${host}/db` } };
    const workDir = await folderWith({});
    const options = { workDir, configFolder: workDir, clock: SYSTEM_CLOCK, remotes };
    return openArtifactOrRepository(source, { ...options, credentialHelpers }, {}).findTip();
  }
  async function readRuns(): Promise<readonly string[]> {
    return (await readFile(join(folder, "runs"), "utf8")).split("\n").slice(0, -1);
  }
  await issue("open-sesame");
  return { folder, clock, recorded, issue, pull, readRuns };
}

/** Like ECR, it asks for a password and has no token service. */
async function serveWithPassword(readLogin: () => string) {
  const registry = registryOf(await archiveOf({ a: "a" }));
  return serve((request, response) => {
    if (request.headers.authorization === `Basic ${btoa(readLogin())}`) registry(request, response);
    else response.writeHead(401, { "www-authenticate": "Basic" }).end();
  });
}

test("stacks share a helper's answer for five minutes, and it is recorded for masking", async () => {
  const { clock, recorded, pull, readRuns } = await openHelpers();
  const { host } = await serve(withTokens(registryOf(await archiveOf({ a: "a" }))));
  const counts = [];
  for (const nowMs of [0, 299_999, 300_000]) {
    clock.nowMs = nowMs;
    await Promise.all([pull(host, "good"), pull(host, "good")]);
    counts.push((await readRuns()).length);
  }
  expect(counts).toEqual([1, 1, 2]);
  expect((await readRuns())[0]).toBe(`get ${host}`);
  expect(recorded).toContain("open-sesame");
});

test("a token that expires is renewed at once, and one that stays refused is one error", async () => {
  const { issue, pull, readRuns } = await openHelpers();
  let login = "robot:open-sesame";
  const { host } = await serveWithPassword(() => login);
  await pull(host, "good");
  login = "00000000-0000-0000-0000-000000000000:refresh";
  await issue("refresh", "<token>");
  await Promise.all([pull(host, "good"), pull(host, "good")]);
  expect(await readRuns()).toHaveLength(2);
  login = "nobody";
  expect(await errorOf(pull(host, "good"))).toContain("HTTP 401; check source.credentials");
});

test.each([
  ["fails", /^unauthorized: source.credentials for \S+: docker-credential-fails failed; to see/],
  ["babbles", /^unauthorized: .* returned no credentials/],
  ["missing", /^unauthorized: .*docker-credential-missing is not installed/],
])("the helper %s is named, without its output", async (helper, message) => {
  const { pull } = await openHelpers();
  const error = await errorOf(pull((await serveWithPassword(() => "")).host, helper));
  expect(error).toMatch(message);
  expect(error).not.toContain("open-sesame");
});

test("a helper that hangs is stopped", async () => {
  const { pull } = await openHelpers(100);
  const { host } = await serveWithPassword(() => "");
  expect(await errorOf(pull(host, "hangs"))).toBe(
    `timed-out: source.credentials for ${host}: docker-credential-hangs timed out after 0.1s; it may be unable to reach the cloud's identity service; to see why, run: echo ${host} | docker-credential-hangs get`,
  );
});

test("a helper that hangs delays no other host", async () => {
  const { folder, pull } = await openHelpers();
  const [first, second] = await Promise.all(
    [1, 2].map(async () => serveWithPassword(() => "robot:open-sesame")),
  );
  const hanging = errorOf(pull(first.host, "hangs"));
  await expect.poll(() => first.authorizations).toHaveLength(1);
  expect(await Promise.race([hanging, pull(second.host, "good")])).toMatch(/^[0-9a-f]{64}$/);
  await writeFile(join(folder, "release"), "");
  expect(await hanging).toContain("returned no credentials");
});

test("another registry cannot obtain a token by naming the helper's host as its token service", async () => {
  const { pull, readRuns } = await openHelpers();
  const trusted = await serve(withTokens(registryOf(await archiveOf({ a: "a" }))));
  const challenge = { "www-authenticate": `Bearer realm="http://${trusted.host}/token"` };
  const other = await serve((_, response) => response.writeHead(401, challenge).end());
  expect(await errorOf(pull(other.host, "good", trusted.host))).toContain("HTTP 401");
  expect([trusted.authorizations, await readRuns()]).toEqual([[undefined], []]);
});
