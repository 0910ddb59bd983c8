import { isMap, isNode, isScalar, isSeq } from "yaml";
import type { Json, Step } from "../../model/object/json.ts";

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
   * Set if the only issue is a duplicate key. Do not show it, because it may be part of a secret
   * value.
   */
  readonly repeatedKey?: string;
  /** The value is still unambiguous, so a warning is enough. */
  readonly isHarmless?: boolean;
  /** A pasted character, which is the likely cause if the object turns out to be invalid. */
  readonly isPasted?: boolean;
}

export type YamlProblem = YamlIssue & TextPosition;

/** One document of a YAML or JSON text. */
export interface YamlDocument {
  /** Null when `isBroken`. Values behind aliases are shared, not copied. */
  readonly value: Json;
  /** The text has a syntax error. Otherwise `problems` are about its content. */
  readonly isBroken: boolean;
  readonly problems: readonly YamlProblem[];
  /** The position of the key or item at `steps`, or of its nearest written parent. */
  readonly positionOf: (steps: readonly Step[]) => TextPosition;
}

/**
 * The offset in the text of the key or item at `steps` below a YAML node, or of the nearest parent
 * that is written there (a merged key and the inside of an alias are written elsewhere).
 */
export function locateNode(root: unknown, steps: readonly Step[]): number {
  let current = root;
  let offset = offsetOf(root) ?? 0;
  for (const step of steps) {
    const next = childOf(current, step);
    if (next === undefined) return offset;
    offset = offsetOf(next.written) ?? offset;
    current = next.value;
  }
  return offset;
}

function childOf(
  node: unknown,
  step: Step,
): { readonly written: unknown; readonly value: unknown } | undefined {
  if (isSeq(node) && typeof step === "number") {
    const item = node.items[step];
    return item === undefined ? undefined : { written: item, value: item };
  }
  if (!isMap(node)) return undefined;
  const pair = node.items.find(({ key }) => isScalar(key) && key.value === step);
  return pair === undefined ? undefined : { written: pair.key, value: pair.value };
}

export function offsetOf(node: unknown): number | undefined {
  return isNode(node) ? node.range?.[0] : undefined;
}
