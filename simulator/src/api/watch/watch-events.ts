import type { JsonObject } from "../../../../src/core/model/object/json.ts";
import { type Change, withRevision } from "../../store/object-store.ts";

/** A watch event, before its object is converted to the requested format. */
export interface WatchEvent {
  readonly type: "ADDED" | "MODIFIED" | "DELETED" | "BOOKMARK" | "ERROR";
  readonly object: JsonObject;
}

/** The objects that a watch selects. */
export interface WatchFilter {
  /** Empty for all namespaces. */
  readonly namespace: string;
  readonly matches: (object: JsonObject) => boolean;
}

/**
 * The event that a change causes in one watch, if any. An object that leaves the selection is
 * reported as DELETED, with its previous content and the new resource version.
 */
export function toWatchEvent(
  change: Change,
  { namespace, matches }: WatchFilter,
): WatchEvent | undefined {
  if (namespace !== "" && change.location.namespace !== namespace) return undefined;
  const matchedBefore = change.before !== undefined && matches(change.before);
  const matchesNow = change.kind !== "deleted" && matches(change.object);
  if (matchesNow) return { type: matchedBefore ? "MODIFIED" : "ADDED", object: change.object };
  if (!matchedBefore || change.before === undefined) return undefined;
  return { type: "DELETED", object: withRevision(change.before, change.revision) };
}

/** The cache key of a watch line, apart from the change. */
interface LineKey {
  /** Compared by identity, which implies the same version and schema. */
  readonly resource: object;
  readonly formatKey: string;
}

/** Serializes the current change once for all watches that use the same format. */
export class WatchLineCache {
  #change: Change | undefined;
  readonly #lines = new Map<object, Map<string, Buffer>>();

  getOrSerialize(
    change: Change,
    { resource, formatKey }: LineKey,
    serialize: () => Buffer | undefined,
  ): Buffer | undefined {
    if (this.#change !== change) this.#lines.clear();
    this.#change = change;
    const lines = this.#lines.get(resource) ?? new Map<string, Buffer>();
    this.#lines.set(resource, lines);
    const line = lines.get(formatKey) ?? serialize();
    if (line !== undefined) lines.set(formatKey, line);
    return line;
  }
}
