import { createPrivateKey, randomBytes, X509Certificate } from "node:crypto";
import { join } from "node:path";
import { type Certificate, createCertificate } from "./certificate.ts";
import { readPrivateFile, removeTemporaryFiles, writePrivateFile } from "./private-file.ts";

interface Credentials {
  readonly certificate: Certificate;
  /** The bearer token: 64 hexadecimal digits. */
  readonly token: string;
}

const TOKEN_BYTES = 32;
const TOKEN_PATTERN = /^[0-9a-f]{64}$/;
/** A certificate that expires within this time is replaced. */
const RENEW_BEFORE_MS = 30 * 24 * 60 * 60 * 1000;

/**
 * Loads the certificate and token from `folder`, which must exist, or creates them there with mode
 * 0600. If `folder` is `undefined`, nothing is stored. `now` is in epoch milliseconds.
 */
export async function loadOrCreateCredentials(
  folder: string | undefined,
  now: number,
): Promise<Credentials> {
  if (folder === undefined) return { certificate: await createCertificate(now), token: newToken() };
  for (const name of ["tls.key", "tls.crt", "token"]) removeTemporaryFiles(join(folder, name));
  return {
    certificate: await loadOrCreateCertificate(folder, now),
    token: loadOrCreateToken(folder),
  };
}

async function loadOrCreateCertificate(folder: string, now: number): Promise<Certificate> {
  const keyFile = join(folder, "tls.key");
  const certFile = join(folder, "tls.crt");
  const stored = { key: readPrivateFile(keyFile) ?? "", cert: readPrivateFile(certFile) ?? "" };
  if (isUsable(stored, now)) return stored;
  const created = await createCertificate(now);
  writePrivateFile(keyFile, created.key);
  writePrivateFile(certFile, created.cert);
  return created;
}

/** Whether the key and certificate parse, belong together, and do not expire soon. */
function isUsable({ key, cert }: Certificate, now: number): boolean {
  try {
    const certificate = new X509Certificate(cert);
    return (
      certificate.checkPrivateKey(createPrivateKey(key)) &&
      Date.parse(certificate.validFrom) <= now &&
      Date.parse(certificate.validTo) > now + RENEW_BEFORE_MS
    );
  } catch {
    return false;
  }
}

function loadOrCreateToken(folder: string): string {
  const path = join(folder, "token");
  const stored = readPrivateFile(path)?.trim();
  if (stored !== undefined && TOKEN_PATTERN.test(stored)) return stored;
  const created = newToken();
  writePrivateFile(path, `${created}\n`);
  return created;
}

function newToken(): string {
  return randomBytes(TOKEN_BYTES).toString("hex");
}
