import { mkdtemp, readFile, rm, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { describe, expect, onTestFinished, test, vi } from "vitest";
import { CredentialCache } from "../../../../../src/adapters/kubernetes/credentials/cache.ts";
import {
  type Credentials,
  loadCredentials,
} from "../../../../../src/adapters/kubernetes/credentials/credentials.ts";
import { ClusterError } from "../../../../../src/core/model/base/errors.ts";

const KUBECONFIG_WITHOUT_USERS = `
clusters:
  - name: c
    cluster: { server: "https://api.example:6443/base/", insecure-skip-tls-verify: true, tls-server-name: other, proxy-url: "http://proxy:3128" }
contexts:
  - { name: x, context: { cluster: c, user: u } }
current-context: x
`;

describe("loadCredentials", () => {
  test.each([
    { user: "token: secret", headers: { authorization: "Bearer secret" } },
    { user: "tokenFile: token", headers: { authorization: "Bearer from-file" } },
    { user: "{ token: wins, tokenFile: token }", headers: { authorization: "Bearer wins" } },
    { user: "{ username: ann, password: pw }", headers: { authorization: "Basic YW5uOnB3" } },
    {
      user: "{ token: secret, as: shop, as-groups: [a, b] }",
      headers: {
        authorization: "Bearer secret",
        "impersonate-user": "shop",
        "impersonate-group": ["a", "b"],
      },
    },
  ])("builds the request headers for the user $user", async ({ user, headers }) => {
    const folder = await temporaryFolder();
    await writeFile(join(folder, "token"), "from-file\n");
    const credentials = await loadFrom(
      folder,
      `${KUBECONFIG_WITHOUT_USERS}users:\n  - { name: u, user: ${withBraces(user)} }\n`,
    );
    expect(credentials).toEqual({
      context: "x",
      server: "https://api.example:6443/base",
      tls: { rejectUnauthorized: false, servername: "other" },
      headers,
      proxyUrl: "http://proxy:3128",
    });
  });

  test("plain http, as kubectl proxy serves it, needs no credentials", async () => {
    const text = KUBECONFIG_WITHOUT_USERS.replace(
      /server: "[^"]*"/,
      'server: "http://127.0.0.1:8001"',
    );
    const credentials = await loadFrom(
      await temporaryFolder(),
      `${text}users: [{ name: u, user: {} }]\n`,
    );
    expect([credentials.server, credentials.headers]).toEqual(["http://127.0.0.1:8001", {}]);
  });

  test("several files are merged, and the first current context wins", async () => {
    const folder = await temporaryFolder();
    const [first, second] = [join(folder, "first"), join(folder, "second")];
    await writeFile(first, KUBECONFIG_WITHOUT_USERS);
    await writeFile(
      second,
      "users:\n  - { name: u, user: { token: t } }\ncurrent-context: other\n",
    );
    const credentials = await loadCredentials({
      kind: "kubeconfig",
      files: [first, second],
      context: undefined,
    });
    expect(credentials.headers).toEqual({ authorization: "Bearer t" });
  });

  test.each([
    {
      what: "an unknown context",
      context: "y",
      text: KUBECONFIG_WITHOUT_USERS,
      message: 'context "y" does not exist or has no cluster (available contexts: x)',
    },
    {
      what: "a missing current context",
      context: undefined,
      text: "clusters: []\n",
      message:
        "no current context is set (it has no contexts); select one with --context or cluster.context",
    },
    {
      what: "an empty file",
      context: undefined,
      text: "\n",
      message: "the file is empty; correct the file",
    },
    {
      what: "invalid YAML",
      context: undefined,
      text: "a: [",
      message: "invalid YAML at line 1",
    },
    {
      what: "an invalid server URL",
      context: undefined,
      text: KUBECONFIG_WITHOUT_USERS.replace(/server: "[^"]*"/, 'server: "nowhere"'),
      message: 'invalid API server URL ("nowhere")',
    },
  ])("reports $what", async ({ context, text, message }) => {
    const folder = await temporaryFolder();
    const path = join(folder, "kubeconfig");
    await writeFile(path, text);
    const load = loadCredentials({ kind: "kubeconfig", files: [path], context });
    await expect(load).rejects.toThrow(ClusterError);
    await expect(load).rejects.toThrow(`kubeconfig ${path}: ${message}`);
  });

  test("reports a missing file", async () => {
    const load = loadCredentials({
      kind: "kubeconfig",
      files: ["/no/such/file"],
      context: undefined,
    });
    await expect(load).rejects.toThrow(
      "kubeconfig /no/such/file: there is no such file; name a kubeconfig with --kubeconfig, cluster.kubeconfig",
    );
  });

  test("rejects in-cluster credentials outside a pod, and suggests a kubeconfig", async () => {
    await expect(loadCredentials({ kind: "in-cluster" })).rejects.toThrow(
      "cluster.connect is in-cluster, but this process is not running in a pod (KUBERNETES_SERVICE_HOST and KUBERNETES_SERVICE_PORT are not both set): set cluster.connect to kubeconfig",
    );
  });

  test("reports a missing token file as such, not as a missing kubeconfig", async () => {
    const text = `${KUBECONFIG_WITHOUT_USERS}users:\n  - { name: u, user: { tokenFile: nowhere } }\n`;
    await expect(loadFrom(await temporaryFolder(), text)).rejects.toThrow(
      /^token file .*nowhere: there is no such file; correct users\[\]\.user\.tokenFile/,
    );
  });

  test("runs an exec plugin once for a token that never expires, and again after the token is rejected", async () => {
    const folder = await temporaryFolder();
    const log = join(folder, "calls");
    const plugin = join(folder, "plugin.sh");
    const execCredential =
      '{"apiVersion":"client.authentication.k8s.io/v1","kind":"ExecCredential","status":{"token":"t"}}';
    await writeFile(plugin, `#!/bin/sh\necho call >> ${log}\necho '${execCredential}'\n`, {
      mode: 0o755,
    });
    const path = join(folder, "kubeconfig");
    const exec = `{ apiVersion: client.authentication.k8s.io/v1, command: ${plugin} }`;
    await writeFile(
      path,
      `${KUBECONFIG_WITHOUT_USERS}users: [{ name: u, user: { exec: ${exec} } }]\n`,
    );
    const cache = new CredentialCache(async () =>
      loadCredentials({ kind: "kubeconfig", files: [path], context: undefined }),
    );
    const results = await Promise.all(Array.from({ length: 20 }, async () => cache.get()));
    expect(new Set(results.map((each) => each.headers["authorization"]))).toEqual(
      new Set(["Bearer t"]),
    );
    expect(await readFile(log, "utf8")).toBe("call\n");
    cache.drop(await cache.get());
    await cache.get();
    expect(await readFile(log, "utf8")).toBe("call\ncall\n");
  });

  test("reports an exec plugin that does not exist", async () => {
    const exec = "{ apiVersion: client.authentication.k8s.io/v1, command: /no/such/plugin }";
    const text = `${KUBECONFIG_WITHOUT_USERS}users: [{ name: u, user: { exec: ${exec} } }]\n`;
    const load = loadFrom(await temporaryFolder(), text);
    await expect(load).rejects.toThrow("cannot obtain credentials: spawn /no/such/plugin ENOENT");
  });
});

