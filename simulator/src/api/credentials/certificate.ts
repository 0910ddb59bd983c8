import { KeyObject, webcrypto } from "node:crypto";

/** A private key and the certificate for it, both PEM. */
export interface Certificate {
  readonly key: string;
  readonly cert: string;
}

const DAY_MS = 24 * 60 * 60 * 1000;
const VALID_DAYS = 5 * 365;
/** How far a certificate is backdated, for clients whose clock is behind. */
const BACKDATED_DAYS = 1;

const ALGORITHM = { name: "ECDSA", namedCurve: "P-256", hash: "SHA-256" };

/**
 * Creates a P-256 key and a self-signed certificate that is both the CA and the server certificate.
 * It covers `localhost`, 127.0.0.1 and ::1, for five years from `now` (epoch milliseconds).
 *
 * @see https://www.rfc-editor.org/rfc/rfc5280
 */
export async function createCertificate(now: number): Promise<Certificate> {
  // Import these libraries only here, because they are slow to load and rarely needed after the first
  // start. `@peculiar/x509` requires the `reflect-metadata` polyfill.
  await import("reflect-metadata");
  const x509 = await import("@peculiar/x509");
  const keys = await webcrypto.subtle.generateKey(ALGORITHM, true, ["sign", "verify"]);
  const { digitalSignature, keyCertSign } = x509.KeyUsageFlags;
  const certificate = await x509.X509CertificateGenerator.createSelfSigned({
    name: "CN=lockstep embedded cluster",
    notBefore: new Date(now - BACKDATED_DAYS * DAY_MS),
    notAfter: new Date(now + VALID_DAYS * DAY_MS),
    signingAlgorithm: ALGORITHM,
    keys,
    extensions: [
      // A CA without a path length limit. The final `true` marks an extension as critical.
      new x509.BasicConstraintsExtension(true, undefined, true),
      new x509.KeyUsagesExtension(digitalSignature | keyCertSign, true),
      new x509.ExtendedKeyUsageExtension([x509.ExtendedKeyUsage.serverAuth]),
      await x509.SubjectKeyIdentifierExtension.create(keys.publicKey),
      // Every embedded cluster's certificate has the same subject, so a client that trusts several of
      // them needs the key id to tell them apart.
      await x509.AuthorityKeyIdentifierExtension.create(keys.publicKey),
      new x509.SubjectAlternativeNameExtension([
        { type: "dns", value: "localhost" },
        { type: "ip", value: "127.0.0.1" },
        { type: "ip", value: "::1" },
      ]),
    ],
  });
  return {
    key: KeyObject.from(keys.privateKey).export({ type: "pkcs8", format: "pem" }),
    cert: `${certificate.toString("pem")}\n`,
  };
}
