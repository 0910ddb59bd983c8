import type { JsonObject } from "../../model/object/json.ts";
import { idOf } from "../../model/object/live-object.ts";
import { type ObjectId, type ObjectKey, objectKey } from "../../model/object/object-id.ts";
import type { LoadFault } from "../../rollout/messages/prune.ts";
import type { OtherStack } from "../model/snapshot.ts";

/** What the settings and files of a stack that cannot run tell about the objects that it could own. */
export interface PossibleScope {
  /** Where it may write. An entry that ends in `*` is a prefix. */
  readonly namespaces: ReadonlySet<string>;
  readonly words: ReadonlySet<string>;
  /** The values of keys such as `name`. */
  readonly names: ReadonlySet<string>;
  /** The files and folders that were searched, whether or not they exist. */
  readonly paths: readonly string[];
  /** Whether a chart, a template or a missing file may yield a name that is not among `words`. */
  readonly hasUnknownNames: boolean;
  /** Whether an error may have cost a manifest its name or its namespace. */
  readonly isDamaged: boolean;
  /** Whether files were left out, because they are too many or cannot be fetched. */
  readonly isUnread: boolean;
}

/** Why some or all of another stack's manifests are unknown. */
export interface LoadProblem {
  readonly code: LoadFault;
  /** Which objects the stack could own. `undefined` if that may be any object. */
  readonly possibleScope?: PossibleScope | undefined;
  /** The objects of its last valid commit. */
  readonly lastKeys?: ReadonlySet<ObjectKey> | undefined;
  /** By orphan: whether it left Git after the last change of the stack. */
  readonly isRemovedLater?: ReadonlyMap<ObjectKey, boolean> | undefined;
}

export interface StackWithLoadProblem extends OtherStack {
  /** Set if the stack is broken, or if its `keys` may be incomplete. */
  readonly loadProblem?: LoadProblem | undefined;
}

/** Splits text into words. A dot separates words, so that a Service's name is found in its DNS name. */
export function wordsOf(text: string): readonly string[] {
  return text.match(/[\w-]+/g) ?? [];
}

/**
 * The values of keys such as `namespace` and `namespaceOverride`, in YAML or JSON that need not parse.
 * A variable or template ends a value with `*`.
 */
export function namespacesIn(text: string): readonly string[] {
  const matches = text.matchAll(
    /namespace\w{0,20}["']?[ \t]*:\s*["']?([a-z0-9-]*)(\$\{|\{\{|<<)?/gi,
  );
  return [...matches].flatMap(([, name = "", variable]) => (variable ? `${name}*` : name || []));
}

/** The values of keys such as `name` and `fullnameOverride`, in YAML or JSON that need not parse. */
export function namesIn(text: string): readonly string[] {
  const matches = text.matchAll(/name(?:Override)?["']?[ \t]*:[\s"'[]*([\w.:-]+)/gi);
  return [...matches].map(([, name = ""]) => name);
}

/**
 * Whether a stack could own the object: it may yield the name, and may write to the namespace. A wrong
 * guess about an object that holds data cannot be undone, so for that a weaker sign of the namespace counts.
 */
export function couldOwn(problem: LoadProblem, object: JsonObject, holdsData: boolean): boolean {
  const { isRemovedLater, lastKeys, possibleScope: scope } = problem;
  const id = idOf(object);
  if (scope === undefined || lastKeys?.has(objectKey(id)) === true) return true;
  const isNamed = wordsOf(id.name).every((word) => scope.words.has(word));
  const isPossible =
    (isNamed || scope.hasUnknownNames) && mayWriteTo(id.namespace, scope, holdsData);
  if (isRemovedLater?.get(objectKey(id)) === true) {
    // A move may take two commits, of which the first copies the object and breaks the stack.
    return isPossible && (holdsData || spellsOut(scope, id));
  }
  const isAnySignEnough = scope.isDamaged || holdsData;
  return isPossible || (isAnySignEnough && (isNamed || hasNamespace(scope, id.namespace)));
}

function spellsOut({ names, words }: PossibleScope, { kind, name }: ObjectId): boolean {
  return names.has(name) && words.has(kind);
}

function mayWriteTo(namespace: string, scope: PossibleScope, holdsData: boolean): boolean {
  if (namespace === "" || hasNamespace(scope, namespace)) return true;
  return holdsData && (scope.isUnread || scope.words.has(namespace));
}

function hasNamespace({ namespaces }: PossibleScope, namespace: string): boolean {
  return [...namespaces].some((each) =>
    each.endsWith("*") ? namespace.startsWith(each.slice(0, -1)) : each === namespace,
  );
}
