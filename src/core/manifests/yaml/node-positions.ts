import type { PathSegment } from "../../model/object/json.ts";

/** Where the keys and items of a document are in its text. It keeps neither the text nor a syntax tree. */
export class NodePositions {
  // The three lists have one entry for each key or item, in the order of the text.
  readonly #steps: PathSegment[] = [];
  readonly #offsets: number[] = [];
  /** The index of the first entry that is not nested in this one. */
  readonly #ends: number[] = [];
  /** The entries of each collection that was looked into, by the index of its first entry. */
  readonly #entriesByStart = new Map<number, ReadonlyMap<PathSegment, number>>();

  get size(): number {
    return this.#steps.length;
  }

  /** Adds a key or item. The entries that follow are nested in it, until `close` gets the result. */
  open(step: PathSegment, offset: number): number {
    this.#offsets.push(offset);
    this.#ends.push(0);
    return this.#steps.push(step) - 1;
  }

  close(entry: number): void {
    this.#ends[entry] = this.size;
  }

  /** The offset of the key or item at `steps`, or of its nearest parent below the root. */
  offsetOf(steps: readonly PathSegment[]): number | undefined {
    let parent = -1;
    for (const step of steps) {
      const entry = this.#entriesIn(parent).get(step);
      if (entry === undefined) break;
      parent = entry;
    }
    return this.#offsets[parent];
  }

  #entriesIn(parent: number): ReadonlyMap<PathSegment, number> {
    const start = parent + 1;
    const known = this.#entriesByStart.get(start);
    if (known !== undefined) return known;
    const entries = new Map<PathSegment, number>();
    const end = this.#ends[parent] ?? this.size;
    for (let entry = start; entry < end; entry = this.#ends[entry] ?? end) {
      const step = this.#steps[entry] ?? "";
      if (!entries.has(step)) entries.set(step, entry);
    }
    this.#entriesByStart.set(start, entries);
    return entries;
  }
}
