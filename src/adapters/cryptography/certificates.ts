import { createHash, createPrivateKey, createPublicKey, sign, X509Certificate } from "node:crypto";
import type { Certificate, CertificateRequest } from "../../core/model/base/cryptography.ts";
import { childrenOf, contentOf, encode, SEQUENCE } from "./der.ts";

// Node reads certificates but cannot write them. Their structure is in RFC 5280, section 4.1.
// These are the DER tags that it uses.
const INTEGER = 0x02;
const BIT_STRING = 0x03;
const OCTET_STRING = 0x04;
const UTC_TIME = 0x17;
const GENERALIZED_TIME = 0x18;
const KEY_IDENTIFIER = 0x80;
const VERSION = 0xa0;
const EXTENSIONS = 0xa3;

// Complete DER values: the version field, and the object identifiers (OIDs) of three extensions.
const VERSION_3 = Buffer.from("a003020102", "hex");
const SUBJECT_KEY_ID_OID = Buffer.from("0603551d0e", "hex");
const ALTERNATIVE_NAMES_OID = Buffer.from("0603551d11", "hex");
const AUTHORITY_KEY_ID_OID = Buffer.from("0603551d23", "hex");

/** The signature's AlgorithmIdentifier and digest, by the type of the issuer's key. */
const ALGORITHMS = new Map([
  ["rsa", { id: "300d06092a864886f70d01010b0500", digest: "sha256" }],
  ["ec", { id: "300a06082a8648ce3d040302", digest: "sha256" }],
  ["ed25519", { id: "300506032b6570", digest: null }],
]);

/** A certificate with the encoded fields that Node does not expose. */
interface ParsedCertificate {
  readonly x509: X509Certificate;
  readonly subject: Buffer;
  readonly extensions: readonly Buffer[];
}

function parse(pem: string): ParsedCertificate {
  const x509 = new X509Certificate(pem);
  const fields = childrenOf(childrenOf(x509.raw)[0]).filter(([tag]) => tag !== VERSION);
  const [extensions] = childrenOf(fields.find(([tag]) => tag === EXTENSIONS));
  // The subject follows the serial number, signature algorithm, issuer and validity.
  return { x509, subject: fields[4] ?? encode(SEQUENCE), extensions: childrenOf(extensions) };
}

function hasOid(extension: Buffer, oid: Buffer): boolean {
  return childrenOf(extension)[0]?.equals(oid) === true;
}

function extensionValue({ extensions }: ParsedCertificate, oid: Buffer): Buffer | undefined {
  const value = childrenOf(extensions.find((each) => hasOid(each, oid))).at(-1);
  return value && contentOf(value);
}

function subjectKeyId(certificate: ParsedCertificate): Buffer | undefined {
  const value = extensionValue(certificate, SUBJECT_KEY_ID_OID);
  return value && contentOf(value);
}

function authorityKeyId(certificate: ParsedCertificate): Buffer | undefined {
  const parts = childrenOf(extensionValue(certificate, AUTHORITY_KEY_ID_OID));
  const value = parts.find(([tag]) => tag === KEY_IDENTIFIER);
  return value && contentOf(value);
}

const SPKI = { type: "spki", format: "der" } as const;

/** @throws if `pem` is not a certificate. */
export function readCertificate(pem: string): Certificate {
  const parsed = parse(pem);
  const { x509 } = parsed;
  const alternativeNames = childrenOf(extensionValue(parsed, ALTERNATIVE_NAMES_OID));
  return {
    names: [
      `subject ${x509.subject}`,
      `CA ${x509.ca}`,
      ...new Set(alternativeNames.map((name) => name.toString("latin1"))),
    ],
    issuer: `${x509.issuer} ${authorityKeyId(parsed)?.toString("hex") ?? ""}`,
    publicKey: x509.publicKey.export(SPKI).toString("base64"),
    notBeforeMs: Date.parse(x509.validFrom),
    notAfterMs: Date.parse(x509.validTo),
  };
}

/**
 * The public half of a PEM private key, as base64 SPKI.
 *
 * @throws if `privateKey` is not a key.
 */
export function publicKeyOf(privateKey: string): string {
  return createPublicKey(privateKey).export(SPKI).toString("base64");
}

/** Unlike Node's `checkIssued`, this accepts a self-signed certificate that is not a CA. */
export function isIssuedBy(pem: string, issuerPem: string): boolean {
  const [certificate, issuer] = [parse(pem), parse(issuerPem)];
  const [wantedKeyId, issuerKeyId] = [authorityKeyId(certificate), subjectKeyId(issuer)];
  return (
    certificate.x509.issuer === issuer.x509.subject &&
    (wantedKeyId === undefined || issuerKeyId === undefined || wantedKeyId.equals(issuerKeyId)) &&
    certificate.x509.verify(issuer.x509.publicKey)
  );
}

/**
 * Signs a copy of the `template` certificate with the requested validity, key and issuer. Returns
 * `undefined` if the type of the issuer's key is not supported.
 */
export function issue(request: CertificateRequest): string | undefined {
  const template = parse(request.template);
  const issuer = request.issuer === undefined ? template : parse(request.issuer);
  const issuerKey = createPrivateKey(request.issuerKey);
  const algorithm = ALGORITHMS.get(issuerKey.asymmetricKeyType ?? "");
  if (algorithm === undefined) return undefined;
  const algorithmId = Buffer.from(algorithm.id, "hex");
  const key = request.key === undefined ? template.x509.publicKey : createPublicKey(request.key);
  const serial = createHash("sha256").update(JSON.stringify(request)).digest().subarray(0, 16);
  const extensions = [
    ...template.extensions.filter((each) => !hasOid(each, AUTHORITY_KEY_ID_OID)),
    ...encodeAuthorityKeyId(issuer),
  ];
  const signedContent = encode(
    SEQUENCE,
    VERSION_3,
    // The first byte makes the serial number positive.
    encode(INTEGER, Buffer.of(1), serial),
    algorithmId,
    issuer.subject,
    encode(SEQUENCE, encodeTime(request.notBeforeMs), encodeTime(request.notAfterMs)),
    template.subject,
    key.export(SPKI),
    encode(EXTENSIONS, encode(SEQUENCE, ...extensions)),
  );
  const signature = encode(
    BIT_STRING,
    // A BIT STRING starts with the number of unused bits in its last byte.
    Buffer.of(0),
    sign(algorithm.digest, signedContent, issuerKey),
  );
  return new X509Certificate(encode(SEQUENCE, signedContent, algorithmId, signature))
    .toString()
    .trim();
}

function encodeAuthorityKeyId(issuer: ParsedCertificate): readonly Buffer[] {
  const id = subjectKeyId(issuer);
  if (id === undefined) return [];
  const value = encode(OCTET_STRING, encode(SEQUENCE, encode(KEY_IDENTIFIER, id)));
  return [encode(SEQUENCE, AUTHORITY_KEY_ID_OID, value)];
}

/** RFC 5280 requires UTCTime, with a two-digit year, before 2050, and GeneralizedTime from then on. */
function encodeTime(timeMs: number): Buffer {
  const text = new Date(timeMs).toISOString().replace(/[-:T]|\.\d+/g, "");
  return text < "2050"
    ? encode(UTC_TIME, Buffer.from(text.slice(2)))
    : encode(GENERALIZED_TIME, Buffer.from(text));
}
