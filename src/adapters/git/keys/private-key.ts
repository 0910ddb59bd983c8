import { createPrivateKey, type KeyObject, type webcrypto } from "node:crypto";
import { errorCode } from "../../files/errors.ts";
import { CURVES, SshFormatError, SshReader } from "./ssh-wire.ts";

type ParsedKeyFile = ParsedSshKey | { readonly kind: "public" | "not-a-key" };

const OPENSSH_KEY =
  /-----BEGIN OPENSSH PRIVATE KEY-----\s([A-Za-z0-9+/=\s]*)-----END OPENSSH PRIVATE KEY-----/;
/** Matches encrypted PKCS#8 and legacy PEM keys. */
const ENCRYPTED_KEY = /-----BEGIN ENCRYPTED PRIVATE KEY-----|^Proc-Type: 4,ENCRYPTED/m;
const PUBLIC_KEY = /^(?:ssh-|ecdsa-|sk-)\S+ AAAA|-----BEGIN (?:[A-Z0-9]+ )*PUBLIC KEY-----/m;

/** Parses a private key in OpenSSH format or in PEM (PKCS#8, PKCS#1 or SEC1). */
export function parsePrivateKey(text: string): ParsedKeyFile {
  const [, opensshBase64] = OPENSSH_KEY.exec(text) ?? [];
  if (opensshBase64 !== undefined) return parseOpensshKey(Buffer.from(opensshBase64, "base64"));
  if (PUBLIC_KEY.test(text)) return { kind: "public" };
  if (!/-----BEGIN [A-Z ]*PRIVATE KEY-----/.test(text)) return { kind: "not-a-key" };
  if (ENCRYPTED_KEY.test(text)) return { kind: "encrypted" };
  try {
    return { kind: "key", key: createPrivateKey(text) };
  } catch (error) {
    if (errorCode(error) !== undefined) return { kind: "damaged" };
    throw error;
  }
}

const MAGIC = "openssh-key-v1\0";

/** A private key, or the reason why it cannot be used. */
type ParsedSshKey =
  | { readonly kind: "key"; readonly key: KeyObject }
  | { readonly kind: "encrypted" | "damaged" }
  | { readonly kind: "unknown-type"; readonly type: string };

/**
 * Parses the base64-decoded body of an `OPENSSH PRIVATE KEY`.
 *
 * @see https://cvsweb.openbsd.org/src/usr.bin/ssh/PROTOCOL.key
 */
function parseOpensshKey(bytes: Buffer): ParsedSshKey {
  try {
    const reader = new SshReader(bytes);
    if (reader.readRaw(MAGIC.length).toString("latin1") !== MAGIC) return { kind: "damaged" };
    const cipher = reader.readString();
    reader.readString(); // The key derivation function.
    reader.readBytes(); // Its options.
    if (cipher !== "none") return { kind: "encrypted" };
    if (reader.readUint32() !== 1) return { kind: "damaged" }; // The number of keys.
    reader.readBytes(); // The public key.
    return parsePrivatePart(new SshReader(reader.readBytes()));
  } catch (error) {
    if (error instanceof SshFormatError) return { kind: "damaged" };
    // Node rejected the key's parameters.
    if (errorCode(error)?.startsWith("ERR_") === true) return { kind: "damaged" };
    throw error;
  }
}

function parsePrivatePart(reader: SshReader): ParsedSshKey {
  // The private part starts with the same random integer twice, as an integrity check.
  if (reader.readUint32() !== reader.readUint32()) return { kind: "damaged" };
  const type = reader.readString();
  const jwk = readJwk(type, reader);
  if (jwk === undefined) return { kind: "unknown-type", type };
  return { kind: "key", key: createPrivateKey({ key: jwk, format: "jwk" }) };
}

/** The key's parameters as a JSON Web Key (JWK), or `undefined` for an unsupported type. */
function readJwk(type: string, reader: SshReader): webcrypto.JsonWebKey | undefined {
  if (type === "ssh-ed25519") {
    const x = reader.readBytes();
    // OpenSSH stores the private key as the seed, followed by a copy of the public key.
    const seed = reader.readBytes().subarray(0, x.length);
    return { kty: "OKP", crv: "Ed25519", x: toBase64Url(x), d: toBase64Url(seed) };
  }
  if (type === "ssh-rsa") return readRsa(reader);
  const curve = CURVES.find(({ name }) => type === `ecdsa-sha2-${name}`);
  return curve && readEcdsa(curve, reader);
}

function readEcdsa(
  { crv, size }: (typeof CURVES)[number],
  reader: SshReader,
): webcrypto.JsonWebKey {
  reader.readString(); // The curve's name.
  const point = reader.readBytes(); // One format byte, then x and y.
  const privateScalar = reader.readBytes();
  return {
    kty: "EC",
    crv,
    x: toBase64Url(point.subarray(1, 1 + size)),
    y: toBase64Url(point.subarray(1 + size)),
    // A JWK needs exactly `size` bytes. OpenSSH omits leading zeros, and may add a sign byte.
    d: toBase64Url(Buffer.concat([Buffer.alloc(size), privateScalar]).subarray(-size)),
  };
}

function readRsa(reader: SshReader): webcrypto.JsonWebKey {
  const [n, e, d, qi, p, q] = Array.from({ length: 6 }, () => reader.readBytes());
  if (q === undefined || p === undefined || d === undefined) throw new SshFormatError("no numbers");
  const numbers = { n, e, d, p, q, dp: crtExponent(d, p), dq: crtExponent(d, q), qi };
  const encoded = Object.entries(numbers).map(
    ([name, value]) => [name, toBase64Url(value)] as const,
  );
  return { kty: "RSA", ...Object.fromEntries(encoded) };
}

function toBase64Url(bytes: Buffer = Buffer.alloc(0)): string {
  return bytes.toString("base64url");
}

function toBigInt(bytes: Buffer): bigint {
  return BigInt(`0x${bytes.toString("hex") || "0"}`);
}

/**
 * The Chinese remainder theorem (CRT) exponent for one prime of an RSA key. A JWK needs it, and
 * OpenSSH does not store it.
 */
function crtExponent(exponent: Buffer, prime: Buffer): Buffer {
  if (toBigInt(prime) < 2n) throw new SshFormatError("a prime is too small");
  const hex = (toBigInt(exponent) % (toBigInt(prime) - 1n)).toString(16);
  return Buffer.from(hex.length % 2 === 0 ? hex : `0${hex}`, "hex");
}
