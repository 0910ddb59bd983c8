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
 * The event that a change causes in one watch, if any. An object that stops matching the selectors is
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

/** Identifies one serialized form of a change. A line is one event of a watch response, as JSON. */
interface LineKey {
  /**
   * The watched API resource. It is compared by identity, so equal keys imply the same version and
   * schema.
   */
  readonly resource: object;
  readonly formatKey: string;
}

/**
 * Caches the serialized events of the latest change, so that all watches with the same resource and
 * format share one buffer.
 */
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
    const lines = this.#lines.getOrInsertComputed(resource, () => new Map());
    const line = lines.get(formatKey) ?? serialize();
    if (line !== undefined) lines.set(formatKey, line);
    return line;
  }
}
