import type { JsonObject } from "../../../../src/core/model/object/json.ts";
import { type Change, withRevision } from "../../store/object-store.ts";

/** A watch event, before its object is converted to the requested format. */
export interface WatchEvent {
  readonly type: "ADDED" | "MODIFIED" | "DELETED" | "BOOKMARK" | "ERROR";
  readonly object: JsonObject;
}

/** The objects that a watch selects. */
export interface Watched {
  /** Empty for all namespaces. */
  readonly namespace: string;
  readonly selects: (object: JsonObject) => boolean;
}

/**
 * The event that a change causes in one watch, if any. An object that leaves the selection is
 * reported as DELETED, with its previous content and the new resource version.
 */
export function eventOf(change: Change, { namespace, selects }: Watched): WatchEvent | undefined {
  if (namespace !== "" && change.place.namespace !== namespace) return undefined;
  const was = change.before !== undefined && selects(change.before);
  const is = change.kind !== "deleted" && selects(change.object);
  if (is) return { type: was ? "MODIFIED" : "ADDED", object: change.object };
  if (!was || change.before === undefined) return undefined;
  return { type: "DELETED", object: withRevision(change.before, change.revision) };
}

/** The cache key of a watch line, apart from the change. */
interface LineForm {
  /** Compared by identity, which implies the same version and schema. */
  readonly resource: object;
  readonly text: string;
}

/** Serializes the current change once for all watches that use the same format. */
export class WatchLineCache {
  #change: Change | undefined;
  readonly #lines = new Map<object, Map<string, Buffer>>();

  lineOf(
    change: Change,
    { resource, text }: LineForm,
    make: () => Buffer | undefined,
  ): Buffer | undefined {
    if (this.#change !== change) this.#lines.clear();
    this.#change = change;
    const lines = this.#lines.get(resource) ?? new Map<string, Buffer>();
    this.#lines.set(resource, lines);
    const line = lines.get(text) ?? make();
    if (line !== undefined) lines.set(text, line);
    return line;
  }
}
