import { readFile } from "node:fs/promises";
import { getCACertificates, setDefaultCACertificates } from "node:tls";
import { onTestFinished } from "vitest";

/** Adds a CA to Node's defaults for the current test, as `NODE_EXTRA_CA_CERTS` does at a start. */
export async function trustByDefault(caFile: string): Promise<void> {
  const defaults = getCACertificates("default");
  setDefaultCACertificates([...defaults, await readFile(caFile, "utf8")]);
  onTestFinished(() => setDefaultCACertificates(defaults));
}
