import type { JsonObject } from "../../model/object/json.ts";
import { idOf } from "../../model/object/live-object.ts";
import type { OtherStack } from "../model/snapshot.ts";

/** What a stack that cannot be rendered may still receive or use, judged by its settings and the text of its files. */
export interface Reach {
  readonly namespaces: ReadonlySet<string>;
  readonly words: ReadonlySet<string>;
}

/** Why another stack may have manifests that are not known. */
export interface Doubt {
  /** Continues "stack db, ". */
  readonly reason: string;
  /** `undefined` if it may concern any object. */
  readonly reach?: Reach | undefined;
}

export interface DoubtedStack extends OtherStack {
  /** Set if it is broken, or `keys` may be incomplete. */
  readonly doubt?: Doubt | undefined;
}

/** A dot separates words, so that a Service is found in its DNS name. */
export function wordsOf(text: string): readonly string[] {
  return text.match(/[\w-]+/g) ?? [];
}

/** The values of keys such as `namespace` and `namespaceOverride`, in YAML that need not parse. */
export function namespacesIn(text: string): readonly string[] {
  const matches = text.matchAll(/namespace\w{0,20}["']?[ \t]*:\s*["']?([a-z0-9-]+)/gi);
  return [...matches].map(([, name = ""]) => name);
}

/** A template may compute any name, so an object without a namespace is always within reach. */
export function isWithinReach(object: JsonObject, { namespaces, words }: Reach): boolean {
  const id = idOf(object);
  return (
    id.namespace === "" ||
    namespaces.has(id.namespace) ||
    wordsOf(id.name).every((word) => words.has(word))
  );
}
