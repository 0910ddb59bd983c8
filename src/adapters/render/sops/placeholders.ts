import { type Document, isAlias, visit } from "yaml";
import { placeholderOf } from "../../../core/manifests/inputs/placeholders.ts";
import { RenderError } from "../../../core/manifests/render/error.ts";
import { forEachNode } from "../../../core/manifests/yaml/document.ts";
import { parseSyntaxTrees } from "../../../core/manifests/yaml/syntax-trees.ts";
import { offload } from "../../../workers/pool.ts";
import { sha256Hex } from "../../digest/digests.ts";
import { type Decrypted, detectFormat, type SopsFormat } from "./format.ts";

const NODES_MAX = 30_000;

const ENCRYPTED = /ENC\[AES256_GCM,[^[\]\s]*\]/g;

/**
 * Stands in for SOPS where decryption is not allowed or no key is available. Each encrypted string
 * or number becomes a placeholder derived from its ciphertext, so two commits can still be
 * compared. Encrypted booleans become `false`.
 */
export const SOPS_PLACEHOLDERS: {
  decrypt(path: string, encrypted: Buffer): Promise<Decrypted | undefined>;
} = {
  async decrypt(path, encrypted) {
    const format = await detectFormat(path, encrypted);
    if (format === undefined) return undefined;
    const { text, secrets } = await offload(encrypted.length, withPlaceholders, String(encrypted), {
      path,
      format,
    });
    return { bytes: Buffer.from(text), secrets };
  },
};

export function withPlaceholders(
  encrypted: string,
  { path, format }: { readonly path: string; readonly format: SopsFormat },
): { readonly text: string; readonly secrets: readonly string[] } {
  const secrets: string[] = [];
  function replace(ciphertext: string): string | number | boolean {
    const digest = sha256Hex(ciphertext);
    secrets.push(placeholderOf(digest));
    if (ciphertext.endsWith("type:bool]")) return false;
    if (!/type:(?:int|float)\]$/.test(ciphertext)) return placeholderOf(digest);
    // A five-digit placeholder is valid as a port, and long enough to be masked.
    const number = 10_000 + (Number.parseInt(digest.slice(0, 6), 16) % 20_000);
    secrets.push(String(number));
    return number;
  }
  if (format === "binary") return { text: String(replace(encrypted)), secrets };
  if (format === "yaml" || format === "json") {
    return { text: replaceInDocuments(encrypted, { path, format }, replace), secrets };
  }
  const metadata = format === "ini" ? /^\[sops\][^]*/m : /^sops_.*\n?/gm;
  const text = encrypted
    .replace(metadata, "")
    .replaceAll(ENCRYPTED, (each) => String(replace(each)));
  return { text, secrets };
}

function replaceInDocuments(
  text: string,
  { path, format }: { readonly path: string; readonly format: "yaml" | "json" },
  replace: (ciphertext: string) => string | number | boolean,
): string {
  const documents = parseSyntaxTrees(text, { schema: "core" });
  // Leave the file unchanged if it is invalid or has an alias, which sops never writes. The
  // manifest parser then reports the ciphertext.
  if (documents.some((each) => each.errors.length > 0 || hasAlias(each))) return text;
  function replaceInDocument(document: Document, index: number): string {
    if (document.has("sops")) document.delete("sops");
    const identityFields = [["apiVersion"], ["kind"], ["metadata", "name"]].map((fieldPath) =>
      document.getIn(fieldPath),
    );
    if (!identityFields.includes(undefined) && identityFields.some(isEncrypted)) {
      // The object's apiVersion, kind or name is encrypted, so a Secret named after the file stands
      // in for it. The hash distinguishes paths that have the same last 40 characters.
      const slug = path
        .toLowerCase()
        .replaceAll(/[^a-z0-9]+/g, "-")
        .slice(-40);
      const metadata = { name: `encrypted-${slug}-${sha256Hex(path).slice(0, 8)}-${index + 1}` };
      return `${JSON.stringify({ apiVersion: "v1", kind: "Secret", metadata, data: { content: replace(String(document)) } })}\n`;
    }
    visit(document, {
      Scalar(_, node) {
        if (!isEncrypted(node.value)) return undefined;
        if (node.value.endsWith("type:comment]")) return visit.REMOVE;
        node.value = replace(node.value);
        return undefined;
      },
    });
    return format === "json"
      ? JSON.stringify(document)
      : document.toString({ directives: false }).replaceAll(ENCRYPTED, "");
  }
  const texts: string[] = [];
  for (const document of documents) {
    checkSize(document, path);
    texts.push(replaceInDocument(document, texts.length));
  }
  return texts.join("---\n");
}

function hasAlias(document: Document): boolean {
  let isFound = false;
  forEachNode(document.contents, (node) => {
    isFound ||= isAlias(node);
  });
  return isFound;
}

function checkSize(document: Document, where: string): void {
  let count = 0;
  forEachNode(document.contents, () => {
    count += 1;
  });
  if (count <= NODES_MAX) return;
  const what = "the SOPS file is too long to read without decrypting it";
  const expected = `at most ${NODES_MAX} keys and values in a document`;
  throw new RenderError({ where, what, expected });
}

function isEncrypted(value: unknown): value is string {
  return typeof value === "string" && value.startsWith("ENC[AES256_GCM,");
}
