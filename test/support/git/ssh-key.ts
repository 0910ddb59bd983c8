import { execFile } from "node:child_process";
import { appendFile, readFile } from "node:fs/promises";
import { join } from "node:path";
import { promisify } from "node:util";

const run = promisify(execFile);

/** A key pair from ssh-keygen, with an allowed-signers file for `git verify-commit`. */
export interface SshKeyFile {
  /** The path of the private key. */
  readonly path: string;
  /** The path of the allowed-signers file. */
  readonly allowedSigners: string;
}

/**
 * Generates a key pair, and adds it to the folder's allowed-signers file.
 * @param keygenArgs Arguments for `ssh-keygen`, such as `-t ed25519`.
 */
export async function makeSshKey(
  folder: string,
  keygenArgs: readonly string[],
  { email = "lockstep@demo", passphrase = "" } = {},
): Promise<SshKeyFile> {
  const path = join(folder, `key-${keygenArgs.join("")}`);
  await run("ssh-keygen", ["-q", ...keygenArgs, "-N", passphrase, "-C", "test", "-f", path]);
  const allowedSigners = join(folder, "allowed-signers");
  await appendFile(
    allowedSigners,
    `${email} namespaces="git" ${await readFile(`${path}.pub`, "utf8")}`,
  );
  return { path, allowedSigners };
}

/**
 * Returns the status of a commit's signature and the signer, such as `G lockstep@demo`. The status
 * is `G` (good), `U` (unknown signer), `B` (bad) or `N` (unsigned).
 */
export async function verifyCommit(
  repository: string,
  commit: string,
  { allowedSigners }: Pick<SshKeyFile, "allowedSigners">,
): Promise<string> {
  const options = ["-c", "gpg.format=ssh", "-c", `gpg.ssh.allowedSignersFile=${allowedSigners}`];
  const result = await run("git", [
    ...options,
    "-C",
    repository,
    "log",
    "-1",
    "--format=%G? %GS",
    commit,
  ]);
  return result.stdout.trim();
}