test("the first definition wins, and missing files, empty files and unused contexts are ignored", async () => {
  const folder = await temporaryFolder();
  const files = ["missing", "empty", "first", "second"].map((name) => join(folder, name));
  await writeFile(files[1], "");
  await writeFile(
    files[2],
    KUBECONFIG_WITHOUT_USERS.replace("http://proxy:3128", "").replace(
      "contexts:",
      "contexts:\n  - { name: unused, context: {} }",
    ),
  );
  await writeFile(files[3], KUBECONFIG_WITHOUT_USERS.replace("api.example", "other.example"));
  expect(await loadCredentials({ kind: "kubeconfig", files, context: undefined })).toMatchObject({
    server: "https://api.example:6443/base",
    proxyUrl: undefined,
  });
});

test.each([
  [{ https_proxy: "proxy:3128" }, "proxy:3128"],
  [{ HTTPS_PROXY: "proxy:3128", NO_PROXY: "192.0.2.0/24" }, undefined],
  [{ HTTP_PROXY: "proxy:3128" }, undefined],
])("with the environment %j, the proxy for an HTTPS cluster is %s", async (env, proxyUrl) => {
  const path = join(await temporaryFolder(), "kubeconfig");
  await writeFile(
    path,
    KUBECONFIG_WITHOUT_USERS.replace("http://proxy:3128", "").replace("api.example", "192.0.2.1"),
  );
  const host = { env, stderr: process.stderr };
  expect(
    await loadCredentials({ kind: "kubeconfig", files: [path], context: undefined }, { host }),
  ).toMatchObject({ proxyUrl });
});

