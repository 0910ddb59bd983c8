/** Where a server-assigned value appeared. */
interface Occurrence {
  /** The uid of the object. */
  readonly objectUid: string;
  /** The index of the response that contains the value. */
  readonly responseIndex: number;
}

/** Replaces random values by placeholders, numbered in order of appearance. */
export class Placeholders {
  readonly #placeholders = new Map<string, string>();
  readonly #counts = new Map<string, number>();
  /** The index of the last response that contained a value, by category, object and value. */
  readonly #lastResponseByValue = new Map<string, number>();
  /** The indexes of the last two responses that contained an object, by its uid. */
  readonly #responsesByUid = new Map<string, { readonly last: number; readonly before: number }>();

  /** Returns the placeholder for a value, which is the same on every call. */
  forValue(category: string, value: string): string {
    const key = `${category} ${value}`;
    return this.#placeholders.get(key) ?? this.#assign(category, key);
  }

  /**
   * Returns the placeholder for a value allocated to an object, such as a node port. A value that
   * was released and allocated again by chance gets a new placeholder.
   */
  forAllocatedValue(
    category: string,
    value: string,
    { objectUid, responseIndex }: Occurrence,
  ): string {
    const key = `${category} ${objectUid} ${value}`;
    const responses = this.#responsesByUid.get(objectUid) ?? {
      last: responseIndex,
      before: responseIndex,
    };
    const before = responses.last === responseIndex ? responses.before : responses.last;
    this.#responsesByUid.set(objectUid, { last: responseIndex, before });
    // `before` is the previous response with this object. A value missing from it was released.
    const isStillAllocated = (this.#lastResponseByValue.get(key) ?? -1) >= before;
    this.#lastResponseByValue.set(key, responseIndex);
    const existing = isStillAllocated ? this.#placeholders.get(key) : undefined;
    return existing ?? this.#assign(category, key);
  }

  #assign(category: string, key: string): string {
    const count = (this.#counts.get(category) ?? 0) + 1;
    const name = `<${category} ${count}>`;
    this.#counts.set(category, count);
    this.#placeholders.set(key, name);
    return name;
  }
}
