import { createHash, createPublicKey, type JsonWebKey, type KeyObject, sign } from "node:crypto";
import { open } from "node:fs/promises";
import { resolve } from "node:path";
import type { AgentConfig, StackConfig } from "../../../core/config/agent-config.ts";
import { SourceError } from "../../../core/model/base/errors.ts";
import { errorCode } from "../../files/errors.ts";
import type { CredentialRecorder } from "../../files/secrets.ts";
import { parsePrivateKey } from "../keys/private-key.ts";
import { sshMpint, sshString } from "../keys/ssh-wire.ts";
import type { Authorship, SignCommit } from "../store/commit-writer.ts";

const KEY_BYTES_MAX = 64 * 1024;

const CREATE_KEY_ADVICE = `create a key with ssh-keygen -t ed25519 -N ""`;

const REASON_BY_ERROR_CODE: ReadonlyMap<unknown, string> = new Map([
  ["ENOENT", "does not exist: check reports.signingKeyFile"],
  ["ENOTDIR", "does not exist: check reports.signingKeyFile"],
  ["EACCES", "is not readable: check its owner and permissions"],
  ["EPERM", "is not readable: check its owner and permissions"],
  ["EISDIR", "is a folder: set reports.signingKeyFile to the key file"],
]);

/**
 * Signs commits with a private SSH key. The file is read for each commit, so a rotated key takes
 * effect at once.
 *
 * This does not run `ssh-keygen`, because OpenSSH may not be installed, and the version in
 * Lockstep's container image (9.2) cannot load PKCS#8 Ed25519 keys.
 */
export function openCommitSigner(path: string, record?: CredentialRecorder): SignCommit {
  return async (text) => {
    const keyText = await readText(path);
    record?.([keyText]);
    const signature = signWithSsh(text, parseKey(keyText, path));
    if (signature === undefined) {
      throw keyError(path, `has an unsupported type: ${CREATE_KEY_ADVICE}`);
    }
    return signature;
  };
}

function parseKey(text: string, path: string): KeyObject {
  const parsed = parsePrivateKey(text);
  switch (parsed.kind) {
    case "key":
      return parsed.key;
    case "encrypted":
      throw keyError(
        path,
        `has a passphrase: remove it with ssh-keygen -p -N "", or use another key`,
      );
    case "public":
      throw keyError(path, "is a public key: set reports.signingKeyFile to the private key");
    case "unknown-type":
      throw keyError(
        path,
        `is of type ${parsed.type}, which is not supported: ${CREATE_KEY_ADVICE}`,
      );
    case "damaged":
      throw keyError(path, `is corrupt: restore it, or ${CREATE_KEY_ADVICE}`);
    case "not-a-key":
      throw keyError(path, `is not an OpenSSH or PKCS#8 private key: ${CREATE_KEY_ADVICE}`);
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
    const reason = REASON_BY_ERROR_CODE.get(errorCode(error));
    if (reason === undefined) throw error;
    throw keyError(path, reason, error);
  }
}

function keyError(path: string, reason: string, cause?: unknown): SourceError {
  return new SourceError("no-signature", `the signing key ${path} ${reason}`, cause);
}

/** The committer and signer for a stack's commits. */
export function chooseAuthorship(
  config: Pick<AgentConfig, "agent" | "cluster">,
  { reports }: StackConfig,
  /** The folder of the config file. */
  configFolder: string,
  record: CredentialRecorder,
): Authorship {
  const { author, trailers, signingKeyFile } = reports;
  const { name: agentName } = config.agent;
  const { name = `Lockstep (${agentName})`, email = `${agentName}@${config.cluster.name}` } =
    author ?? {};
  return {
    committer: { name, email, trailers },
    sign:
      signingKeyFile === undefined
        ? undefined
        : openCommitSigner(resolve(configFolder, signingKeyFile), record),
  };
}

/** The signature namespace that Git requires. */
const NAMESPACE = "git";
const HASH = "sha512";
const VERSION = Buffer.of(0, 0, 0, 1);
const LINE_LENGTH = 70;

interface SshKey {
  /** The public key in the SSH wire format. */
  readonly publicKey: Buffer;
  readonly sign: (data: Buffer) => Buffer;
}

