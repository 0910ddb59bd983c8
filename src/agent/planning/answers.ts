import { put } from "../../core/base/collections.ts";
import type { ObjectKey } from "../../core/object/object-id.ts";

/** Answers that are kept for one object. The oldest is dropped first, and asked for again if needed. */
const PER_OBJECT_MAX = 4;

/** Answers to one type of query, each about one object and valid until its own time. */
export class Answers<Key extends string, Value> {
  readonly #onChange: (object: ObjectKey) => void;
  readonly #values = new Map<Key, Value>();
  readonly #byObject = new Map<ObjectKey, readonly Key[]>();
  readonly #expiring = new Map<Key, { readonly object: ObjectKey; readonly untilMs: number }>();

  constructor(onChange: (object: ObjectKey) => void) {
    this.#onChange = onChange;
  }

  get values(): ReadonlyMap<Key, Value> {
    return this.#values;
  }

  /** @param untilMs 0 for this pass only. */
  set(object: ObjectKey, key: Key, value: Value, untilMs: number): void {
    const others = (this.#byObject.get(object) ?? []).filter((each) => each !== key);
    this.#byObject.set(object, others.concat(key));
    this.#values.set(key, value);
    put(this.#expiring, key, untilMs === Infinity ? undefined : { object, untilMs });
    // The running pass may still need the surplus, so it expires afterwards.
    const lasting = others.filter((each) => !this.#expiring.has(each));
    for (const old of lasting.slice(0, -PER_OBJECT_MAX)) {
      this.#expiring.set(old, { object, untilMs: 0 });
    }
    this.#onChange(object);
  }

  /** Makes the matching answers about an object last. */
  keep(object: ObjectKey, matches: (key: Key, value: Value) => boolean): void {
    for (const key of (this.#byObject.get(object) ?? []).slice(-PER_OBJECT_MAX)) {
      const value = this.#values.get(key);
      if (value !== undefined && matches(key, value)) this.#expiring.delete(key);
    }
  }

  expire(nowMs: number, except: ReadonlySet<ObjectKey>): void {
    for (const [key, { object, untilMs }] of this.#expiring) {
      if (untilMs <= nowMs && !except.has(object)) this.#delete(object, key);
    }
  }

  forget(object: ObjectKey): void {
    for (const key of this.#byObject.get(object) ?? []) this.#delete(object, key);
  }

  #delete(object: ObjectKey, key: Key): void {
    const others = (this.#byObject.get(object) ?? []).filter((each) => each !== key);
    put(this.#byObject, object, others.length === 0 ? undefined : others);
    this.#values.delete(key);
    this.#expiring.delete(key);
    this.#onChange(object);
  }
}
