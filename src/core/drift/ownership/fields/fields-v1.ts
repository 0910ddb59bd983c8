import { isJsonObject, type Json, type JsonObject, valueAt } from "../../../model/object/json.ts";
import {
  EMPTY_SET,
  type FieldNode,
  type FieldSet,
  isEmptySet,
  sortedNodes,
  unionNodes,
} from "./field-set.ts";
import { elementKey, parseElement } from "./path.ts";

/**
 * The nesting limit, far deeper than any Kubernetes object. It keeps untrusted input from
 * overflowing the stack.
 */
const DEPTH_MAX = 200;

type ParsedFieldSet =
  { readonly ok: true; readonly value: FieldSet } | { readonly ok: false; readonly what: string };

/**
 * Parses a `fieldsV1` value. Elements with an unknown prefix are skipped with their children. Any
 * other malformed element, or a number beyond 2^53, makes the whole set unreadable.
 * @see https://pkg.go.dev/sigs.k8s.io/structured-merge-diff/v6/fieldpath
 */
export function parseFieldSet(json: Json, depthLeft = DEPTH_MAX): ParsedFieldSet {
  if (!isJsonObject(json)) return { ok: false, what: "a field set is not an object" };
  if (depthLeft === 0) return { ok: false, what: `nested deeper than ${DEPTH_MAX}` };
  // Most nodes are leaves, which need no map.
  let nodes: Map<string, FieldNode> | undefined;
  for (const [key, childJson] of Object.entries(json)) {
    // The key `.` says that its parent's own path is in the set. It is not a child.
    if (key === ".") continue;
    const parsed = parseElement(key);
    if (parsed.kind === "malformed") return { ok: false, what: parsed.what };
    if (parsed.kind === "unknown") continue;
    const children = parseFieldSet(childJson, depthLeft - 1);
    if (!children.ok) return children;
    // As on the server, a node without known children is a leaf.
    const isMember = isEmptySet(children.value) || valueAt(childJson, ".") !== undefined;
    const node = { element: parsed.element, isMember, children: children.value };
    nodes ??= new Map();
    // Two FieldsV1 keys can name one list item, for example with its merge keys in a different order.
    const other = nodes.get(parsed.key);
    nodes.set(parsed.key, other === undefined ? node : unionNodes(other, node));
  }
  return nodes === undefined ? EMPTY_RESULT : { ok: true, value: { nodes } };
}

const EMPTY_RESULT: ParsedFieldSet = { ok: true, value: EMPTY_SET };

/** The `fieldsV1` value of a set, in the server's canonical order. */
export function formatFieldSet(set: FieldSet): JsonObject {
  return Object.fromEntries(
    sortedNodes(set).map(({ element, isMember, children }) => {
      const self = isMember && !isEmptySet(children) && { ".": {} };
      return [elementKey(element), { ...self, ...formatFieldSet(children) }];
    }),
  );
}
