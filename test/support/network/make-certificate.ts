import { writeFile } from "node:fs/promises";
import { join } from "node:path";
import { createCertificate } from "../../../simulator/src/api/credentials/certificate.ts";

/** Writes a self-signed PEM certificate and key for localhost and 127.0.0.1 to a folder. */
export async function makeCertificate(
  folder: string,
): Promise<{ readonly caFile: string; readonly keyFile: string }> {
  const caFile = join(folder, "ca.pem");
  const keyFile = join(folder, "key.pem");
  const { cert, key } = await createCertificate(Date.now());
  await Promise.all([writeFile(caFile, cert), writeFile(keyFile, key, { mode: 0o600 })]);
  return { caFile, keyFile };
}
