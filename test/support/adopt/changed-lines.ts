import { isAlias, isMap, isScalar, isSeq, LineCounter, parseAllDocuments } from "yaml";
import type { PathSegment } from "../../../src/core/model/object/json.ts";
import type { LiveEdit } from "./live-edit-generator.ts";

/** A range of zero-based line numbers. */
export interface LineRange {
  readonly first: number;
  readonly last: number;
}

/**
 * The lines of the deepest node that exists on the edit's path, including its key. It uses the
 * `yaml` package directly, so that it is independent of the code under test.
 */
export function linesOfEditedNode(text: string, edit: LiveEdit): LineRange {
  const { lines, nodesOnPath } = findNodesOnPath(text, edit);
  // Removing the last member also changes the parent, which becomes `{}`.
  const includesParent = edit.live === undefined && hasOneChild(nodesOnPath.at(-2)?.node);
  const { node, start } = nodesOnPath.at(includesParent ? -2 : -1) ?? NO_NODE;
  const end = Math.max(rangeOf(node)[1], start);
  return {
    first: lineOf(lines, start),
    last: lineOf(lines, text[end - 1] === "\n" ? end - 1 : end),
  };
}

/** The comments between a key and its only child, if the edit removes that child. */
export function commentsAbove(text: string, edit: LiveEdit): readonly string[] {
  const { lines, nodesOnPath } = findNodesOnPath(text, edit);
  const [parent = NO_NODE, child = NO_NODE] = nodesOnPath.slice(-2);
  if (
    edit.live !== undefined ||
    nodesOnPath.length <= edit.steps.length ||
    !hasOneChild(parent.node)
  ) {
    return [];
  }
  return text
    .split(/\r?\n/)
    .slice(lineOf(lines, parent.start) + 1, lineOf(lines, child.start))
    .filter((line) => /^\s*#/.test(line));
}

function findNodesOnPath(
  text: string,
  edit: LiveEdit,
): { readonly lines: LineCounter; readonly nodesOnPath: readonly LocatedNode[] } {
  const lines = new LineCounter();
  const documents = parseAllDocuments(text, {
    schema: "failsafe",
    uniqueKeys: false,
    lineCounter: lines,
  });
  const nodesOnPath: LocatedNode[] = [{ node: documents[edit.document]?.contents, start: 0 }];
  for (const step of edit.steps) {
    const next = findChild(nodesOnPath.at(-1)?.node, step);
    if (next === undefined) break;
    nodesOnPath.push(next);
  }
  return { lines, nodesOnPath };
}

function hasOneChild(parent: unknown): boolean {
  return (isMap(parent) || isSeq(parent)) && parent.items.length === 1;
}

interface LocatedNode {
  readonly node: unknown;
  readonly start: number;
}

const NO_NODE: LocatedNode = { node: undefined, start: 0 };

function lineOf(lines: LineCounter, offset: number): number {
  return lines.linePos(offset).line - 1;
}

function findChild(node: unknown, step: PathSegment): LocatedNode | undefined {
  if (isSeq(node) && typeof step === "number") {
    const item: unknown = node.items[step];
    return item === undefined ? undefined : { node: item, start: rangeOf(item)[0] };
  }
  if (!isMap(node)) return undefined;
  const pair = node.items.find(({ key }) => isScalar(key) && String(key.value) === step);
  return pair === undefined ? undefined : { node: pair.value, start: rangeOf(pair.key)[0] };
}

function rangeOf(node: unknown): readonly [number, number] {
  if (!isScalar(node) && !isMap(node) && !isSeq(node) && !isAlias(node)) return [0, 0];
  return [node.range?.[0] ?? 0, node.range?.[1] ?? 0];
}

/**
 * The first and last changed line of the old text. If lines were only added, `first` is greater
 * than `last`.
 */
export function changedLines(before: string, after: string): LineRange {
  const [old = [], current = []] = [before, after].map((text) => text.split(/\r?\n/));
  let first = 0;
  while (first < old.length && first < current.length && isSameLine(old[first], current[first])) {
    first += 1;
  }
  let commonSuffixCount = 0;
  while (
    commonSuffixCount < Math.min(old.length, current.length) - first &&
    old.at(-1 - commonSuffixCount) === current.at(-1 - commonSuffixCount)
  ) {
    commonSuffixCount += 1;
  }
  return { first, last: old.length - commonSuffixCount - 1 };
}

/**
 * Compares two lines, ignoring a trailing comma, which a flow collection gains or loses when its
 * last member changes.
 */
function isSameLine(old: string | undefined, current: string | undefined): boolean {
  return (
    old === current ||
    old?.replace(/,(?=\s*(?:#.*)?$)/, "") === current?.replace(/,(?=\s*(?:#.*)?$)/, "")
  );
}
