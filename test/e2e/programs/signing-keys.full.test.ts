import { generateKeyPairSync } from "node:crypto";
import { chmod, mkdtemp, readFile, rm, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterAll, beforeAll, describe, expect, test } from "vitest";
import { openCommitSigner } from "../../../src/adapters/git/signing/commit-signer.ts";
import { errorOf } from "../../support/git/source-helpers.ts";
import { makeSshKey } from "../../support/git/ssh-key.ts";
import { suiteSize } from "../../support/runner/soak.ts";

let folder: string;
beforeAll(async () => {
  folder = await mkdtemp(join(tmpdir(), "lockstep-keys-"));
});
afterAll(async () => {
  await rm(folder, { recursive: true });
});

// The error from signing with the key, with "the signing key <path>" shortened to "…".
async function signingErrorOf(path: string): Promise<string> {
  const message = await errorOf(openCommitSigner(path)("x"));
  return message.replace(`the signing key ${path} `, "… ");
}

// Key files are named after their ssh-keygen options, so `-a` only makes a name unique.
describe("an unusable signing key", () => {
  test("a key with a passphrase is rejected, in each format", async () => {
    const keys = [
      await makeSshKey(folder, ["-t", "ed25519", "-a", "2"], { passphrase: "hunter2" }),
      await makeSshKey(folder, ["-t", "rsa", "-b", "1024", "-m", "PKCS8"], {
        passphrase: "hunter2",
      }),
      await makeSshKey(folder, ["-t", "rsa", "-b", "1024", "-m", "PEM"], { passphrase: "hunter2" }),
    ];
    expect(new Set(await Promise.all(keys.map(async ({ path }) => signingErrorOf(path))))).toEqual(
      new Set([
        'no-signature: … has a passphrase: remove it with ssh-keygen -p -N "", or use another key',
      ]),
    );
  });

  test("a public key is rejected, in each format", async () => {
    const { path } = await makeSshKey(folder, ["-t", "ed25519", "-a", "3"]);
    const pem = join(folder, "public.pem");
    await writeFile(
      pem,
      generateKeyPairSync("ed25519").publicKey.export({ type: "spki", format: "pem" }),
    );
    const message =
      "no-signature: … is a public key: set reports.signingKeyFile to the private key";
    expect([await signingErrorOf(`${path}.pub`), await signingErrorOf(pem)]).toEqual([
      message,
      message,
    ]);
  });

  test("an unsupported key type is rejected", async () => {
    const path = join(folder, "ed448");
    const { privateKey } = generateKeyPairSync("ed448");
    await writeFile(path, privateKey.export({ type: "pkcs8", format: "pem" }));
    expect(await signingErrorOf(path)).toBe(
      'no-signature: … has an unsupported type: create a key with ssh-keygen -t ed25519 -N ""',
    );
  });

  test.each([
    ["an empty file", "", "is not an OpenSSH or PKCS#8 private key"],
    ["a PuTTY key", "PuTTY-User-Key-File-3: ssh-ed25519\n", "is not an OpenSSH"],
    ["an OpenPGP key", "-----BEGIN PGP PRIVATE KEY BLOCK-----\n", "is not an OpenSSH"],
    [
      "a truncated PEM key",
      "-----BEGIN PRIVATE KEY-----\nMC4CAQ\n-----END PRIVATE KEY-----\n",
      "is corrupt",
    ],
    [
      "a corrupt OpenSSH key",
      "-----BEGIN OPENSSH PRIVATE KEY-----\nAAAA\n-----END OPENSSH PRIVATE KEY-----\n",
      "is corrupt",
    ],
  ])("%s is rejected", async (what, text, message) => {
    const path = join(folder, what);
    await writeFile(path, text);
    expect(await signingErrorOf(path)).toContain(`no-signature: … ${message}`);
  });

  test("a truncated or altered key gives a source error or a signature, never an internal error", async () => {
    const { path } = await makeSshKey(folder, ["-t", "ecdsa", "-b", "384", "-a", "4"]);
    const [beginLine = "", ...lines] = (await readFile(path, "utf8")).trim().split("\n");
    const bytes = Buffer.from(lines.slice(0, -1).join(""), "base64");
    const stride = suiteSize({ sample: 5, soak: 1 });
    const outcomes = new Set<string>();
    for (let offset = 0; offset < bytes.length; offset += stride) {
      const truncated = bytes.subarray(0, offset);
      const changed = Buffer.from(bytes);
      changed[offset] = (changed[offset] ?? 0) ^ 0x80;
      for (const damaged of [truncated, changed]) {
        const text = [beginLine, damaged.toString("base64"), lines.at(-1), ""].join("\n");
        await writeFile(`${path}-changed`, text);
        const outcome = await openCommitSigner(`${path}-changed`)("x").then(
          () => "signed",
          (error: unknown) => (error instanceof Error ? error.name : "thrown"),
        );
        outcomes.add(outcome);
      }
    }
    expect(outcomes).toEqual(new Set(["SourceError", "signed"]));
  });

  test("a missing file or a folder is reported, and signing works once the key exists", async () => {
    const path = join(folder, "later");
    const sign = openCommitSigner(path);
    expect(await signingErrorOf(path)).toBe(
      "no-signature: … does not exist: check reports.signingKeyFile",
    );
    expect(await signingErrorOf(folder)).toBe(
      "no-signature: … is a folder: set reports.signingKeyFile to the key file",
    );
    const { path: generatedPath } = await makeSshKey(folder, ["-t", "ed25519", "-a", "5"]);
    await writeFile(path, await readFile(generatedPath));
    await chmod(path, 0o644);
    expect(await sign("x")).toMatch(/^-----BEGIN SSH SIGNATURE-----\n/);
  });
});
