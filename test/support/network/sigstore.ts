import { createHash, generateKeyPairSync, type KeyObject, sign } from "node:crypto";

// A Sigstore instance in memory: a certificate authority, its transparency log, a timestamp authority and a
// Rekor v2 log. The formats are those of RFC 5280, RFC 6962, RFC 3161 and github.com/sigstore/protobuf-specs.

export const BUNDLE_TYPE = "application/vnd.dev.sigstore.bundle.v0.3+json";
const STATEMENT_TYPE = "application/vnd.in-toto+json";
const LOG_NAME = "rekor.example";
/** A signer's certificate expires ten minutes later, so only the timestamp can make it count. */
const SIGNED_AT = new Date("2025-01-01T00:00:00Z");
const VALID_FOR = { start: "2024-01-01T00:00:00Z" };

interface Party {
  readonly name: Buffer;
  readonly validMinutes: number;
  readonly privateKey: KeyObject;
  readonly publicDer: Buffer;
}

interface Identity {
  readonly issuer: string;
  readonly subject: string;
}

export class Sigstore {
  readonly #authority = createParty("authority");
  readonly #certificateLog = createParty("certificate log");
  readonly #timestamper = createParty("timestamps");
  readonly #log = generateKeyPairSync("ed25519");
  readonly #logDer = this.#log.publicKey.export({ type: "spki", format: "der" });
  readonly #logId = sha256(Buffer.from(`${LOG_NAME}\n\x01`), this.#logDer.subarray(-32));

