import { isJsonObject, type Json, type JsonObject, valueAt } from "../../../model/object/json.ts";
import {
  EMPTY_SET,
  type FieldNode,
  type FieldSet,
  isEmptySet,
  isLeaf,
  sortedNodes,
  unionNodes,
} from "./field-set.ts";
import { elementKey, type ParsedElement, parseElement } from "./path.ts";

/**
 * The nesting limit, far deeper than any Kubernetes object. It keeps untrusted input from
 * overflowing the stack.
 */
const DEPTH_MAX = 200;

type ParsedFieldSet =
  | { readonly ok: true; readonly value: FieldSet }
  | { readonly ok: false; readonly what: string };

/**
 * Parses a `fieldsV1` value. Elements with an unknown prefix are skipped with their children. Any
 * other malformed element, or a number beyond 2^53, makes the whole set unreadable.
 * @see https://pkg.go.dev/sigs.k8s.io/structured-merge-diff/v6/fieldpath
 */
export function parseFieldSet(json: Json, depthLeft = DEPTH_MAX): ParsedFieldSet {
  if (!isJsonObject(json)) return { ok: false, what: "a field set is not an object" };
  if (depthLeft === 0) return { ok: false, what: `nested deeper than ${DEPTH_MAX}` };
  const entries = Object.entries(json);
  // Most nodes are leaves.
  return entries.length === 0 ? EMPTY_RESULT : parseEntries(entries, depthLeft);
}

function parseEntries(
  entries: readonly (readonly [string, Json])[],
  depthLeft: number,
): ParsedFieldSet {
  const nodes = new Map<string, FieldNode>();
  for (const [key, childJson] of entries) {
    const parsed = key === "." ? DOT_ELEMENT : parseElement(key);
    if (parsed.kind === "malformed") return { ok: false, what: parsed.what };
    if (parsed.kind === "unknown") continue;
    const children = parseFieldSet(childJson, depthLeft - 1);
    if (!children.ok) return children;
    // As on the server, a node without known children is a leaf.
    const isMember = isEmptySet(children.value) || valueAt(childJson, ".") !== undefined;
    addNode(nodes, parsed.key, { element: parsed.element, isMember, children: children.value });
  }
  return nodes.size === 0 ? EMPTY_RESULT : { ok: true, value: { nodes } };
}

const EMPTY_RESULT: ParsedFieldSet = { ok: true, value: EMPTY_SET };

/**
 * The key `.` says that its parent's own path is in the set. It is not a child, so it is skipped
 * like an unknown element.
 */
const DOT_ELEMENT: ParsedElement = { kind: "unknown" };

/**
 * Adds a node, or merges it into the node with the same key. Two FieldsV1 keys can name one list
 * item, for example with its merge keys in a different order.
 */
function addNode(nodes: Map<string, FieldNode>, key: string, node: FieldNode): void {
  const other = nodes.get(key);
  nodes.set(key, other === undefined ? node : unionNodes(other, node));
}

/** The `fieldsV1` value of a set, in the server's canonical order. */
export function formatFieldSet(set: FieldSet): JsonObject {
  return Object.fromEntries(
    sortedNodes(set).map((node) => [elementKey(node.element), formatNode(node)]),
  );
}

function formatNode(node: FieldNode): JsonObject {
  if (isLeaf(node)) return {};
  const children = formatFieldSet(node.children);
  return node.isMember ? { ".": {}, ...children } : children;
}
