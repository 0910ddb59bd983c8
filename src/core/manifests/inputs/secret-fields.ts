import { type Json, membersOf, type PathSegment } from "../../model/object/json.ts";
import type { ParsedManifest, SecretField } from "../manifest.ts";
import type { YamlDocument } from "../yaml/document.ts";
import { parseShortYaml } from "../yaml/parser.ts";
import { scalarStringsOf } from "./secret-values.ts";
import { valuesOf } from "./values/merge.ts";

/** The shortest decrypted value that is searched for inside a longer text. */
const SUBSTRING_LENGTH_MIN = 4;

/**
 * Finds the fields that hold a secret variable or a decrypted value. Unlike `SecretValues`, this
 * does not match fragments or checksums, so a match is reliable enough to reject an object.
 */
export function findSecretFields({ body, rendering }: ParsedManifest): readonly SecretField[] {
  if (rendering?.isSensitive !== true) return [];
  const { secrets = [], unencryptedSecrets = [] } = rendering.decrypted ?? {};
  const encryptedOnlySecrets = secrets.filter((each) => !unencryptedSecrets.includes(each));
  function visit(value: Json, path: readonly PathSegment[]): readonly SecretField[] {
    if (value === null || typeof value === "boolean") return [];
    if (typeof value === "object") {
      return membersOf(value).flatMap(([step, member]) => visit(member, [...path, step]));
    }
    const text = String(value);
    const secretsInField = encryptedOnlySecrets.filter((each) => holdsSecret(text, each));
    if (secretsInField.length > 0) return [{ path, secrets: secretsInField }];
    return unencryptedSecrets.includes(text)
      ? [{ path, secrets: [text], mayBeCoincidence: true }]
      : [];
  }
  return [...(rendering.secretFields ?? []), ...visit(body, [])];
}

interface FoundSecrets {
  readonly secrets: readonly string[];
  /** A secret was too long to read as YAML, so `secrets` may lack its values. */
  readonly hasUnreadSecret: boolean;
}

/** The secrets in the fields. If a secret is a YAML mapping, its values count as secrets too. */
export function secretsIn(fields: readonly SecretField[]): FoundSecrets {
  const texts = new Set(fields.flatMap(({ secrets }) => secrets));
  const count = { total: 0 };
  const documents: YamlDocument[] = [];
  for (const text of texts) {
    if (text.includes(":")) documents.push(...parseShortYaml(text, 1, count));
  }
  const parts = documents.flatMap((each) => scalarStringsOf(valuesOf(each)));
  return {
    secrets: [...new Set([...texts, ...parts])].filter((each) => each !== ""),
    hasUnreadSecret: documents.some((each) => each.problems.some(({ isTooLong }) => isTooLong)),
  };
}

export function holdsSecret(text: string, secret: string): boolean {
  return secret.length < SUBSTRING_LENGTH_MIN ? text === secret : text.includes(secret);
}

/** The secrets that also appear unencrypted in one of the files in Git. */
export function findUnencryptedSecrets(
  secrets: readonly string[],
  files: readonly { includes(text: string): boolean }[],
): readonly string[] {
  return secrets.filter((secret) => files.some((file) => file.includes(secret)));
}
