import type { JsonObject } from "../../../core/object/json.ts";
import { type Change, withRevision } from "../../store/object-store.ts";

/** One line of a watch, before its object is brought into the form that the client asked for. */
export interface WatchEvent {
  readonly type: "ADDED" | "MODIFIED" | "DELETED" | "BOOKMARK" | "ERROR";
  readonly object: JsonObject;
}

/** Which objects a watch is about. */
export interface Watched {
  /** Empty for all. */
  readonly namespace: string;
  readonly selects: (object: JsonObject) => boolean;
}

/**
 * What a change means for one watch; `undefined` for nothing. An object that leaves the selection is gone for this watch:
 * it is told as it was before, with the version of the change.
 */
export function eventOf(change: Change, { namespace, selects }: Watched): WatchEvent | undefined {
  if (namespace !== "" && change.place.namespace !== namespace) return undefined;
  const was = change.before !== undefined && selects(change.before);
  const is = change.kind !== "deleted" && selects(change.object);
  if (is) return { type: was ? "MODIFIED" : "ADDED", object: change.object };
  if (!was || change.before === undefined) return undefined;
  return { type: "DELETED", object: withRevision(change.before, change.revision) };
}

/** What a line of a watch depends on, besides the change. */
interface LineForm {
  /** Resources that are the same object have the same version and schema. */
  readonly resource: object;
  readonly text: string;
}

/** Makes each line of the change that is told just now once for all watches of one form. */
export class ToldLines {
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
