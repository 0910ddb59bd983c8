import { execFileSync } from "node:child_process";
import { mkdtemp, readFile, writeFile } from "node:fs/promises";
import { join } from "node:path";
import { afterAll, beforeAll, describe, expect, test } from "vitest";
import type { SourcePort } from "../../../src/ports/source-port.ts";
import { makeServedFixture, type ServedFixture } from "../../support/git/git-fixture.ts";
import { commitFiles, git } from "../../support/git/git-repository.ts";
import { signTip } from "../../support/git/signed-tip.ts";
import { errorOf, readFileAt } from "../../support/git/source-helpers.ts";
import { generateSshKey } from "../../support/git/ssh-server.ts";
import { programPath } from "../../support/real/programs.ts";

type Format = "ssh" | "openpgp";

let fixture: ServedFixture;
let home: string;
let sshKey: string;
/**
 * The content of the keys file. For both SSH and OpenPGP, another key comes before the signer's.
 */
let trustedKeys: string;

function gpg(...args: string[]): string {
  return execFileSync(join(home, "gpg"), args, { encoding: "utf8", stdio: "pipe" });
}

function exportKey(name: string): string {
  return gpg("--export", "--armor", "--comment", name, name);
}

beforeAll(async () => {
  fixture = await makeServedFixture();
  home = await mkdtemp(join(fixture.root, "g"));
  // gpg runs with its clock set to 2020. The key `expired`, which is valid for one day, can then
  // sign, but has expired for Lockstep.
  await writeFile(
    join(home, "gpg"),
    `#!/bin/sh\nexec ${programPath("gpg")} --homedir ${home} --batch --faked-system-time 20200101T000000! "$@"\n`,
    { mode: 0o755 },
  );
  for (const name of ["signer", "outsider", "expired", "revoked"]) {
    gpg(
      "--passphrase",
      "",
      "--quick-generate-key",
      name,
      "ed25519",
      "sign",
      name === "expired" ? "1d" : "never",
    );
  }
  const fingerprint = /^fpr:+(\w+)/m.exec(gpg("--with-colons", "--list-keys", "signer"))?.[1] ?? "";
  gpg("--passphrase", "", "--quick-add-key", fingerprint, "ed25519", "sign", "never");
  sshKey = await generateSshKey(join(home, "signer"));
  await generateSshKey(join(home, "outsider"));
  const unrelatedKey = await generateSshKey(join(home, "other"));
  trustedKeys = `# release keys\n${unrelatedKey}${exportKey("expired")}${sshKey}${exportKey("signer")}`;
});
afterAll(async () => {
  execFileSync("gpgconf", ["--homedir", home, "--kill", "gpg-agent"]);
  await fixture.close();
});

async function makeSignedRepository(
  format: Format,
  key = "signer",
): Promise<{ folder: string; url: string; commit: string }> {
  const { folder, url } = await fixture.makeRepository();
  await commitFiles(folder, { files: { a: "signed" } });
  const commit = await (format === "ssh"
    ? signTip(folder, join(home, key))
    : signTip(folder, key, [`gpg.program=${home}/gpg`]));
  return { folder, url, commit };
}

async function open(url: string, keys = trustedKeys, options = {}): Promise<SourcePort> {
  await writeFile(join(fixture.root, "keys"), keys);
  return fixture.openSource(url, { ...options, config: { verify: { keysFile: "keys" } } });
}

