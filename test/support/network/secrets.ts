import { openSecretReader } from "../../../src/agent/source/secret-reader.ts";
import type { SecretReader } from "../../../src/ports/secret-reader.ts";

export const SECRET_REF = { name: "login", namespace: "store" };
/** The login that the test servers accept. */
export const LOGIN = { username: "robot", password: "open-sesame" };

export type Secrets = Record<string, Readonly<Record<string, string>>>;

/** Reads Secrets by name from `secrets`. A test may change that table between reads. */
export function secretReaderOf(secrets: Secrets): SecretReader {
  return openSecretReader(async () => ({
    async read({ id }) {
      const data = secrets[id.name];
      if (data === undefined) return { kind: "absent" };
      const entries = Object.entries(data).map(([key, value]) => [key, btoa(value)]);
      return { kind: "present", object: { data: Object.fromEntries(entries) } };
    },
  }));
}
