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
import { keyText, parseTaggedScalar } from "../../manifest/yaml/scalars.ts";
import type { Step } from "../../object/json.ts";
import { beforeBreak, columnOf } from "./text-lines.ts";

/** The tokens with which a member of a map or an item of a list is written. */
interface Written {
  /** Before it: an indicator, a comma, an anchor, comments. */
  readonly before: readonly CST.SourceToken[];
  /** Between its key and its value; empty for an item of a list. */
  readonly between: readonly CST.SourceToken[];
}

/** The range of a node's value: from after its anchor and tag to its last character, without what follows in its last line. */
export interface Span {
  readonly start: number;
  readonly end: number;
}

/** Tokens that belong to a value and stand before it. */
const LEADS: ReadonlySet<string> = new Set(["map-value-ind", "seq-item-ind", "anchor", "tag"]);

/** A map's members as they are written, in the order of `map.items`. */
export function membersOf(map: YAMLMap): readonly Written[] {
  return map.items.map(({ srcToken }) => ({
    before: srcToken?.start ?? [],
    between: srcToken?.sep ?? [],
  }));
}

/** A list's items as they are written, in the order of `seq.items`. */
export function itemsOf(seq: YAMLSeq): readonly Written[] {
  const token = seq.srcToken;
  if (token === undefined || !("items" in token)) return [];
  const items = token.items.filter(
    ({ start, value }) => value !== undefined || start.some(({ type }) => LEADS.has(type)),
  );
  return items.map(({ start }) => ({ before: start, between: [] }));
}

/** Where a value may begin: after the colon or dash, its anchor and its tag. `undefined` when nothing of these is written. */
export function leadEnd({ before, between }: Written): number | undefined {
  const last = [...before, ...between].findLast(({ type }) => LEADS.has(type));
  return last === undefined ? undefined : last.offset + last.source.length;
}

/** Whether a tag says what the value has to be. */
export function hasTag(node: unknown): boolean {
  return (isScalar(node) || isMap(node) || isSeq(node)) && node.tag !== undefined;
}

export function isBlockScalar(node: unknown): node is Scalar {
  return (
    isScalar(node) && (node.type === Scalar.BLOCK_LITERAL || node.type === Scalar.BLOCK_FOLDED)
  );
}

/** A map or list between brackets. */
export function isFlow(node: unknown): node is YAMLMap | YAMLSeq {
  return (isMap(node) || isSeq(node)) && node.flow === true;
}

/** A map or list by indentation. */
export function isBlockCollection(node: unknown): node is YAMLMap | YAMLSeq {
  return (isMap(node) || isSeq(node)) && node.flow !== true;
}

/** The range of what is written, `undefined` for a null of which nothing is. */
export function spanOf(text: string, node: unknown): Span | undefined {
  if (!isNode(node)) return undefined;
  const [start, end] = node.range ?? [0, 0];
  if (start === end) return undefined;
  if (isBlockScalar(node)) return { start, end: beforeBreak(text, end) };
  if (!isBlockCollection(node)) return { start, end };
  return { start, end: endOf(text, node, node.items.length - 1) ?? end };
}

export function startOf(node: YAMLMap | YAMLSeq, index: number): number | undefined {
  return isMap(node) ? memberStart(node, index) : itemStart(node, index);
}

export function endOf(text: string, node: YAMLMap | YAMLSeq, index: number): number | undefined {
  return isMap(node) ? memberEnd(text, node, index) : itemEnd(text, node, index);
}

/** Where the member of a map ends, without what follows in its line. */
export function memberEnd(text: string, map: YAMLMap, index: number): number | undefined {
  const pair = map.items[index];
  const written = membersOf(map)[index];
  if (pair === undefined || written === undefined) return undefined;
  return spanOf(text, pair.value)?.end ?? leadEnd(written) ?? spanOf(text, pair.key)?.end;
}

/** Where the item of a list ends, without what follows in its line. */
export function itemEnd(text: string, seq: YAMLSeq, index: number): number | undefined {
  const written = itemsOf(seq)[index];
  return (
    spanOf(text, seq.items[index])?.end ?? (written === undefined ? undefined : leadEnd(written))
  );
}

