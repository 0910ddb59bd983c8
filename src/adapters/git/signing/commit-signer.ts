import type { KeyObject } from "node:crypto";
import { open } from "node:fs/promises";
import { resolve } from "node:path";
import { SourceError } from "../../../core/base/errors.ts";
import type { AgentConfig, StackConfig } from "../../../core/config/agent-config.ts";
import { errorCode } from "../../files/errors.ts";
import { parseSigningKey } from "../keys/private-key.ts";
import type { Committer, SignCommit } from "../store/commit-writer.ts";
import { signWithSsh } from "./ssh-signature.ts";

const KEY_BYTES_MAX = 64 * 1024;

const MAKE_ONE = `create a key with ssh-keygen -t ed25519 -N ""`;

/** What the system says of a file that it does not hand out. */
const REASONS: ReadonlyMap<unknown, string> = new Map([
  ["ENOENT", "does not exist: check reports.signingKeyFile"],
  ["ENOTDIR", "does not exist: check reports.signingKeyFile"],
  ["EACCES", "is not readable: check its owner and permissions"],
  ["EPERM", "is not readable: check its owner and permissions"],
  ["EISDIR", "is a folder: set reports.signingKeyFile to the key file"],
]);

/**
 * Signs commits with a private SSH key. The file is read anew for each: a rotated key counts at once, and a key that cannot be
 * used is a refusal that lasts as long as that.
 */
export function openCommitSigner(path: string): SignCommit {
  return async (text) => {
    const signature = signWithSsh(text, await readKey(path));
    if (signature === undefined) throw refuse(path, `has an unsupported type: ${MAKE_ONE}`);
    return signature;
  };
}

async function readKey(path: string): Promise<KeyObject> {
  const parsed = parseSigningKey(await readText(path));
  switch (parsed.kind) {
    case "key":
      return parsed.key;
    case "passphrase":
      throw refuse(
        path,
        `has a passphrase: remove it with ssh-keygen -p -N "", or use another key`,
      );
    case "public":
      throw refuse(path, "is a public key: set reports.signingKeyFile to the private key");
    case "unknown-type":
      throw refuse(path, `is of type ${parsed.type}, which is not supported: ${MAKE_ONE}`);
    case "damaged":
      throw refuse(path, `is corrupt: restore it, or ${MAKE_ONE}`);
    case "not-a-key":
      throw refuse(path, `is not an OpenSSH or PKCS#8 private key: ${MAKE_ONE}`);
  }
}

async function readText(path: string): Promise<string> {
  try {
    const file = await open(path);
    try {
      const { bytesRead, buffer } = await file.read(Buffer.alloc(KEY_BYTES_MAX), 0, KEY_BYTES_MAX);
      return buffer.toString("latin1", 0, bytesRead);
    } finally {
      await file.close();
    }
  } catch (error) {
    const reason = REASONS.get(errorCode(error));
    if (reason === undefined) throw error;
    throw refuse(path, reason, error);
  }
}

function refuse(path: string, what: string, cause?: unknown): SourceError {
  return new SourceError("no-signature", `the signing key ${path} ${what}`, cause);
}

export interface Authorship {
  readonly committer: Committer;
  readonly sign?: SignCommit | undefined;
}

/** Who makes a stack's commits, and how they are signed. */
export function chooseCommitter(
  config: Pick<AgentConfig, "agent" | "cluster">,
  { reports }: StackConfig,
  /** The folder of the config file. */
  configFolder: string,
): Authorship {
  const { author, trailers, signingKeyFile } = reports;
  const { name: manager } = config.agent;
  const { name = `Lockstep (${manager})`, email = `${manager}@${config.cluster.name}` } =
    author ?? {};
  return {
    committer: { name, email, trailers },
    sign:
      signingKeyFile === undefined
        ? undefined
        : openCommitSigner(resolve(configFolder, signingKeyFile)),
  };
}
