import {
  isCollection,
  isMap,
  isNode,
  isPair,
  isScalar,
  isSeq,
  type LineCounter,
  type Node,
} from "yaml";
import type { Json, PathSegment } from "../../model/object/json.ts";
import type { NodePositions } from "./node-positions.ts";

/** The most lexemes in one document. Each takes about a kilobyte in the full parser. */
export const LEXEMES_MAX = 1_000_000;
/** The most lexemes in a text that is parsed on the main thread. They take about 0.2 s. */
export const SHORT_LEXEMES_MAX = 30_000;
/** The size limit of one document. The API server accepts requests of up to 3 MiB. */
export const DOCUMENT_BYTES_MAX: number = 4 * 1024 * 1024;
/** A ConfigMap of 1 MiB has more only if its lines average under five characters. */
export const SCALAR_LINES_MAX = 200_000;

export function hasTooManyLines(text: string): boolean {
  if (text.length <= SCALAR_LINES_MAX) return false;
  let count = 0;
  for (let at = text.indexOf("\n"); at >= 0; at = text.indexOf("\n", at + 1)) {
    count += 1;
    if (count > SCALAR_LINES_MAX) return true;
  }
  return false;
}

/** Lines and columns start at 1. */
export interface TextPosition {
  readonly line: number;
  readonly column: number;
}

/**
 * An error or warning in a YAML text. It never quotes a value, because the text may be a Secret.
 */
export interface YamlIssue {
  readonly what: string;
  readonly expected: string;
  /**
   * The duplicate key, if that is the only issue. Do not show it, because it may be part of a
   * secret value.
   */
  readonly repeatedKey?: string;
  /** The parser gave up, although the text may be valid. */
  readonly isTooLong?: boolean;
  /** The value is still unambiguous, so a warning is enough. */
  readonly isHarmless?: boolean;
  /**
   * The issue is an invisible character from pasted text. If the object fails validation, that
   * character is the likely cause.
   */
  readonly isPasted?: boolean;
}

export type YamlProblem = YamlIssue & TextPosition;

/** One document of a YAML or JSON text. */
export interface YamlDocument {
  /** The parsed value, or null if `isBroken`. Aliased values are shared, not copied. */
  readonly value: Json;
  /** Whether the text has a syntax error. Otherwise `problems` are about its content. */
  readonly isBroken: boolean;
  readonly problems: readonly YamlProblem[];
  /** The position of the key or item at `steps`, or of its nearest parent in the text. */
  readonly positionOf: (steps: readonly PathSegment[]) => TextPosition;
}

/** The lines of a text that may be the later part of a file. */
export interface TextLines {
  readonly lines: LineCounter;
  readonly linesBefore: number;
}

export function positionAt({ lines, linesBefore }: TextLines, offset: number): TextPosition {
  const { line, col } = lines.linePos(offset);
  return { line: Math.max(line, 1) + linesBefore, column: Math.max(col, 1) };
}

/** Builds `positionOf` here, because a closure in a reader would keep the text in memory. */
export function locatorOf(
  outline: NodePositions,
  start: number,
  { lines, linesBefore }: TextLines,
): YamlDocument["positionOf"] {
  return (steps) => positionAt({ lines, linesBefore }, outline.offsetOf(steps) ?? start);
}

/**
 * The text offset of the key or item at `steps` below a YAML node. For a merged key or the inside
 * of an alias, it is the offset of the nearest parent.
 */
export function locateNode(root: unknown, steps: readonly PathSegment[]): number {
  let current = root;
  let offset = offsetOf(root) ?? 0;
  for (const step of steps) {
    const next = childOf(current, step);
    if (next === undefined) return offset;
    offset = offsetOf(next.locationNode) ?? offset;
    current = next.value;
  }
  return offset;
}

function childOf(
  node: unknown,
  step: PathSegment,
): { readonly locationNode: unknown; readonly value: unknown } | undefined {
  if (isSeq(node) && typeof step === "number") {
    const item = node.items[step];
    return item === undefined ? undefined : { locationNode: item, value: item };
  }
  if (!isMap(node)) return undefined;
  const pair = node.items.find(({ key }) => isScalar(key) && key.value === step);
  return pair === undefined ? undefined : { locationNode: pair.key, value: pair.value };
}

export function offsetOf(node: unknown): number | undefined {
  return isNode(node) ? node.range?.[0] : undefined;
}

/** Visits nodes in the order of the text. The package's `visit` is slower, as it copies each path. */
export function forEachNode(root: unknown, action: (node: Node) => void): void {
  if (isPair(root)) {
    forEachNode(root.key, action);
    forEachNode(root.value, action);
  } else if (isNode(root)) {
    action(root);
    if (isCollection(root)) for (const item of root.items) forEachNode(item, action);
  }
}