/** Where the member of a map begins: at its key, or at the anchor or mark before it. */
export function memberStart(map: YAMLMap, index: number): number | undefined {
  const { before = [] } = membersOf(map)[index] ?? {};
  const lead = before.find(({ type }) => LEADS.has(type) || type === "explicit-key-ind");
  const key = map.items[index]?.key;
  const range = isScalar(key) || isAlias(key) ? key.range : undefined;
  return lead?.offset ?? range?.[0];
}

/** Where the item of a list begins: at its dash, or between brackets at its value or what stands before that. */
export function itemStart(seq: YAMLSeq, index: number): number | undefined {
  const { before = [] } = itemsOf(seq)[index] ?? {};
  const lead = before.find(({ type }) => LEADS.has(type));
  const node = seq.items[index];
  const range = isNode(node) ? node.range : null;
  return lead?.offset ?? range?.[0];
}

/** The column in which the members of a block map or the dashes of a block list begin; 0 for anything else. */
export function columnOfMembers(text: string, node: unknown): number {
  const start = isMap(node) || isSeq(node) ? startOf(node, 0) : undefined;
  return start === undefined ? 0 : columnOf(text, start);
}

/** A node and how its parent holds it. */
export interface Held {
  readonly node: unknown;
  /** `undefined` for the root of a document. */
  readonly written: Written | undefined;
  /** It stands between brackets. */
  readonly isInFlow: boolean;
  /** The map or list that holds it; `undefined` for the root. */
  readonly parent: YAMLMap | YAMLSeq | undefined;
}

/** What stands in a text where steps lead. `depth`: how many of the steps lead to it. */
export type Traced =
  | ({ readonly kind: "node" } & Held)
  /** The node has no such member or item. */
  | ({ readonly kind: "missing"; readonly depth: number } & Held)
  /** An alias: what is below it is written elsewhere. */
  | ({ readonly kind: "alias"; readonly depth: number } & Held)
  /** The map has the member at `depth` only by a merge key. */
  | ({ readonly kind: "merged"; readonly map: YAMLMap; readonly depth: number } & Held);

/** Follows steps from the root of a document, no further than they are written there. */
export function traceNode(root: unknown, steps: readonly Step[]): Traced {
  let held: Held = { node: root, written: undefined, isInFlow: false, parent: undefined };
  for (const [depth, step] of steps.entries()) {
    const { node } = held;
    if (isAlias(node)) return { kind: "alias", depth, ...held };
    const next = heldBelow(held, step);
    if (next === undefined) {
      const isMerged = isMap(node) && node.items.some(({ key }) => isMergeKey(key));
      return isMerged
        ? { kind: "merged", map: node, depth, ...held }
        : { kind: "missing", depth, ...held };
    }
    held = next;
  }
  return { kind: "node", ...held };
}

/** The index in `map.items` of the member that is written with this name, -1 when none is. */
export function indexOfKey(map: YAMLMap, name: Step): number {
  return map.items.findIndex(({ key }) => !isMergeKey(key) && nameOf(key) === name);
}

function nameOf(key: unknown): string | undefined {
  return isScalar(key) ? keyText(parseTaggedScalar(key)) : undefined;
}

function isMergeKey(key: unknown): boolean {
  return isScalar(key) && key.value === "<<" && key.type === Scalar.PLAIN;
}

function heldBelow(held: Held, step: Step): Held | undefined {
  const { node } = held;
  const isInFlow = held.isInFlow || isFlow(node);
  if (isMap(node)) {
    const index = indexOfKey(node, step);
    const pair = node.items[index];
    if (pair === undefined) return undefined;
    return { node: pair.value, written: membersOf(node)[index], isInFlow, parent: node };
  }
  if (!isSeq(node) || typeof step !== "number" || step >= node.items.length) return undefined;
  return { node: node.items[step], written: itemsOf(node)[step], isInFlow, parent: node };
}