/**
 * An armored SSH signature, as from `ssh-keygen -Y sign -n git`, or `undefined` for an unsupported
 * key type.
 *
 * @see https://cvsweb.openbsd.org/src/usr.bin/ssh/PROTOCOL.sshsig
 */
function signWithSsh(text: string, key: KeyObject): string | undefined {
  const sshKey = toSshKey(key);
  if (sshKey === undefined) return undefined;
  const digest = createHash(HASH).update(text, "utf8").digest();
  // The empty string is the format's reserved field.
  const header = [sshString(NAMESPACE), sshString(""), sshString(HASH)];
  const signedData = Buffer.concat([Buffer.from("SSHSIG"), ...header, sshString(digest)]);
  const signature = Buffer.concat([
    Buffer.from("SSHSIG"),
    VERSION,
    sshString(sshKey.publicKey),
    ...header,
    sshString(sshKey.sign(signedData)),
  ]);
  return armor(signature.toString("base64"));
}

function toSshKey(key: KeyObject): SshKey | undefined {
  if (key.asymmetricKeyType === "ed25519") return toEd25519Key(key);
  if (key.asymmetricKeyType === "ec") return toEcdsaKey(key);
  return key.asymmetricKeyType === "rsa" ? toRsaKey(key) : undefined;
}

function publicJwk(key: KeyObject): JsonWebKey {
  return createPublicKey(key).export({ format: "jwk" });
}

function toEd25519Key(key: KeyObject): SshKey {
  const type = sshString("ssh-ed25519");
  return {
    publicKey: Buffer.concat([type, sshString(decodeJwkNumber(publicJwk(key).x))]),
    sign: (data) => Buffer.concat([type, sshString(sign(undefined, data, key))]),
  };
}

/**
 * Converts an RSA key. The signature's type names the hash, and so differs from the key's type.
 * @see https://www.rfc-editor.org/rfc/rfc8332
 */
function toRsaKey(key: KeyObject): SshKey {
  const { e, n } = publicJwk(key);
  return {
    publicKey: Buffer.concat([
      sshString("ssh-rsa"),
      sshMpint(decodeJwkNumber(e)),
      sshMpint(decodeJwkNumber(n)),
    ]),
    sign: (data) =>
      Buffer.concat([sshString("rsa-sha2-512"), sshString(sign("sha512", data, key))]),
  };
}

/** @see https://www.rfc-editor.org/rfc/rfc5656 */
const CURVES: ReadonlyMap<string, { readonly name: string; readonly hash: string }> = new Map([
  ["P-256", { name: "nistp256", hash: "sha256" }],
  ["P-384", { name: "nistp384", hash: "sha384" }],
  ["P-521", { name: "nistp521", hash: "sha512" }],
]);

function toEcdsaKey(key: KeyObject): SshKey | undefined {
  const { crv = "", x, y } = publicJwk(key);
  const curve = CURVES.get(crv);
  if (curve === undefined) return undefined;
  const type = sshString(`ecdsa-sha2-${curve.name}`);
  // The prefix 4 marks an uncompressed point.
  const point = Buffer.concat([Buffer.of(4), decodeJwkNumber(x), decodeJwkNumber(y)]);
  return {
    publicKey: Buffer.concat([type, sshString(curve.name), sshString(point)]),
    sign(data) {
      const signature = sign(curve.hash, data, { key, dsaEncoding: "ieee-p1363" });
      // This encoding concatenates the signature's two numbers, r and s, at equal length.
      const half = signature.length / 2;
      const numbers = [sshMpint(signature.subarray(0, half)), sshMpint(signature.subarray(half))];
      return Buffer.concat([type, sshString(Buffer.concat(numbers))]);
    },
  };
}

function decodeJwkNumber(text = ""): Buffer {
  return Buffer.from(text, "base64url");
}

function armor(base64: string): string {
  const lines = base64.match(new RegExp(`.{1,${LINE_LENGTH}}`, "g")) ?? [];
  return ["-----BEGIN SSH SIGNATURE-----", ...lines, "-----END SSH SIGNATURE-----", ""].join("\n");
}
