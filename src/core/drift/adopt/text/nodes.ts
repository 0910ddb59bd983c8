import {
  type CST,
  isAlias,
  isCollection,
  isMap,
  isNode,
  isPair,
  isScalar,
  Scalar,
  type YAMLMap,
  type YAMLSeq,
} from "yaml";
import { keyText, parseTaggedScalar } from "../../../manifests/yaml/scalars.ts";
import type { PathSegment } from "../../../model/object/json.ts";
import { beforeBreak, columnOf } from "./text-lines.ts";

/** The syntax tokens around a map member (a key and its value) or a list item. */
interface EntryTokens {
  /** The tokens before it, such as a dash, a `?`, a comma, an anchor or comments. */
  readonly before: readonly CST.SourceToken[];
  /** The tokens between key and value. Empty for a list item. */
  readonly between: readonly CST.SourceToken[];
}

/** The text range of a node's value, without its anchor, tag or trailing comment. */
export interface TextRange {
  readonly start: number;
  readonly end: number;
}

/** The types of the tokens that can precede a value: colon, dash, anchor and tag. */
const PREFIX_TOKENS: ReadonlySet<string> = new Set([
  "map-value-ind",
  "seq-item-ind",
  "anchor",
  "tag",
]);

/** The tokens of the map member or list item at `index`. */
export function tokensAt(node: YAMLMap | YAMLSeq, index: number): EntryTokens {
  if (isMap(node)) {
    const token = node.items[index]?.srcToken;
    return { before: token?.start ?? [], between: token?.sep ?? [] };
  }
  const items = node.srcToken !== undefined && "items" in node.srcToken ? node.srcToken.items : [];
  // A trailing comma or comment has an entry in `items`, but none in `node.items`.
  const token = items.filter(
    ({ start, value }) => value !== undefined || start.some(({ type }) => PREFIX_TOKENS.has(type)),
  )[index];
  return { before: token?.start ?? [], between: [] };
}

/**
 * The offset after the last colon, dash, anchor or tag that precedes a value. Returns `undefined`
 * if there is none.
 */
function prefixEnd({ before, between }: EntryTokens): number | undefined {
  const last = [...before, ...between].findLast(({ type }) => PREFIX_TOKENS.has(type));
  return last === undefined ? undefined : last.offset + last.source.length;
}

export function isBlockScalar(node: unknown): node is Scalar {
  return (
    isScalar(node) && (node.type === Scalar.BLOCK_LITERAL || node.type === Scalar.BLOCK_FOLDED)
  );
}

/** Whether a node is a map or list in block style. */
export function isBlockCollection(node: unknown): node is YAMLMap | YAMLSeq {
  return isCollection(node) && node.flow !== true;
}

/** The text range of a node. Returns `undefined` for an implicit null, which has no text. */
export function spanOf(text: string, node: unknown): TextRange | undefined {
  if (!isNode(node)) return undefined;
  const [start, end] = node.range ?? [0, 0];
  if (start === end) return undefined;
  if (isBlockScalar(node)) return { start, end: beforeBreak(text, end) };
  if (!isBlockCollection(node)) return { start, end };
  // The parser's range of a block collection may include a trailing comment and line break.
  return { start, end: endOf(text, node, node.items.length - 1) ?? end };
}

/** The start offset of a member: its dash or `?`, or else its anchor, tag, key or value. */
export function startOf(node: YAMLMap | YAMLSeq, index: number): number | undefined {
  const prefixToken = tokensAt(node, index).before.find(
    ({ type }) => PREFIX_TOKENS.has(type) || type === "explicit-key-ind",
  );
  const first = isMap(node) ? node.items[index]?.key : node.items[index];
  return prefixToken?.offset ?? (isNode(first) ? first.range?.[0] : undefined);
}

/** The end offset of the map member or list item at `index`, before any trailing comment. */
export function endOf(text: string, node: YAMLMap | YAMLSeq, index: number): number | undefined {
  const item = node.items[index];
  const { key, value } = isPair(item) ? item : { key: undefined, value: item };
  return spanOf(text, value)?.end ?? prefixEnd(tokensAt(node, index)) ?? spanOf(text, key)?.end;
}

/** The column of a block map's keys or a block list's dashes. Returns 0 for a scalar. */
export function columnOfMembers(text: string, node: unknown): number {
  const start = isCollection(node) ? startOf(node, 0) : undefined;
  return start === undefined ? 0 : columnOf(text, start);
}

/** A node with its context in the parent collection. */
export interface NodeInParent {
  readonly node: unknown;
  /** The offset after its colon or dash, anchor and tag. `undefined` for the root of a document. */
  readonly afterPrefix?: number | undefined;
  /** The node is inside a flow collection. */
  readonly isInFlow: boolean;
  /** `undefined` for the root of a document. */
  readonly parent?: NodeInParent;
  /** Its position among the members of `parent`. */
  readonly index: number;
}

/** The node at which a path through the syntax tree ends, after `depth` of its steps. */
export interface TracedNode extends NodeInParent {
  /**
   * - `node`: the end of the path was reached.
   * - `missing`: the node has no such member or item.
   * - `alias`: the path continues through an alias, whose content is written elsewhere.
   * - `merged`: the map does not have the key itself, but may get it from a merge key.
   */
  readonly kind: "node" | "missing" | "alias" | "merged";
  readonly depth: number;
}

/** Follows a path from the root of a document, without resolving aliases or merge keys. */
export function traceNode(root: unknown, steps: readonly PathSegment[]): TracedNode {
  let current: NodeInParent = { node: root, isInFlow: false, index: 0 };
  for (const [depth, step] of steps.entries()) {
    const { node } = current;
    if (isAlias(node)) return { kind: "alias", depth, ...current };
    const next = childOf(current, step);
    if (next === undefined) {
      const hasMergeKey = isMap(node) && node.items.some(({ key }) => isMergeKey(key));
      return { kind: hasMergeKey ? "merged" : "missing", depth, ...current };
    }
    current = next;
  }
  return { kind: "node", depth: steps.length, ...current };
}

/** The index of a key in `map.items`, or -1. */
function indexOfKey(map: YAMLMap, name: PathSegment): number {
  return map.items.findIndex(({ key }) => !isMergeKey(key) && hasName(key, name));
}

/** The key `on` is `true` for kubectl, and `on` for kustomize. Each edit is verified in its own dialect. */
function hasName(key: unknown, name: PathSegment): boolean {
  const dialects = ["kubectl", "kustomize"] as const;
  return isScalar(key) && dialects.some((each) => keyText(parseTaggedScalar(key, each)) === name);
}

function isMergeKey(key: unknown): boolean {
  return isScalar(key) && key.value === "<<" && key.type === Scalar.PLAIN;
}

function childOf(parent: NodeInParent, step: PathSegment): NodeInParent | undefined {
  const { node, isInFlow } = parent;
  if (!isCollection(node)) return undefined;
  const index = isMap(node) ? indexOfKey(node, step) : step;
  if (typeof index !== "number" || index < 0 || index >= node.items.length) return undefined;
  return {
    node: isMap(node) ? node.items[index]?.value : node.items[index],
    afterPrefix: prefixEnd(tokensAt(node, index)),
    isInFlow: isInFlow || node.flow === true,
    parent,
    index,
  };
}
