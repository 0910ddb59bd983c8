import { createPrivateKey, randomBytes, X509Certificate } from "node:crypto";
import { join } from "node:path";
import { type Certificate, makeCertificate } from "./certificate.ts";
import { readPrivateFile, sweepDrafts, writePrivateFile } from "./private-file.ts";

interface Credentials {
  readonly certificate: Certificate;
  /** The bearer token: 64 hexadecimal digits. */
  readonly token: string;
}

const TOKEN_BYTES = 32;
const TOKEN = /^[0-9a-f]{64}$/;
/** A certificate that expires within this time is replaced. */
const RENEW_MS = 30 * 24 * 60 * 60 * 1000;

/**
 * Loads the certificate and token from `folder`, or creates them there with mode 0600. The folder
 * must exist. Without one, nothing is stored. `now` is in epoch milliseconds.
 */
export async function keepCredentials(
  folder: string | undefined,
  now: number,
): Promise<Credentials> {
  if (folder === undefined) return { certificate: await makeCertificate(now), token: newToken() };
  for (const name of ["tls.key", "tls.crt", "token"]) sweepDrafts(join(folder, name));
  return { certificate: await keepCertificate(folder, now), token: keepToken(folder) };
}

async function keepCertificate(folder: string, now: number): Promise<Certificate> {
  const keyFile = join(folder, "tls.key");
  const certFile = join(folder, "tls.crt");
  const kept = { key: readPrivateFile(keyFile) ?? "", cert: readPrivateFile(certFile) ?? "" };
  if (isGood(kept, now)) return kept;
  const made = await makeCertificate(now);
  writePrivateFile(keyFile, made.key);
  writePrivateFile(certFile, made.cert);
  return made;
}

/**
 * Whether the key and certificate parse, match, and do not expire soon. Otherwise they are silently
 * replaced.
 */
function isGood({ key, cert }: Certificate, now: number): boolean {
  try {
    const certificate = new X509Certificate(cert);
    return (
      certificate.checkPrivateKey(createPrivateKey(key)) &&
      Date.parse(certificate.validFrom) <= now &&
      Date.parse(certificate.validTo) > now + RENEW_MS
    );
  } catch {
    return false;
  }
}

function keepToken(folder: string): string {
  const path = join(folder, "token");
  const kept = readPrivateFile(path)?.trim();
  if (kept !== undefined && TOKEN.test(kept)) return kept;
  const made = newToken();
  writePrivateFile(path, `${made}\n`);
  return made;
}

function newToken(): string {
  return randomBytes(TOKEN_BYTES).toString("hex");
}
