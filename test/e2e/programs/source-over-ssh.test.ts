import { randomBytes } from "node:crypto";
import { once } from "node:events";
import { existsSync } from "node:fs";
import { mkdir, mkdtemp, readdir, readFile, writeFile } from "node:fs/promises";
import { createServer } from "node:net";
import { tmpdir, userInfo } from "node:os";
import { join, relative } from "node:path";
import { afterAll, afterEach, beforeAll, describe, expect, onTestFinished, test } from "vitest";
import { parse } from "yaml";
import { CloneCache } from "../../../src/adapters/git/clones/cache.ts";
import { lockstep } from "../../support/cli/run-lockstep.ts";
import { type GitFixture, makeFixture } from "../../support/git/git-fixture.ts";
import { commitFiles, git, makeRepository } from "../../support/git/git-repository.ts";
import { errorOf, readFileAt } from "../../support/git/source-helpers.ts";
import { generateSshKey, type SshServer, startSshServer } from "../../support/git/ssh-server.ts";
import { SECRET_REF, secretReaderOf } from "../../support/network/secrets.ts";
import { freePorts } from "../../support/real/free-ports.ts";
import { programPath } from "../../support/real/programs.ts";
import { writeKubeconfig } from "../../support/real/write-kubeconfig.ts";

/** A login script that reads the request, never responds, and exits when the client disconnects. */
const HANG_SCRIPT = "cat >/dev/null; exit";

let server: SshServer;
let fixture: GitFixture;
let shop: { readonly folder: string; readonly url: string };
let tip: string;

beforeAll(async () => {
  server = await startSshServer();
  const root = await mkdtemp(join(tmpdir(), "ssh-source-"));
  const { sshKeyFile, knownHostsFile } = server;
  fixture = makeFixture({
    name: "ssh",
    root,
    urlOf: (name) => server.urlOf(join(root, name)),
    config: { sshKeyFile, knownHostsFile },
  });
  shop = await fixture.makeRepository();
  tip = await commitFiles(shop.folder, { files: { a: "1", bulk: randomBytes(300_000) } });
  const unrelatedPublicKey = await generateSshKey(join(root, "other"));
  await generateSshKey(join(root, "key-with-passphrase"), "-N", "a passphrase");
  await writeFile(
    join(root, "changed-known-hosts"),
    `[127.0.0.1]:${server.port} ${unrelatedPublicKey}`,
  );
  await writeFile(join(root, "empty"), "");
});
// `intercept` sets a shell script that the server runs on each login, before it serves Git.
afterEach(async () => server.intercept(""));
afterAll(async () => {
  await fixture.close();
  await server.close();
});

describe.each([
  { protocol: 2, script: "" },
  { protocol: 0, script: "unset GIT_PROTOCOL" },
])("a server with protocol version $protocol", ({ script }) => {
  test("serves a clone, a new commit and a commit older than the clone", async () => {
    await server.intercept(script);
    const { folder, url } = await fixture.makeRepository();
    const old = await commitFiles(folder, { files: { a: "old" } });
    const cloned = await commitFiles(folder, { files: { a: "cloned" } });
    const source = fixture.openSource(url);
    expect(await source.findTip()).toBe(cloned);
    await commitFiles(folder, { files: { a: "new" } });
    expect(await readFileAt(source, await source.findTip(), "a")).toBe("new");
    expect(await readFileAt(source, old, "a")).toBe("old");
  });

  test("with filters serves a file only when it is read", async () => {
    await server.intercept(script);
    const { folder, url } = await fixture.makeRepository();
    await git(folder, ["config", "uploadpack.allowFilter", "true"]);
    await git(folder, ["config", "uploadpack.allowAnySHA1InWant", "true"]);
    await commitFiles(folder, { files: { "a.yaml": "1", bulk: randomBytes(300_000) } });
    const source = fixture.openSource(url, { clones: new CloneCache({ diskMib: "0.05" }) });
    const commit = await source.findTip();
    expect(await readFileAt(source, commit, "a.yaml")).toBe("1");
    expect(await errorOf(readFileAt(source, commit, "bulk"))).toMatch(/^no-work-folder: .* MiB/);
  });

  test("serves a commit that only an annotated tag reaches, by version range or by its hash", async () => {
    await server.intercept(script);
    const { folder, url } = await fixture.makeRepository();
    const commit = await commitFiles(folder, { files: { a: "tagged" } });
    await git(folder, ["tag", "-am", "release", "v1.0.0"]);
    // A new root commit leaves the tag as the only ref that reaches the tagged commit.
    await commitFiles(folder, { files: { a: "unrelated" }, from: "none" });
    expect(await fixture.openSource(url, { config: { semver: "1.x" } }).findTip()).toBe(commit);
    expect(await readFileAt(fixture.openSource(url, { config: { commit } }), commit, "a")).toBe(
      "tagged",
    );
  });
});

