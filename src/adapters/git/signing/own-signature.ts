import { createHash, createPublicKey, verify } from "node:crypto";
import { CURVES, SshFormatError, SshReader, sshString } from "../keys/ssh-wire.ts";
import type { SignCommit } from "../store/commit-writer.ts";

/** Whether the key of `sign` has signed the text. Like signing, this needs no `ssh-keygen`. */
export async function isOwnSignature(
  sign: SignCommit,
  text: string,
  signature: string,
): Promise<boolean> {
  const fresh = await sign(text);
  try {
    // Ed25519 and RSA give the same signature every time.
    return fresh === signature || verifyEcdsa(text, readFields(fresh), readFields(signature).value);
  } catch (error) {
    if (!(error instanceof SshFormatError)) throw error;
    return false;
  }
}

interface SignatureFields {
  readonly publicKey: SshReader;
  /** What was signed before the text's digest. */
  readonly header: Buffer;
  readonly hash: string;
  readonly value: SshReader;
}

/** @see https://cvsweb.openbsd.org/src/usr.bin/ssh/PROTOCOL.sshsig */
function readFields(armored: string): SignatureFields {
  const reader = new SshReader(Buffer.from(armored.replaceAll(/^-.*/gm, ""), "base64"));
  const magic = reader.readRaw("SSHSIG".length);
  reader.readUint32();
  const publicKey = new SshReader(reader.readBytes());
  const [namespace, reserved, hash] = [reader.readBytes(), reader.readBytes(), reader.readString()];
  const header = Buffer.concat([magic, ...[namespace, reserved, hash].map(sshString)]);
  return { publicKey, header, hash, value: new SshReader(reader.readBytes()) };
}

/** @param own Gives the key and the header, so that only `value` is untrusted. */
function verifyEcdsa(text: string, own: SignatureFields, value: SshReader): boolean {
  const [type, curveName] = [own.publicKey.readString(), own.publicKey.readString()];
  const curve = CURVES.find(({ name }) => name === curveName);
  if (curve === undefined || value.readString() !== type) return false;
  const { crv, hash, size } = curve;
  const point = own.publicKey.readBytes();
  const [x, y] = [point.toString("base64url", 1, 1 + size), point.toString("base64url", 1 + size)];
  const key = createPublicKey({ format: "jwk", key: { kty: "EC", crv, x, y } });
  const numbers = new SshReader(value.readBytes());
  const padded = [numbers.readBytes(), numbers.readBytes()].map((each) =>
    Buffer.concat([Buffer.alloc(size), each]).subarray(-size),
  );
  const data = Buffer.concat([own.header, sshString(createHash(own.hash).update(text).digest())]);
  return verify(hash, data, { key, dsaEncoding: "ieee-p1363" }, Buffer.concat(padded));
}
