import type { JsonObject } from "../../model/object/json.ts";
import { idOf } from "../../model/object/live-object.ts";
import type { OtherStack } from "../model/snapshot.ts";

/**
 * An estimate of which objects a stack may take over or use, for when it cannot be rendered: the
 * namespaces and words found in its settings and files.
 */
export interface PossibleScope {
  readonly namespaces: ReadonlySet<string>;
  readonly words: ReadonlySet<string>;
}

/** Why some or all of another stack's manifests are unknown. */
export interface LoadProblem {
  /** A clause that follows "stack db, " in a message. */
  readonly reason: string;
  /** Which objects the stack may take over or use. `undefined` if that may be any object. */
  readonly possibleScope?: PossibleScope | undefined;
}

export interface StackWithLoadProblem extends OtherStack {
  /** Set if the stack is broken, or if its `keys` may be incomplete. */
  readonly loadProblem?: LoadProblem | undefined;
}

/** Splits text into words. A dot separates words, so that a Service's name is found in its DNS name. */
export function wordsOf(text: string): readonly string[] {
  return text.match(/[\w-]+/g) ?? [];
}

/** The values of keys such as `namespace` and `namespaceOverride`, in YAML that need not parse. */
export function namespacesIn(text: string): readonly string[] {
  const matches = text.matchAll(/namespace\w{0,20}["']?[ \t]*:\s*["']?([a-z0-9-]+)/gi);
  return [...matches].map(([, name = ""]) => name);
}

/**
 * Whether a stack with this possible scope may take over or use the object. A template may compute any name, so a
 * cluster-scoped object always matches.
 */
export function isInPossibleScope(
  object: JsonObject,
  { namespaces, words }: PossibleScope,
): boolean {
  const id = idOf(object);
  return (
    id.namespace === "" ||
    namespaces.has(id.namespace) ||
    wordsOf(id.name).every((word) => words.has(word))
  );
}
