import { createHash, createPublicKey, type KeyObject, sign } from "node:crypto";
import { createReadStream } from "node:fs";
import { resolve } from "node:path";
import { buffer } from "node:stream/consumers";
import type { AgentConfig, StackConfig } from "../../../core/config/agent-config.ts";
import { SourceError } from "../../../core/model/base/errors.ts";
import { errorCode } from "../../files/errors.ts";
import type { CredentialRecorder } from "../../files/secrets.ts";
import { parsePrivateKey } from "../keys/private-key.ts";
import { CURVES, sshMpint, sshString } from "../keys/ssh-wire.ts";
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

/** Completes "the signing key …" for each kind of file that is no usable key. */
const REASON_BY_KIND = {
  encrypted: `has a passphrase: remove it with ssh-keygen -p -N "", or use another key`,
  public: "is a public key: set reports.signingKeyFile to the private key",
  damaged: `is corrupt: restore it, or ${CREATE_KEY_ADVICE}`,
  "not-a-key": `is not an OpenSSH or PKCS#8 private key: ${CREATE_KEY_ADVICE}`,
};

function parseKey(text: string, path: string): KeyObject {
  const parsed = parsePrivateKey(text);
  if (parsed.kind === "key") return parsed.key;
  if (parsed.kind !== "unknown-type") throw keyError(path, REASON_BY_KIND[parsed.kind]);
  throw keyError(path, `is of type ${parsed.type}, which is not supported: ${CREATE_KEY_ADVICE}`);
}

async function readText(path: string): Promise<string> {
  try {
    return (await buffer(createReadStream(path, { end: KEY_BYTES_MAX - 1 }))).toString("latin1");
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

/**
 * An armored SSH signature, as from `ssh-keygen -Y sign -n git`, or `undefined` for an unsupported
 * key type.
 *
 * @see https://cvsweb.openbsd.org/src/usr.bin/ssh/PROTOCOL.sshsig
 */
function signWithSsh(text: string, key: KeyObject): string | undefined {
  const digest = createHash(HASH).update(text, "utf8").digest();
  // The empty string is the format's reserved field.
  const header = [sshString(NAMESPACE), sshString(""), sshString(HASH)];
  const signedData = Buffer.concat([Buffer.from("SSHSIG"), ...header, sshString(digest)]);
  const signed = signData(signedData, key);
  if (signed === undefined) return undefined;
  const publicKey = sshString(Buffer.concat(signed.publicKey));
  const signature = sshString(Buffer.concat(signed.signature));
  return armor(Buffer.concat([Buffer.from("SSHSIG"), VERSION, publicKey, ...header, signature]));
}

/** The fields of the public key and of the signature, in the SSH wire format. */
function signData(
  data: Buffer,
  key: KeyObject,
): { publicKey: Buffer[]; signature: Buffer[] } | undefined {
  if (!["ed25519", "ec", "rsa"].includes(key.asymmetricKeyType ?? "")) return undefined;
  const { crv, e, n, x, y } = createPublicKey(key).export({ format: "jwk" });
  if (key.asymmetricKeyType === "ed25519") {
    const type = sshString("ssh-ed25519");
    return {
      publicKey: [type, sshString(decodeJwkNumber(x))],
      signature: [type, sshString(sign(undefined, data, key))],
    };
  }
  if (key.asymmetricKeyType === "rsa") {
    return {
      publicKey: [sshString("ssh-rsa"), sshMpint(decodeJwkNumber(e)), sshMpint(decodeJwkNumber(n))],
      // The signature's type names the hash, and so differs from the key's type (RFC 8332).
      signature: [sshString("rsa-sha2-512"), sshString(sign("sha512", data, key))],
    };
  }
  const curve = CURVES.find((each) => each.crv === crv);
  if (curve === undefined) return undefined;
  const type = sshString(`ecdsa-sha2-${curve.name}`);
  // The prefix 4 marks an uncompressed point.
  const point = Buffer.concat([Buffer.of(4), decodeJwkNumber(x), decodeJwkNumber(y)]);
  // This encoding concatenates the signature's two numbers, r and s, at equal length.
  const numbers = sign(curve.hash, data, { key, dsaEncoding: "ieee-p1363" });
  const [r, s] = [numbers.subarray(0, curve.size), numbers.subarray(curve.size)];
  return {
    publicKey: [type, sshString(curve.name), sshString(point)],
    signature: [type, sshString(Buffer.concat([sshMpint(r), sshMpint(s)]))],
  };
}

function decodeJwkNumber(text = ""): Buffer {
  return Buffer.from(text, "base64url");
}

function armor(bytes: Buffer): string {
  const lines = bytes.toString("base64").match(new RegExp(`.{1,${LINE_LENGTH}}`, "g")) ?? [];
  return ["-----BEGIN SSH SIGNATURE-----", ...lines, "-----END SSH SIGNATURE-----", ""].join("\n");
}
