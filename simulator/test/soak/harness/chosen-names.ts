/** Where a server-assigned value appeared. */
interface Shown {
  /** The uid of the object. */
  readonly owner: string;
  /** The index of the response that contains the value. */
  readonly turn: number;
}

/** Replaces random values by placeholders, numbered in order of appearance. */
export class ChosenNames {
  readonly #given = new Map<string, string>();
  readonly #counts = new Map<string, number>();
  /** For each value of an object, the last response that contained it. */
  readonly #seen = new Map<string, number>();
  /** For each object, the last two responses that contained it. */
  readonly #turns = new Map<string, { readonly last: number; readonly before: number }>();

  /** Returns the placeholder for a value, which is the same on every call. */
  of(sort: string, value: string): string {
    const key = `${sort} ${value}`;
    return this.#given.get(key) ?? this.#rename(sort, key);
  }

  /**
   * Returns the placeholder for a value allocated to an object, such as a node port. A value that
   * was released and allocated again by chance gets a new placeholder.
   */
  ofObject(sort: string, value: string, { owner, turn }: Shown): string {
    const key = `${sort} ${owner} ${value}`;
    const turns = this.#turns.get(owner) ?? { last: turn, before: turn };
    const before = turns.last === turn ? turns.before : turns.last;
    this.#turns.set(owner, { last: turn, before });
    const isKept = (this.#seen.get(key) ?? -1) >= before;
    this.#seen.set(key, turn);
    const known = isKept ? this.#given.get(key) : undefined;
    return known ?? this.#rename(sort, key);
  }

  #rename(sort: string, key: string): string {
    const count = (this.#counts.get(sort) ?? 0) + 1;
    const name = `<${sort} ${count}>`;
    this.#counts.set(sort, count);
    this.#given.set(key, name);
    return name;
  }
}
