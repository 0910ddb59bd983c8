import { CIPHERTEXT, isDecryptedInCluster } from "../../../core/manifests/files/ciphertext.ts";
import { hasTooManyLines } from "../../../core/manifests/yaml/document.ts";
import { BEYOND_LIMITS, parseSyntaxTrees } from "../../../core/manifests/yaml/syntax-trees.ts";
import {
  isJsonList,
  isJsonObject,
  type Json,
  textAt,
  valueAt,
} from "../../../core/model/object/json.ts";
import { offload } from "../../../workers/pool.ts";

export type SopsFormat = "yaml" | "json" | "dotenv" | "ini" | "binary";

export interface Decrypted {
  readonly bytes: Buffer;
  readonly secrets: readonly string[];
}

/**
 * Detects a SOPS file's format from its content, because names such as `x.env.enc` do not end in
 * the format. Returns `undefined` if the file should not be decrypted.
 */
export async function detectFormat(path: string, bytes: Buffer): Promise<SopsFormat | undefined> {
  if (!bytes.includes("ENC[AES256_GCM,")) return undefined;
  const text = bytes.toString();
  if (/^sops_mac=ENC\[/m.test(text)) return "dotenv";
  if (/^\[sops\]\s*$/m.test(text)) return "ini";
  const root = (await offload(text.length, parseTextValues, text)).find(
    (each) => textAt(each, "sops", "mac") !== undefined,
  );
  if (!isJsonObject(root) || isDecryptedInCluster(root)) return undefined;
  if (!text.trimStart().startsWith("{")) return "yaml";
  const wrapsBinaryData = Object.keys(root).length === 2 && typeof root["data"] === "string";
  return wrapsBinaryData && !path.endsWith(".json") ? "binary" : "json";
}

const PGP_MESSAGE = "-----BEGIN PGP MESSAGE-----";

/** In every format, each of a file's keys has a field `enc` with the data key. */
const DATA_KEY_FIELD = /(?:[\s"]|__map_)enc"? *[:=]/g;

export function hasPgpKey(encrypted: Buffer): boolean {
  return encrypted.includes(PGP_MESSAGE);
}

/** Whether neither age nor a key service can decrypt the file. */
export function hasOnlyPgpKeys(encrypted: Buffer): boolean {
  const text = encrypted.toString();
  return text.match(DATA_KEY_FIELD)?.length === text.split(PGP_MESSAGE).length - 1;
}

/** The values that were encrypted. Files often leave some in the clear, such as names and kinds. */
export async function findSecrets(
  format: SopsFormat,
  encrypted: Buffer,
  plaintext: Buffer,
): Promise<readonly string[]> {
  const [stored, decrypted] = [encrypted.toString(), plaintext.toString()];
  if (format === "binary") return wholeFileSecrets(plaintext);
  if (format === "yaml" || format === "json") {
    const documents = await offload(decrypted.length, parseTextValues, decrypted);
    // The limit on the lines of a value does not apply to its ciphertext, which is one line.
    if (documents.includes(null) && hasTooManyLines(decrypted)) return wholeFileSecrets(plaintext);
    return decryptedLeaves(await offload(stored.length, parseTextValues, stored), documents);
  }
  const encryptedFileLines = new Set(stored.split("\n"));
  const lines = decrypted.split("\n").filter((line) => !encryptedFileLines.has(line));
  return lines.flatMap(assignedValues);
}

/**
 * The secrets in a binary file: its whole content, and each line's value, because a program may
 * split it into manifests or variables.
 */
function wholeFileSecrets(plaintext: Buffer): readonly string[] {
  const text = plaintext.toString();
  if (!Buffer.from(text).equals(plaintext)) return [plaintext.toString("base64")];
  return [text, ...text.split("\n").flatMap(assignedValues)];
}

/**
 * The value of a `key=value`, `key: value` or `- value` line, both with and without its quotes. Any
 * other line counts as a value in full.
 */
function assignedValues(line: string): readonly string[] {
  const value = line.replace(/^(?:[^=:]*(?:=|:(?= |$))|\s*- )/, "").trim();
  return value === "" ? [] : [value, value.replace(/^(["'])(.+)\1$/, "$2")];
}

/**
 * The scalars of `decrypted` that differ from those at the same place in `stored`, the encrypted
 * file.
 */
function decryptedLeaves(stored: Json | undefined, decrypted: Json): readonly string[] {
  if (isJsonObject(decrypted)) {
    return Object.entries(decrypted).flatMap(([key, value]) =>
      decryptedLeaves(valueAt(stored, key), value),
    );
  }
  if (isJsonList(decrypted)) {
    // SOPS stores an encrypted comment in a list as one more item.
    const items = (isJsonList(stored) ? stored : []).filter((item) => !isComment(item));
    return decrypted.flatMap((value, index) => decryptedLeaves(items[index], value));
  }
  return decrypted === stored || decrypted === null || decrypted === "" ? [] : [String(decrypted)];
}

function isComment(item: Json): boolean {
  return typeof item === "string" && CIPHERTEXT.test(item) && item.endsWith("type:comment]");
}

/**
 * Parses YAML documents. Every scalar stays a string, so numbers keep their digits. A document that
 * is not a map, or exceeds the parser's limits, becomes `null`.
 */
export function parseTextValues(text: string): readonly Json[] {
  return parseSyntaxTrees(text).map((document) => {
    if (document.errors.some(({ code }) => code === BEYOND_LIMITS)) return null;
    try {
      const value: unknown = document.toJS();
      return isJsonObject(value) ? value : null;
    } catch {
      // `toJS` throws for too many aliases. sops writes no aliases, so this is not a SOPS file.
      return null;
    }
  });
}