test("init connects with an SSH key and known hosts, and writes their paths relative to the configuration", async () => {
  const folder = join(fixture.root, "init");
  await mkdir(join(folder, "prod"), { recursive: true });
  const KUBECONFIG = await writeKubeconfig(join(folder, "kubeconfig"), {
    url: "https://127.0.0.1:1",
    ca: "",
    token: "unused",
  });
  async function init(url: string, knownHosts: string) {
    const keys = ["--ssh-key", relative(folder, server.sshKeyFile), "--known-hosts", knownHosts];
    return lockstep(["init", url, ...keys, "--config", "prod/a.yaml"], {
      folder,
      env: { KUBECONFIG },
    });
  }
  expect((await init(shop.url, "../empty")).stderr).toContain("add it to --known-hosts");
  expect((await init(shop.folder, "../empty")).stderr).toContain("--ssh-key needs an SSH URL");
  expect(await init(shop.url, server.knownHostsFile)).toMatchObject({ code: 0 });
  const { source } = parse(await readFile(join(folder, "prod/a.yaml"), "utf8")).stacks[0];
  expect(source).toMatchObject({
    sshKeyFile: relative(join(folder, "prod"), server.sshKeyFile),
    knownHostsFile: server.knownHostsFile,
  });
});

test("a pinned commit is found once it is pushed", async () => {
  // Protocol version 2 would serve the commit although no ref reaches it.
  await server.intercept("unset GIT_PROTOCOL");
  const { folder, url } = await fixture.makeRepository();
  await commitFiles(folder, { files: { a: "1" } });
  const commit = await commitFiles(folder, { files: { a: "2" } });
  const later = await commitFiles(folder, { files: { a: "3" } });
  await git(folder, ["update-ref", "refs/heads/main", "main~2"]);
  const source = fixture.openSource(url, { config: { commit } });
  expect(await errorOf(source.findTip())).toMatch(/^lost-commit: /);
  await git(folder, ["update-ref", "refs/heads/main", later]);
  expect(await readFileAt(source, await source.findTip(), "a")).toBe("2");
});

test("pushes reports and pull request branches, and includes the pre-receive hook's output when a push is rejected", async () => {
  const { folder, url } = await fixture.makeRepository();
  const base = await commitFiles(folder, { files: { a: "1" } });
  const reportBranch = fixture.openReportBranch(url);
  await reportBranch.commit(change("first"));
  await reportBranch.commit(change("second"));
  await fixture
    .openProposalBranch(url)
    .rebuild({ ...change("adopted"), base, expected: undefined });
  expect(await git(folder, ["show", "lockstep/demo/shop:a"])).toBe("second");
  expect(await git(folder, ["show", "lockstep/demo/shop-adopt:a"])).toBe("adopted");
  await git(folder, ["fsck", "--strict"]);
  await writeFile(join(folder, "hooks/pre-receive"), "#!/bin/sh\necho frozen; exit 1\n", {
    mode: 0o755,
  });
  expect(await errorOf(reportBranch.commit(change("third")))).toMatch(/^push-refused: .*frozen/);
});

test("reads a rotated key with CRLF line ends and no final newline, and keeps no copy", async () => {
  const sshKeyFile = join(fixture.root, "rotated");
  const workDir = join(fixture.root, "work 100%");
  await generateSshKey(sshKeyFile);
  const source = fixture.openSource(shop.url, { workDir, config: { sshKeyFile } });
  expect(await errorOf(source.findTip())).toMatch(/^unauthorized: .*rejected the SSH key/);
  await writeFile(
    sshKeyFile,
    (await readFile(server.sshKeyFile, "utf8")).trim().replaceAll("\n", "\r\n"),
  );
  expect(await source.findTip()).toBe(tip);
  expect(await readdir(workDir)).toEqual(["git"]);
});

test("user@host:path takes its port from ssh_config, which cannot turn off the host key check", async () => {
  const searchPath = await mkdtemp(join(fixture.root, "bin-"));
  await writeFile(
    join(searchPath, "config"),
    `Port ${server.port}\nStrictHostKeyChecking no\nNoHostAuthenticationForLocalhost yes\n`,
  );
  await writeFile(
    join(searchPath, "ssh"),
    `#!/bin/sh\nexec ${programPath("ssh")} -F ${searchPath}/config "$@"\n`,
    { mode: 0o755 },
  );
  const url = `${userInfo().username}@127.0.0.1:${shop.folder}`;
  expect(await fixture.openSource(url, { searchPath }).findTip()).toBe(tip);
  const unknownHostSource = fixture.openSource(url, {
    searchPath,
    config: { knownHostsFile: "empty" },
  });
  expect(await errorOf(unknownHostSource.findTip())).toMatch(/^host-key-rejected: /);
});

test("shell metacharacters in the path are not interpreted", async () => {
  const folder = await makeRepository(join(fixture.root, "it's $HOME; ok!.git"));
  const commit = await commitFiles(folder, { files: { a: "1" } });
  expect(await fixture.openSource(server.urlOf(folder)).findTip()).toBe(commit);
});