test("an OIDC auth provider supplies its unexpired token", async () => {
  // A JWT with an empty header (`e30` is `{}`) and a distant expiry.
  const token = `e30.${Buffer.from('{"exp":99999999999}').toString("base64url")}.x`;
  const text = `${KUBECONFIG_WITHOUT_USERS}users: [{ name: u, user: { auth-provider: { name: oidc, config: { id-token: ${token} } } } }]`;
  expect((await loadFrom(await temporaryFolder(), text)).headers).toEqual({
    authorization: `Bearer ${token}`,
  });
}, 30_000);

test.each([
  ["gcp", "gke-gcloud-auth-plugin"],
  ["azure", "kubelogin"],
])("the auth provider %s is refused with the name of its successor", async (name, plugin) => {
  const text = `${KUBECONFIG_WITHOUT_USERS}users: [{ name: u, user: { auth-provider: { name: ${name}, config: { access-token: t } } } }]`;
  await expect(loadFrom(await temporaryFolder(), text)).rejects.toMatchObject({
    code: "unauthorized",
    message: expect.stringContaining(`${name} is not supported; use the exec plugin ${plugin}`),
  });
});

/** Writes a kubeconfig whose exec plugin runs this shell script, and opens a cache for it. */
async function setUpExecPlugin(script: string, timeoutMs = 10_000) {
  const folder = await temporaryFolder();
  await writeFile(join(folder, "plugin"), `#!/bin/sh\n${script}\n`, { mode: 0o755 });
  const path = join(folder, "kubeconfig");
  const exec =
    "{ apiVersion: client.authentication.k8s.io/v1, command: ./plugin, interactiveMode: Never, provideClusterInfo: true }";
  await writeFile(path, `${KUBECONFIG_WITHOUT_USERS}users: [{ name: u, user: { exec: ${exec} } }]`);
  const cache = new CredentialCache(async (signal) =>
    loadCredentials(
      { kind: "kubeconfig", files: [path], context: undefined },
      { signal, timeoutMs, host: process },
    ),
  );
  return { folder, cache };
}

describe("an exec plugin beside the kubeconfig", () => {
  test("gets KUBERNETES_EXEC_INFO, and its token is kept until it expires", async () => {
    vi.setSystemTime("2030-01-01T00:00:00Z");
    onTestFinished(() => void vi.useRealTimers());
    const { folder, cache } = await setUpExecPlugin(
      `echo "$KUBERNETES_EXEC_INFO" > "$0.info"; echo '{"status":{"token":"t","expirationTimestamp":"2030-01-01T01:00:00Z"}}'`,
    );
    const first = await cache.get();
    expect(JSON.parse(await readFile(join(folder, "plugin.info"), "utf8"))).toMatchObject({
      kind: "ExecCredential",
      spec: { interactive: false, cluster: { "tls-server-name": "other" } },
    });
    vi.setSystemTime("2030-01-01T00:59:00Z");
    expect(await cache.get()).toBe(first);
    vi.setSystemTime("2030-01-01T01:00:01Z");
    expect(await cache.get()).not.toBe(first);
  });

  test.each([
    ["echo >&2; echo Enter code >&2; read code", /exited with 1: Enter code$/],
    ["echo secret", /did not print an ExecCredential as JSON$/],
    ["echo {}", /neither a token nor a certificate/],
    ["exec head -c 2000000 /dev/zero", /printed more than 1 MiB/],
  ])("reports a failure when it runs `%s`", async (script, message) => {
    await expect((await setUpExecPlugin(script)).cache.get()).rejects.toThrow(message);
  });

  test("is stopped at its time limit", async () => {
    await expect(
      (await setUpExecPlugin("exec node -e 'setTimeout(() => {}, 60000)'", 100)).cache.get(),
    ).rejects.toThrow("did not finish within 0.1s");
  });
});

async function loadFrom(folder: string, text: string): Promise<Credentials> {
  const path = join(folder, "kubeconfig");
  await writeFile(path, text);
  return loadCredentials({ kind: "kubeconfig", files: [path], context: undefined });
}

async function temporaryFolder(): Promise<string> {
  const folder = await mkdtemp(join(tmpdir(), "lockstep-credentials-"));
  onTestFinished(async () => rm(folder, { recursive: true, force: true }));
  return folder;
}

function withBraces(user: string): string {
  return user.startsWith("{") ? user : `{ ${user} }`;
}