describe.each(["ssh", "openpgp"] as const)("%s signatures", (format) => {
  test.each(["folder", "url"] as const)(
    "every read of an unsigned commit fails (repository opened by %s)",
    async (addressKind) => {
      const repository = await makeSignedRepository(format);
      const source = await open(repository[addressKind]);
      expect(await source.findTip()).toBe(repository.commit);
      const unsigned = await commitFiles(repository.folder, { files: { a: "unsigned" } });
      const error = `unverified-commit: commit ${unsigned} is not signed`;
      for (const read of ["findTip", "readTree", "readRepositoryTree", "readCommit"] as const) {
        expect(await errorOf(source[read](unsigned))).toBe(error);
      }
      expect(await readFileAt(source, repository.commit, "a")).toBe("signed");
    },
  );

  test("an unknown key is rejected and named", async () => {
    const source = await open((await makeSignedRepository(format, "outsider")).folder);
    expect(await errorOf(source.findTip())).toMatch(/^unverified-commit: .*its key is \S{16,}$/);
  });

  test("a commit changed after signing is rejected", async () => {
    const { folder, commit } = await makeSignedRepository(format);
    const text = Buffer.from(`${await git(folder, ["cat-file", "commit", commit])}more\n`);
    const changed = await git(folder, ["hash-object", "-w", "-t", "commit", "--stdin"], text);
    const source = await open(folder);
    expect(await errorOf(source.readTree(changed.trim()))).toMatch(
      /^unverified-commit: .*does not match/,
    );
  });

  test("removing a key takes effect without a restart", async () => {
    const { folder, commit } = await makeSignedRepository(format);
    const source = await open(folder);
    expect(await source.findTip()).toBe(commit);
    await writeFile(join(fixture.root, "keys"), exportKey("outsider"));
    expect(await errorOf(source.findTip())).toMatch(/^unverified-commit: /);
  });

  test.each(["folder", "url"] as const)(
    "a stored copy of a commit (read by %s) is checked against the present keys, without its repository",
    async (addressKind) => {
      const { commit, ...repository } = await makeSignedRepository(format);
      const copy = await (await open(repository[addressKind])).readSignedCommit(commit);
      const source = await open(`${repository[addressKind]}-gone`);
      await source.verifySignedCommit(commit, copy);
      await writeFile(join(fixture.root, "keys"), exportKey("outsider"));
      expect(await errorOf(source.verifySignedCommit(commit, copy))).toMatch(
        /^unverified-commit: /,
      );
    },
  );

  test("a missing program is reported with its install command", async () => {
    const source = await open((await makeSignedRepository(format)).folder, trustedKeys, {
      searchPath: "",
    });
    expect(await errorOf(source.findTip())).toMatch(/^program-missing: .*apt-get install/);
  });
});

test("an expired OpenPGP key is rejected", async () => {
  const source = await open((await makeSignedRepository("openpgp", "expired")).folder);
  expect(await errorOf(source.findTip())).toMatch(/^unverified-commit: .*expired key/);
});

test("a revoked OpenPGP key is rejected", async () => {
  const { folder } = await makeSignedRepository("openpgp", "revoked");
  const fingerprint = /^fpr:+(\w+)/m.exec(gpg("--with-colons", "--list-keys", "revoked"))?.[1];
  const path = join(home, `openpgp-revocs.d/${fingerprint}.rev`);
  // gpg puts a colon before a revocation certificate to prevent an accidental import.
  await writeFile(path, (await readFile(path, "utf8")).replace(":-----BEGIN", "-----BEGIN"));
  gpg("--import", path);
  const source = await open(folder, exportKey("revoked"));
  expect(await errorOf(source.findTip())).toMatch(/^unverified-commit: .*revoked key/);
});

test("the options of an allowed-signers line apply", async () => {
  const { folder, commit } = await makeSignedRepository("ssh");
  const allowed = await open(folder, `ci@example.com namespaces="git" ${sshKey}`);
  expect(await allowed.findTip()).toBe(commit);
  for (const option of ['namespaces="file"', 'valid-before="20200101"']) {
    const source = await open(folder, `ci@example.com ${option} ${sshKey}`);
    expect(await errorOf(source.findTip())).toMatch(/^unverified-commit: /);
  }
});

test.each([
  ["", /^cannot-verify: .*has no keys/],
  ["\n# comment\nnonsense\n", /^cannot-verify: .*keys:3 is not a public key/],
])("the keys file %j is an error", async (keys, expected) => {
  const source = await open((await makeSignedRepository("ssh")).folder, keys);
  expect(await errorOf(source.findTip())).toMatch(expected);
});