test.each([
  [
    "an unknown host key",
    { config: { knownHostsFile: "empty" } },
    /^host-key-rejected: .*unknown.*ssh-keyscan/,
  ],
  [
    "a changed host key",
    { config: { knownHostsFile: "changed-known-hosts" } },
    /^host-key-rejected: .*changed to SHA256:/,
  ],
  [
    "a missing known hosts file",
    { config: { knownHostsFile: "missing" } },
    /ENOENT.*source.knownHostsFile/,
  ],
  [
    "a missing key file",
    { config: { sshKeyFile: "missing" } },
    /^unauthorized: .*ENOENT.*source.sshKeyFile/,
  ],
  [
    "an empty key file",
    { config: { sshKeyFile: "empty" } },
    /^unauthorized: .*not a valid SSH private key/,
  ],
  ["a public key", { config: { sshKeyFile: "other.pub" } }, /^unauthorized: .*is a public key/],
  [
    "a key with a passphrase",
    { config: { sshKeyFile: "key-with-passphrase" } },
    /^unauthorized: .*has a passphrase/,
  ],
  [
    "a missing branch",
    { config: { branch: "prod" } },
    /^no-such-branch: .*existing branches: main$/,
  ],
  ["a missing ssh program", { searchPath: "" }, /^program-missing: .*install openssh-client/],
  ["a clone over the limit", { clones: new CloneCache({ diskMib: "0.05" }) }, /^too-large: /],
])("reports %s in one line", async (_, options, expected) => {
  const error = await errorOf(fixture.openSource(shop.url, options).findTip());
  expect(error).toMatch(expected);
  expect(error).not.toContain("\n");
});

test("distinguishes a missing repository from an empty one", async () => {
  const { url } = await fixture.makeRepository();
  expect(await errorOf(fixture.openSource(url).findTip())).toMatch(/^no-such-branch: .*is empty/);
  expect(await errorOf(fixture.openSource(`${url}/missing`).findTip())).toMatch(/^not-found: /);
});

test.each([
  [
    "denies access",
    "echo This key is read only. >&2; exit 1",
    /^forbidden: .*This key is read only$/,
  ],
  ["sends an error packet", "printf '0013ERR maintenance'; exit 1", /^unreachable: .*maintenance$/],
  ["prints a greeting", "echo Welcome", /^unsupported: .*login shell.*Welcome/],
  ["hangs up", "exit", /^unreachable: .*connection was closed/],
  [
    "cuts the pack short",
    'git shell -c "$SSH_ORIGINAL_COMMAND" | dd bs=1 count=9000; exit 1',
    /^unreachable: /,
  ],
])("reports a server that %s, and recovers", async (_, script, expected) => {
  await server.intercept(script);
  const source = fixture.openSource(shop.url);
  expect(await errorOf(source.findTip())).toMatch(expected);
  await server.intercept("");
  expect(await source.findTip()).toBe(tip);
});

test.each([{ idleTimeoutMs: 800 }, { shortTimeoutMs: 800 }])(
  "a server that hangs after login times out with %o",
  async (limits) => {
    await server.intercept(HANG_SCRIPT);
    expect(await errorOf(fixture.openSource(shop.url, { limits }).findTip())).toMatch(
      /^timed-out: .*0\.8s/,
    );
  },
);

test("a server that sends no SSH banner times out", async () => {
  const [port] = await freePorts(1);
  const silent = createServer((socket) => socket.resume()).listen(port, "127.0.0.1");
  onTestFinished(() => void silent.close());
  await once(silent, "listening");
  const source = fixture.openSource(`ssh://127.0.0.1:${port}/shop`, {
    limits: { connectTimeoutMs: 1_000 },
  });
  expect(await errorOf(source.findTip())).toMatch(/^timed-out: .*banner/);
});

test("closing the source aborts a hanging request", async () => {
  const marker = join(fixture.root, "logged-in");
  await server.intercept(`touch ${marker}; ${HANG_SCRIPT}`);
  const source = fixture.openSource(shop.url);
  const error = errorOf(source.findTip());
  await expect.poll(() => existsSync(marker), { timeout: 30_000 }).toBe(true);
  await source.close();
  expect(await error).toMatch(/^unreachable: .*closed/);
});

function change(text: string): { files: Map<string, string>; message: string } {
  return { files: new Map([["a", text]]), message: text };
}

test("takes the key and the host keys from a Secret, and needs both", async () => {
  const login: Record<string, string> = { identity: await readFile(server.sshKeyFile, "utf8") };
  const source = fixture.openSource(shop.url, {
    config: { sshKeyFile: undefined, knownHostsFile: undefined, secretRef: SECRET_REF },
    readSecret: secretReaderOf({ login }),
  });
  expect(await errorOf(source.findTip())).toContain("needs the keys identity and known_hosts");
  login["known_hosts"] = await readFile(join(fixture.root, "changed-known-hosts"), "utf8");
  expect(await errorOf(source.findTip())).toContain("host-key-rejected");
  login["known_hosts"] = await readFile(server.knownHostsFile, "utf8");
  expect(await source.findTip()).toBe(tip);
});
