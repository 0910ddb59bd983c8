import { describeSecretUse } from "../../../core/config/secret-refs.ts";
import type { SecretRef } from "../../../core/manifests/render/settings.ts";
import { SourceError } from "../../../core/model/base/errors.ts";
import type { SecretOptions } from "../../http/server-secrets.ts";

/** Matches plain age identities only. For a plugin identity, sops would run the plugin's program. */
const IDENTITY = /^AGE-SECRET-KEY-(?:PQ-)?1[A-Z0-9]+$/;

/** Flux's names, and `keys.txt` or `key.txt`, as KSOPS and helm-secrets mount them. */
const ENTRY = /\.(?:agekey|txt)$/;

/**
 * The age identities in a Secret's entries, one on each line. Comment lines are skipped,
 * as age does. Returns `undefined` if there is no cluster to read the Secret from.
 *
 * @throws {SourceError}
 */
export async function readAgeKeys(
  ref: SecretRef,
  { readSecret }: SecretOptions,
): Promise<string | undefined> {
  const secretUse = { key: "decryption.secretRef", ref };
  const data = await readSecret?.(secretUse);
  if (data === undefined) return undefined;
  const lines = [...data]
    .filter(([name]) => ENTRY.test(name))
    .flatMap(([, text]) => text.split("\n"));
  const identities = lines
    .filter((line) => !line.trimStart().startsWith("#"))
    .flatMap((line) => line.split(/\s+/))
    .filter((word) => IDENTITY.test(word));
  if (identities.length > 0) return identities.join("\n");
  throw new SourceError(
    "not-found",
    `${describeSecretUse(secretUse)} has no age key in an entry named *.agekey or *.txt; PGP keys and credentials for Vault or a KMS are not read from a Secret`,
  );
}
