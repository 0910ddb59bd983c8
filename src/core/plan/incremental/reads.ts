import { Index } from "../../model/base/collections.ts";
import { haveSameItems } from "../../model/base/memoize.ts";

/**
 * Something that a computation can read, such as an object key (for all data about that object),
 * the key of a dry run, the name of a snapshot field, or a function passed to `PlanContext.computeOncePerPlan`.
 */
export type Input = string | object;

/** Stands for data whose changes are not reported. Its readers run again for every plan. */
export const UNTRACKED: Input = "untracked";

/** Records the inputs that the running computation reads. */
export class ReadLog {
  #inputs: Input[] | undefined;
  #ownKey: string | undefined;

  get isRecording(): boolean {
    return this.#inputs !== undefined;
  }

  recordRead(input: Input): void {
    if (input !== this.#ownKey) this.#inputs?.push(input);
  }

  /**
   * Runs `compute` and returns the inputs that it read. Reads of `ownKey` are left out, because a computation
   * always depends on its own object. Without `ownKey`, nothing is recorded.
   */
  record<Value>(
    ownKey: string | undefined,
    compute: () => Value,
  ): { readonly value: Value; readonly inputs: readonly Input[] } {
    const outerInputs = this.#inputs;
    const outerKey = this.#ownKey;
    const inputs: Input[] = [];
    this.#inputs = ownKey === undefined ? undefined : inputs;
    this.#ownKey = ownKey;
    const value = compute();
    this.#inputs = outerInputs;
    this.#ownKey = outerKey;
    return { value, inputs };
  }
}

/** An index from each input to its readers: the computations that must run again if it changes. */
export class Readers<Reader> {
  readonly #byInput = new Index<Reader, Input>();
  readonly #inputs = new Map<Reader, readonly Input[]>();

  of(input: Input): ReadonlySet<Reader> {
    return this.#byInput.get(input);
  }

  set(reader: Reader, inputsRead: readonly Input[]): void {
    const previousInputs = this.#inputs.get(reader) ?? [];
    const inputs = inputsRead.length === 0 ? inputsRead : [...new Set(inputsRead)];
    if (haveSameItems(previousInputs, inputs)) return;
    for (const input of previousInputs) this.#byInput.delete(input, reader);
    for (const input of inputs) this.#byInput.add(input, reader);
    if (inputs.length === 0) this.#inputs.delete(reader);
    else this.#inputs.set(reader, inputs);
  }
}

/**
 * A map that logs each lookup. Iteration works too, but the reader then runs again for every plan.
 */
export class TrackedMap<Key extends string, Value> implements ReadonlyMap<Key, Value> {
  readonly #log: ReadLog;
  readonly #find: (key: Key) => Value | undefined;
  readonly #listKeys: () => Iterable<Key>;
  readonly #inputOf: (key: Key) => Input | undefined;

  /** @param inputOf What a lookup is logged as. By default, the object that the key is about. */
  constructor(
    log: ReadLog,
    find: (key: Key) => Value | undefined,
    listKeys: () => Iterable<Key>,
    inputOf: (key: Key) => Input | undefined = subjectOf,
  ) {
    this.#inputOf = inputOf;
    this.#log = log;
    this.#find = find;
    this.#listKeys = listKeys;
  }

  get(key: Key): Value | undefined {
    this.#log.recordRead(this.#inputOf(key) ?? UNTRACKED);
    return this.#find(key);
  }

  has(key: Key): boolean {
    return this.get(key) !== undefined;
  }

  get size(): number {
    return this.#copy().size;
  }

  keys(): MapIterator<Key> {
    return this.#copy().keys();
  }

  values(): MapIterator<Value> {
    return this.#copy().values();
  }

  entries(): MapIterator<[Key, Value]> {
    return this.#copy().entries();
  }

  [Symbol.iterator](): MapIterator<[Key, Value]> {
    return this.entries();
  }

  forEach(visit: (value: Value, key: Key, map: ReadonlyMap<Key, Value>) => void): void {
    for (const [key, value] of this) visit(value, key, this);
  }

  #copy(): Map<Key, Value> {
    this.#log.recordRead(UNTRACKED);
    const all = new Map<Key, Value>();
    for (const key of this.#listKeys()) {
      const value = this.#find(key);
      if (value !== undefined) all.set(key, value);
    }
    return all;
  }
}

/**
 * Extracts the object key from a map key. The map key of a query result has several lines, one of
 * which is the object key.
 */
export function subjectOf(key: string): string | undefined {
  return key.includes("\n") ? key.split("\n").find((line) => line.includes("/")) : key;
}
