/** What Lockstep compares of an X.509 certificate. */
export interface Certificate {
  /** Distinct strings for the subject, each alternative name, and whether it is a CA. */
  readonly names: readonly string[];
  /** The issuer's name and key identifier. */
  readonly issuer: string;
  readonly publicKey: string;
  readonly notBeforeMs: number;
  readonly notAfterMs: number;
}

/** The inputs for issuing a certificate. Certificates and private keys are in PEM format. */
export interface CertificateRequest extends Pick<Certificate, "notBeforeMs" | "notAfterMs"> {
  /** The certificate whose names and extensions are copied. */
  readonly template: string;
  /** The private key to certify. Defaults to the template's key. */
  readonly key: string | undefined;
  /** The issuer's certificate; `undefined` for a self-signed one. */
  readonly issuer: string | undefined;
  readonly issuerKey: string;
}

/**
 * Checks and derives certificates and bcrypt hashes. Equal arguments give equal results. It is
 * injected, because `core` cannot import Node's crypto.
 */
export interface Cryptography {
  readCertificate(pem: string): Certificate | undefined;
  /** The public key that belongs to a private key, in the form of `Certificate.publicKey`. */
  publicKeyOf(privateKey: string): string | undefined;
  isIssuedBy(certificate: string, issuer: string): boolean;
  /** A random private key for a certificate whose own is not kept. It is the same only within one process. */
  inventKey(certificate: string): string | undefined;
  /** Returns `undefined` if the issuer's key cannot sign. */
  issue(request: CertificateRequest): string | undefined;
  /**
   * The passwords and texts that were joined to make a hexadecimal SHA-1 or SHA-2 hash. `undefined` if a
   * limited search does not find them.
   */
  findHashedParts(
    hash: string,
    passwords: readonly string[],
    texts: readonly string[],
  ): Promise<readonly string[] | undefined>;
  matchesHash(password: string, hash: string): Promise<boolean>;
  /** Hashes a password with the cost and salt of another bcrypt hash. */
  hashWithSaltOf(password: string, hash: string): Promise<string>;
}
