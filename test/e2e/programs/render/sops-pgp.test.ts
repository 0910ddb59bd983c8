import { execFileSync } from "node:child_process";
import { mkdtemp, readdir, rm, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterAll, beforeAll, expect, test } from "vitest";
import { Sops } from "../../../../src/adapters/render/sops/sops.ts";
import { SECRET_REF, secretReaderOf } from "../../../support/network/secrets.ts";
import { pathWith, programPath } from "../../../support/real/programs.ts";
import { configMap, folderWith, renderOnce } from "../../../support/stack/render-stack.ts";

const PASSWORD = "correct-horse-battery";
const PLAINTEXT = `PASSWORD=${PASSWORD}\n`;

interface Key {
  readonly fingerprint: string;
  readonly armor: string;
}

let home: string;
let shop: Key;
let other: Key;
let locked: Key;

function run(program: "gpg" | "sops", ...args: string[]): string {
  const env = { GNUPGHOME: home, PATH: pathWith("gpg") };
  return execFileSync(programPath(program), args, { cwd: home, env, stdio: "pipe" }).toString();
}

function makeKey(name: string, passphrase = ""): Key {
  const options = ["--batch", "--pinentry-mode=loopback", "--passphrase", passphrase];
  run("gpg", ...options, "--quick-generate-key", name, "future-default");
  const [, fingerprint = ""] = /^fpr:+(\w+)/m.exec(run("gpg", "--with-colons", "-k", name)) ?? [];
  return { fingerprint, armor: run("gpg", ...options, "--export-secret-keys", "--armor", name) };
}

beforeAll(async () => {
  home = await mkdtemp(join(tmpdir(), "pgp-"));
  // By default, deriving a key from a passphrase takes seconds.
  await writeFile(join(home, "gpg-agent.conf"), "s2k-count 65536\n");
  [shop, other, locked] = [makeKey("shop"), makeKey("other"), makeKey("locked", "secret")];
});

afterAll(async () => {
  execFileSync("gpgconf", ["--homedir", home, "--kill", "gpg-agent"]);
  await rm(home, { recursive: true, force: true });
});

async function encrypt(keys: readonly Key[], name = "a.env", text = PLAINTEXT): Promise<string> {
  await writeFile(join(home, name), text);
  return run("sops", "encrypt", `--pgp=${keys.map(({ fingerprint }) => fingerprint).join()}`, name);
}

/** The agent's own keyring has all three keys. */
async function decrypt(file: string, armor: string, inheritsAgentKeys?: true): Promise<string> {
  const scratch = await folderWith({});
  const host = {
    variables: { PATH: pathWith("sops", "gpg"), GNUPGHOME: home },
    scratchParents: [await folderWith({})],
    secretScratchParents: [scratch],
    timeoutMs: 60_000,
  };
  const readSecret = secretReaderOf({ login: { "sops.asc": armor } });
  const sops = new Sops({ secretRef: SECRET_REF, inheritsAgentKeys }, host, { readSecret });
  try {
    return String((await sops.decrypt("a.env", Buffer.from(file)))?.bytes);
  } finally {
    expect(await readdir(scratch)).toEqual([]);
  }
}

test("decrypts with any of the PGP keys in a Secret, and without one asks for a PGP key", async () => {
  const files = {
    "app/a.yaml": await encrypt([shop], "a.yaml", configMap("a", PASSWORD)),
    "app/mail/kustomization.yaml": "configMapGenerator: [{ name: b, envs: [a.env] }]",
    "app/mail/a.env": await encrypt([other]),
  };
  const login = { "a.asc": other.armor, "b.asc": shop.armor.replaceAll("\n", "\r\n") };
  const result = await renderOnce(files, {
    config: { decryption: { secretRef: SECRET_REF } },
    network: { readSecret: secretReaderOf({ login }) },
  });
  expect(result.objects).toMatchObject([{ data: { PASSWORD } }, { data: { value: PASSWORD } }]);
  const needsPgp = { expected: expect.stringContaining("PGP private key") };
  expect((await renderOnce(files)).problems).toMatchObject([needsPgp, needsPgp]);
});

test("the Secret's keys add to the agent's keyring only for a child that inherits it", async () => {
  const file = await encrypt([shop]);
  expect(await decrypt(file, other.armor, true)).toBe(PLAINTEXT);
  await expect(decrypt(file, other.armor)).rejects.toThrow(`(${shop.fingerprint})`);
});

test("names a key that has a passphrase or is damaged, and uses another key of the file", async () => {
  const file = await encrypt([locked, shop]);
  await expect(decrypt(file, locked.armor)).rejects.toThrow("the PGP key has a passphrase");
  await expect(decrypt(file, shop.armor.slice(0, 200))).rejects.toThrow("is damaged");
  expect(await decrypt(file, locked.armor + shop.armor)).toBe(PLAINTEXT);
});
