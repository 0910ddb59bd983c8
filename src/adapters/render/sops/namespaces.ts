// Whether a SOPS file says, beyond forgery by its holder, that it is for a tenant's namespace.
// Source: `Tree.Decrypt` in sops.go of github.com/getsops/sops. The MAC is a hash of the values in their
// order, without keys or separators.

import { type Document, isAlias, isCollection, isMap, isPair, isScalar, isSeq } from "yaml";
import { CIPHERTEXT } from "../../../core/manifests/files/ciphertext.ts";
import { forEachNode } from "../../../core/manifests/yaml/document.ts";
import { finishAsync } from "../../../core/manifests/yaml/steps.ts";
import { parseSyntaxTreesInSteps } from "../../../core/manifests/yaml/syntax-trees.ts";
import { takeTurn } from "../../clock/system-clock.ts";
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
  const documents = await parse(encrypted);
  const metadata = documents[0]?.get("sops");
  // sops ignores the case of these keys.
  const hasPlainKeys =
    isMap(metadata) && metadata.items.every(({ key }) => /^[a-z_]+$/.test(String(key)));
  if (!hasPlainKeys || FOREIGN_LINE_BREAK.test(String(encrypted)) || !documents.every(isPlain)) {
    return "it is not in the form that sops writes";
  }
  const namespaces = documents.flatMap(({ contents }) => namespaceNodesOf(contents)).map(textOf);
  if (namespaces.includes("")) return "it has a document without metadata.namespace";
  const readable = namespaces.filter((each) => !CIPHERTEXT.test(each));
  if (!readable.every(ownsNamespace)) return "its metadata.namespace is not the stack's own";
  return readable.length > 0 && (metadata.get("mac_only_encrypted") ?? false) !== false
    ? "it has mac_only_encrypted, and its metadata.namespace is not encrypted"
    : undefined;
}

/**
 * Whether all of a decrypted file is for the tenant. A namespace next to a hyphen does not count, because
 * the MAC of `shop-prod` also fits `shop` followed by `-prod`.
 */
export async function hasOnlyOwnNamespaces(
  plaintext: Buffer,
  ownsNamespace: OwnsNamespace,
): Promise<boolean> {
  const roots = (await parse(plaintext)).map(({ contents }) => contents);
  const values = roots.flatMap(leavesOf).filter((each) => textOf(each) !== "");
  const indexes = new Map(values.map((each, index) => [each, index]));
  return roots.flatMap(namespaceNodesOf).every((node) => {
    const index = indexes.get(node);
    return (
      index !== undefined &&
      ownsNamespace(textOf(node)) &&
      !textOf(values[index - 1]).endsWith("-") &&
      !textOf(values[index + 1]).startsWith("-")
    );
  });
}

async function parse(bytes: Buffer): Promise<readonly Document[]> {
  return finishAsync(parseSyntaxTreesInSteps(String(bytes), { schema: "core" }), takeTurn);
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