  /** The text of `trusted_root.json`. */
  get trustedRoot(): string {
    const isAuthority = extension("2.5.29.19", sequence(TRUE), TRUE);
    const root = this.#issue(this.#authority, [isAuthority]);
    const usage = extension("2.5.29.37", sequence(oid("1.3.6.1.5.5.7.3.8")), TRUE);
    const { publicDer } = this.#certificateLog;
    return toJson({
      mediaType: "application/vnd.dev.sigstore.trustedroot+json;version=0.1",
      tlogs: [describeLog(this.#logId, this.#logDer, "PKIX_ED25519")],
      ctlogs: [describeLog(sha256(publicDer), publicDer, "PKIX_ECDSA_P256_SHA_256")],
      certificateAuthorities: [describeChain(root)],
      timestampAuthorities: [describeChain(this.#issue(this.#timestamper, [usage]), root)],
    });
  }

  /** The bundle that a keyless `cosign sign` attaches to a manifest with this SHA-256. */
  sign(digestHex: string, identity: Identity, { isLogged = true } = {}): string {
    const signer = createParty("signer", 10);
    const certificate = { rawBytes: this.#certify(signer, identity) };
    const payload = JSON.stringify({
      _type: "https://in-toto.io/Statement/v1",
      subject: [{ digest: { sha256: digestHex } }],
      predicateType: "https://sigstore.dev/cosign/sign/v1",
      predicate: {},
    });
    const signed = Buffer.from(
      `DSSEv1 ${STATEMENT_TYPE.length} ${STATEMENT_TYPE} ${payload.length} ${payload}`,
    );
    const sig = sign("sha256", signed, signer.privateKey);
    const verifier = { keyDetails: "PKIX_ECDSA_P256_SHA_256", x509Certificate: certificate };
    const data = { algorithm: "SHA2_256", digest: sha256(signed) };
    const entry = this.#record({ data, signature: { content: sig, verifier } });
    return toJson({
      mediaType: BUNDLE_TYPE,
      verificationMaterial: {
        certificate,
        tlogEntries: isLogged ? [entry] : [],
        timestampVerificationData: { rfc3161Timestamps: [{ signedTimestamp: this.#stamp(sig) }] },
      },
      dsseEnvelope: { payload: btoa(payload), payloadType: STATEMENT_TYPE, signatures: [{ sig }] },
    });
  }

  /** A certificate for an identity, with the certificate log's signature embedded. */
  #certify(signer: Party, { issuer, subject }: Identity): Buffer {
    const extensions = [
      extension("2.5.29.37", sequence(oid("1.3.6.1.5.5.7.3.3"))),
      extension("2.5.29.17", sequence(der(0x86, Buffer.from(subject)))),
      extension("1.3.6.1.4.1.57264.1.1", Buffer.from(issuer)),
    ];
    const { publicDer, privateKey } = this.#certificateLog;
    const time = uint(8, SIGNED_AT.getTime());
    const body = sized(3, this.#describe(signer, extensions));
    const entry = [uint(2, 0), time, uint(2, 1), sha256(this.#authority.publicDer), body, sized(2)];
    const signature = sized(2, sign("sha256", Buffer.concat(entry), privateKey));
    const proof = sized(
      2,
      uint(1, 0),
      sha256(publicDer),
      time,
      sized(2),
      uint(2, 0x403),
      signature,
    );
    const proofs = extension("1.3.6.1.4.1.11129.2.4.2", der(0x04, sized(2, proof)));
    return this.#issue(signer, [...extensions, proofs]);
  }

  #issue(subject: Party, extensions: readonly Buffer[]): Buffer {
    const body = this.#describe(subject, extensions);
    const signature = sign("sha256", body, this.#authority.privateKey);
    return sequence(body, ECDSA_SHA256, der(0x03, uint(1, 0), signature));
  }

  /** The part of a certificate that its issuer signs. */
  #describe({ name, publicDer, validMinutes }: Party, extensions: readonly Buffer[]): Buffer {
    const validity = sequence(validityAfter(-1), validityAfter(validMinutes));
    const header = [der(0xa0, integer(2)), integer(1), ECDSA_SHA256, this.#authority.name];
    return sequence(...header, validity, name, publicDer, der(0xa3, sequence(...extensions)));
  }

  /** The only entry of a log. Unlike one of Rekor v1, it has no time. */
  #record(hashedRekordV002: object): object {
    const [kind, version] = ["hashedrekord", "0.0.2"];
    const body = Buffer.from(toJson({ apiVersion: version, kind, spec: { hashedRekordV002 } }));
    const rootHash = sha256(uint(1, 0), body);
    const note = `${LOG_NAME}\n1\n${rootHash.toString("base64")}\n`;
    const signature = sign(null, Buffer.from(note), this.#log.privateKey);
    const line = Buffer.concat([this.#logId.subarray(0, 4), signature]).toString("base64");
    const checkpoint = { envelope: `${note}\n— ${LOG_NAME} ${line}\n` };
    return {
      logId: { keyId: this.#logId },
      kindVersion: { kind, version },
      inclusionProof: { rootHash, treeSize: "1", checkpoint },
      canonicalizedBody: body,
    };
  }

  #stamp(signature: Buffer): Buffer {
    const infoType = oid("1.2.840.113549.1.9.16.1.4");
    const imprint = sequence(SHA256, der(0x04, sha256(signature)));
    const info = sequence(integer(1), oid("1.2.3"), imprint, integer(1), der(0x18, digitsAfter(0)));
    const attributes = [
      sequence(oid("1.2.840.113549.1.9.3"), der(0x31, infoType)),
      sequence(oid("1.2.840.113549.1.9.4"), der(0x31, der(0x04, sha256(info)))),
    ];
    const signer = sequence(
      integer(1),
      sequence(this.#authority.name, integer(1)),
      SHA256,
      der(0xa0, ...attributes),
      ECDSA_SHA256,
      der(0x04, sign("sha256", der(0x31, ...attributes), this.#timestamper.privateKey)),
    );
    const content = sequence(infoType, der(0xa0, der(0x04, info)));
    const signedData = sequence(integer(3), der(0x31, SHA256), content, der(0x31, signer));
    const token = sequence(oid("1.2.840.113549.1.7.2"), der(0xa0, signedData));
    return sequence(sequence(integer(0)), token);
  }
}

const TRUE = der(0x01, uint(1, 0xff));
const SHA256 = sequence(oid("2.16.840.1.101.3.4.2.1"));
const ECDSA_SHA256 = sequence(oid("1.2.840.10045.4.3.2"));

function createParty(commonName: string, validMinutes = 100 * 365 * 24 * 60): Party {
  const { publicKey, privateKey } = generateKeyPairSync("ec", { namedCurve: "P-256" });
  const name = sequence(der(0x31, sequence(oid("2.5.4.3"), der(0x0c, Buffer.from(commonName)))));
  return {
    name,
    validMinutes,
    privateKey,
    publicDer: publicKey.export({ type: "spki", format: "der" }),
  };
}

function describeLog(keyId: Buffer, rawBytes: Buffer, keyDetails: string): object {
  const publicKey = { rawBytes, keyDetails, validFor: VALID_FOR };
  return { baseUrl: `https://${LOG_NAME}`, hashAlgorithm: "SHA2_256", publicKey, logId: { keyId } };
}

function describeChain(...chain: readonly Buffer[]): object {
  const certificates = chain.map((rawBytes) => ({ rawBytes }));
  return { certChain: { certificates }, validFor: VALID_FOR };
}

/** JSON as Protocol Buffers writes it, with bytes in base64. */
function toJson(document: object): string {
  return JSON.stringify(document, function (this: Record<string, unknown>, key, value: unknown) {
    const original = this[key];
    return Buffer.isBuffer(original) ? original.toString("base64") : value;
  });
}

function sha256(...parts: readonly Buffer[]): Buffer {
  return createHash("sha256").update(Buffer.concat(parts)).digest();
}

function uint(bytes: number, value: number): Buffer {
  return Buffer.from(value.toString(16).padStart(2 * bytes, "0"), "hex");
}

/** Bytes after their length, as in TLS. */
function sized(lengthBytes: number, ...parts: readonly Buffer[]): Buffer {
  const body = Buffer.concat(parts);
  return Buffer.concat([uint(lengthBytes, body.length), body]);
}

function der(tag: number, ...parts: readonly Buffer[]): Buffer {
  const { length } = Buffer.concat(parts);
  const lengthBytes = length < 0x100 ? 1 : 2;
  const head = length < 0x80 ? [tag] : [tag, 0x80 + lengthBytes];
  return Buffer.concat([Buffer.from(head), sized(lengthBytes, ...parts)]);
}

function sequence(...parts: readonly Buffer[]): Buffer {
  return der(0x30, ...parts);
}

function integer(value: number): Buffer {
  return der(0x02, uint(1, value));
}

function oid(text: string): Buffer {
  const [first = 0, second = 0, ...rest] = text.split(".").map(Number);
  const digits = [40 * first + second, ...rest].flatMap((arc) => [
    ...[14, 7].filter((bits) => arc >> bits > 0).map((bits) => 0x80 | ((arc >> bits) & 0x7f)),
    arc & 0x7f,
  ]);
  return der(0x06, Buffer.from(digits));
}

function extension(id: string, value: Buffer, ...isCritical: readonly Buffer[]): Buffer {
  return sequence(oid(id), ...isCritical, der(0x04, value));
}

function digitsAfter(minutes: number): Buffer {
  const time = new Date(SIGNED_AT.getTime() + minutes * 60_000);
  return Buffer.from(time.toISOString().replaceAll(/[-:T]|\.\d+/g, ""));
}

/** A certificate's years have two digits until 2049. */
function validityAfter(minutes: number): Buffer {
  const digits = digitsAfter(minutes);
  return String(digits) < "2050" ? der(0x17, digits.subarray(2)) : der(0x18, digits);
}
