import {
  type CST,
  isAlias,
  isMap,
  isNode,
  isScalar,
  isSeq,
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

/** The tokens of each member, in the order of `map.items`. */
export function memberTokensOf(map: YAMLMap): readonly EntryTokens[] {
  return map.items.map(({ srcToken }) => ({
    before: srcToken?.start ?? [],
    between: srcToken?.sep ?? [],
  }));
}

/** The tokens of each item, in the order of `seq.items`. */
export function itemTokensOf(seq: YAMLSeq): readonly EntryTokens[] {
  const token = seq.srcToken;
  if (token === undefined || !("items" in token)) return [];
  // A trailing comma or comment has an entry in `token.items`, but none in `seq.items`.
  const items = token.items.filter(
    ({ start, value }) => value !== undefined || start.some(({ type }) => PREFIX_TOKENS.has(type)),
  );
  return items.map(({ start }) => ({ before: start, between: [] }));
}

/**
 * The offset after the last colon, dash, anchor or tag that precedes a value. Returns `undefined`
 * if there is none.
 */
export function prefixEnd({ before, between }: EntryTokens): number | undefined {
  const last = [...before, ...between].findLast(({ type }) => PREFIX_TOKENS.has(type));
  return last === undefined ? undefined : last.offset + last.source.length;
}

/** Whether a node has an explicit tag such as `!!str`. */
export function hasTag(node: unknown): boolean {
  return (isScalar(node) || isMap(node) || isSeq(node)) && node.tag !== undefined;
}

export function isBlockScalar(node: unknown): node is Scalar {
  return (
    isScalar(node) && (node.type === Scalar.BLOCK_LITERAL || node.type === Scalar.BLOCK_FOLDED)
  );
}

/** Whether a node is a map or list in flow style, such as `{a: 1}`. */
export function isFlow(node: unknown): node is YAMLMap | YAMLSeq {
  return (isMap(node) || isSeq(node)) && node.flow === true;
}

/** Whether a node is a map or list in block style. */
export function isBlockCollection(node: unknown): node is YAMLMap | YAMLSeq {
  return (isMap(node) || isSeq(node)) && node.flow !== true;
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

/** The start offset of the map member or list item at `index`. */
export function startOf(node: YAMLMap | YAMLSeq, index: number): number | undefined {
  return isMap(node) ? memberStart(node, index) : itemStart(node, index);
}

/** The end offset of the map member or list item at `index`. */
export function endOf(text: string, node: YAMLMap | YAMLSeq, index: number): number | undefined {
  return isMap(node) ? memberEnd(text, node, index) : itemEnd(text, node, index);
}

/** The end offset of a map member, before any trailing comment. */
export function memberEnd(text: string, map: YAMLMap, index: number): number | undefined {
  const pair = map.items[index];
  const tokens = memberTokensOf(map)[index];
  if (pair === undefined || tokens === undefined) return undefined;
  return spanOf(text, pair.value)?.end ?? prefixEnd(tokens) ?? spanOf(text, pair.key)?.end;
}

/** The end offset of a list item, before any trailing comment. */
export function itemEnd(text: string, seq: YAMLSeq, index: number): number | undefined {
  const tokens = itemTokensOf(seq)[index];
  return (
    spanOf(text, seq.items[index])?.end ?? (tokens === undefined ? undefined : prefixEnd(tokens))
  );
}

/** The start offset of a map member: its key, or an anchor, tag or `?` before the key. */
export function memberStart(map: YAMLMap, index: number): number | undefined {
  const { before = [] } = memberTokensOf(map)[index] ?? {};
  const prefixToken = before.find(
    ({ type }) => PREFIX_TOKENS.has(type) || type === "explicit-key-ind",
  );
  const key = map.items[index]?.key;
  const range = isScalar(key) || isAlias(key) ? key.range : undefined;
  return prefixToken?.offset ?? range?.[0];
}

/** The start offset of a list item: its dash, or in flow style its anchor, tag or value. */
export function itemStart(seq: YAMLSeq, index: number): number | undefined {
  const { before = [] } = itemTokensOf(seq)[index] ?? {};
  const prefixToken = before.find(({ type }) => PREFIX_TOKENS.has(type));
  const node = seq.items[index];
  const range = isNode(node) ? node.range : null;
  return prefixToken?.offset ?? range?.[0];
}

/** The column of a block map's keys or a block list's dashes. Returns 0 for a scalar. */
export function columnOfMembers(text: string, node: unknown): number {
  const start = isMap(node) || isSeq(node) ? startOf(node, 0) : undefined;
  return start === undefined ? 0 : columnOf(text, start);
}

/** A node with its context in the parent collection. */
export interface NodeInParent {
  readonly node: unknown;
  /** `undefined` for the root of a document. */
  readonly tokens: EntryTokens | undefined;
  /** The node is inside a flow collection. */
  readonly isInFlow: boolean;
  /** `undefined` for the root of a document. */
  readonly parent: YAMLMap | YAMLSeq | undefined;
}

/**
 * The result of following a path through the syntax tree. If the end of the path was not reached,
 * `depth` is the number of steps that were followed.
 */
export type TracedNode =
  | ({ readonly kind: "node" } & NodeInParent)
  /** The node has no such member or item. */
  | ({ readonly kind: "missing"; readonly depth: number } & NodeInParent)
  /** The path continues through an alias, whose content is written elsewhere. */
  | ({ readonly kind: "alias"; readonly depth: number } & NodeInParent)
  /** The map does not have the key itself, but may get it from a merge key. */
  | ({ readonly kind: "merged"; readonly map: YAMLMap; readonly depth: number } & NodeInParent);

/** Follows a path from the root of a document, without resolving aliases or merge keys. */
export function traceNode(root: unknown, steps: readonly PathSegment[]): TracedNode {
  let current: NodeInParent = {
    node: root,
    tokens: undefined,
    isInFlow: false,
    parent: undefined,
  };
  for (const [depth, step] of steps.entries()) {
    const { node } = current;
    if (isAlias(node)) return { kind: "alias", depth, ...current };
    const next = childOf(current, step);
    if (next === undefined) {
      const hasMergeKey = isMap(node) && node.items.some(({ key }) => isMergeKey(key));
      return hasMergeKey
        ? { kind: "merged", map: node, depth, ...current }
        : { kind: "missing", depth, ...current };
    }
    current = next;
  }
  return { kind: "node", ...current };
}

/** The index of a key in `map.items`, or -1. */
export function indexOfKey(map: YAMLMap, name: PathSegment): number {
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

function childOf(current: NodeInParent, step: PathSegment): NodeInParent | undefined {
  const { node } = current;
  const isInFlow = current.isInFlow || isFlow(node);
  if (isMap(node)) {
    const index = indexOfKey(node, step);
    const pair = node.items[index];
    if (pair === undefined) return undefined;
    return { node: pair.value, tokens: memberTokensOf(node)[index], isInFlow, parent: node };
  }
  if (!isSeq(node) || typeof step !== "number" || step >= node.items.length) return undefined;
  return { node: node.items[step], tokens: itemTokensOf(node)[step], isInFlow, parent: node };
}
