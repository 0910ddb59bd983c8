// Whether a SOPS file says, beyond forgery by its holder, that it is for a tenant's namespace.
// Source: `Tree.Decrypt` in sops.go of github.com/getsops/sops. The MAC is a hash of the values in their
// order, without keys or separators.

import { type Document, isAlias, isCollection, isMap, isPair, isScalar, isSeq } from "yaml";
import { CIPHERTEXT } from "../../../core/manifests/files/ciphertext.ts";
import { forEachNode } from "../../../core/manifests/yaml/document.ts";
import { parseSyntaxTrees } from "../../../core/manifests/yaml/syntax-trees.ts";
import { offload } from "../../../workers/pool.ts";
import type { SopsFormat } from "./format.ts";

type OwnsNamespace = (namespace: string) => boolean;

/** Go's YAML parser ends a line at these, so it could read keys that ours takes for a comment. */
const FOREIGN_LINE_BREAK = /[\u0085\u2028\u2029]|\r(?!\n)/;

/**
 * Why an encrypted file is not for the tenant, as far as that shows without decrypting it. If there is no
 * such reason, the MAC covers its namespaces.
 */
export async function findUnprovenNamespace(
  encrypted: Buffer,
  format: SopsFormat,
  ownsNamespace: OwnsNamespace,
): Promise<string | undefined> {
  if (format !== "yaml" && format !== "json") return "it is not a manifest";
  const file = await offload(encrypted.length, readEncrypted, String(encrypted));
  if (file === undefined) return "it is not in the form that sops writes";
  if (file.namespaces.includes("")) return "it has a document without metadata.namespace";
  const readable = file.namespaces.filter((each) => !CIPHERTEXT.test(each));
  if (!readable.every(ownsNamespace)) return "its metadata.namespace is not the stack's own";
  return readable.length > 0 && file.hasPartialMac
    ? "it has mac_only_encrypted, and its metadata.namespace is not encrypted"
    : undefined;
}

/** `undefined` unless the file is in the form that sops writes. */
export function readEncrypted(
  text: string,
): { readonly namespaces: readonly string[]; readonly hasPartialMac: boolean } | undefined {
  const documents = parseSyntaxTrees(text, { schema: "core" });
  const metadata = documents[0]?.get("sops");
  // sops ignores the case of these keys.
  const hasPlainKeys =
    isMap(metadata) && metadata.items.every(({ key }) => /^[a-z_]+$/.test(String(key)));
  if (!hasPlainKeys || FOREIGN_LINE_BREAK.test(text) || !documents.every(isPlain)) return undefined;
  return {
    namespaces: documents.flatMap(({ contents }) => namespaceNodesOf(contents)).map(textOf),
    hasPartialMac: (metadata.get("mac_only_encrypted") ?? false) !== false,
  };
}

/** Whether all of a decrypted file is for the tenant. */
export async function hasOnlyOwnNamespaces(
  plaintext: Buffer,
  ownsNamespace: OwnsNamespace,
): Promise<boolean> {
  const namespaces = await offload(plaintext.length, readDecrypted, String(plaintext));
  return namespaces.every((each) => each !== undefined && ownsNamespace(each));
}

/**
 * The namespace of each object. One next to a hyphen is `undefined` like a missing one, because the MAC of
 * `shop-prod` also fits `shop` followed by `-prod`.
 */
export function readDecrypted(text: string): readonly (string | undefined)[] {
  const roots = parseSyntaxTrees(text, { schema: "core" }).map(({ contents }) => contents);
  const values = roots.flatMap(leavesOf).filter((each) => textOf(each) !== "");
  const indexes = new Map(values.map((each, index) => [each, index]));
  return roots.flatMap(namespaceNodesOf).map((node) => {
    const index = indexes.get(node);
    const isProven =
      index !== undefined &&
      !textOf(values[index - 1]).endsWith("-") &&
      !textOf(values[index + 1]).startsWith("-");
    return isProven ? textOf(node) : undefined;
  });
}

/** Without errors, aliases or repeated keys, on which parsers disagree. */
function isPlain({ contents, errors }: Document): boolean {
  let isAmbiguous = errors.length > 0;
  forEachNode(contents, (node) => {
    const keys = isMap(node) ? node.items.map(({ key }) => String(key)) : [];
    isAmbiguous ||= isAlias(node) || new Set(keys).size < keys.length;
  });
  return !isAmbiguous;
}

/** One entry for the document, or for each item of a list. It is `undefined` if there is no namespace. */
function namespaceNodesOf(root: unknown): readonly unknown[] {
  if (!isMap(root)) return [undefined];
  const items = root.get("items");
  if (isSeq(items) && items.items.length > 0) return items.items.flatMap(namespaceNodesOf);
  return [root.getIn(["metadata", "namespace"], true)];
}

function leavesOf(node: unknown): readonly unknown[] {
  if (isPair(node)) return leavesOf(node.value);
  return isCollection(node) ? node.items.flatMap(leavesOf) : [node];
}

/** Empty for a null, which is not hashed. */
function textOf(node: unknown): string {
  return isScalar(node) && node.value !== null ? (node.source ?? "") : "";
}
