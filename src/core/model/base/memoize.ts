/**
 * Caches the last result of a pure function for each first argument, until that argument is garbage
 * collected. The result is reused only if the other arguments are also identical. Arguments must be
 * immutable.
 */
export function memoize<Subject extends object, Rest extends readonly unknown[], Result>(
  compute: (subject: Subject, ...rest: Rest) => Result,
): (subject: Subject, ...rest: Rest) => Result {
  const results: Results<Result> = new WeakMap();
  return (subject, ...rest) => recall(results, compute, subject, rest);
}

type Results<Result> = WeakMap<
  object,
  { readonly rest: readonly unknown[]; readonly result: Result }
>;

function recall<Subject extends object, Rest extends readonly unknown[], Result>(
  results: Results<Result>,
  compute: (subject: Subject, ...rest: Rest) => Result,
  subject: Subject,
  rest: Rest,
): Result {
  const cached = results.get(subject);
  if (cached !== undefined && haveSameItems(cached.rest, rest)) return cached.result;
  const result = compute(subject, ...rest);
  results.set(subject, { rest, result });
  return result;
}

/** A cache for the results of module-level pure functions. It lives as long as its owner. */
export class Memos {
  #results = new WeakMap<object, Results<unknown>>();

  /** Like `memoize(compute)(subject, ...rest)`. Pass the same function object in each call. */
  call<Subject extends object, Rest extends readonly unknown[], Result>(
    compute: (subject: Subject, ...rest: Rest) => Result,
    subject: Subject,
    ...rest: NoInfer<Rest>
  ): Result {
    return recall(this.#resultsOf(compute), compute, subject, rest);
  }

  /** Has `run` find the result of `call(compute, subject)`, such as in another thread, unless it is known. */
  async preload<Subject extends object, Result>(
    compute: (subject: Subject) => Result,
    subject: Subject,
    run: () => Promise<Result>,
  ): Promise<void> {
    const results = this.#resultsOf(compute);
    if (results.has(subject)) return;
    const result = await run();
    // Another caller may have been faster. All must get the same object.
    if (!results.has(subject)) results.set(subject, { rest: [], result });
  }

  /** Takes over the results of another cache, in place of its own. */
  continueFrom(earlier: Memos): void {
    this.#results = earlier.#results;
  }

  clear(): void {
    this.#results = new WeakMap();
  }

  #resultsOf<Result>(compute: (...input: never) => Result): Results<Result> {
    // oxlint-disable-next-line typescript/no-unsafe-type-assertion -- stored under the function that returns them
    return this.#results.getOrInsertComputed(compute, () => new WeakMap()) as Results<Result>;
  }
}

/** A value that is computed at its first use. */
export function once<Value>(compute: () => Value): () => Value {
  let cached: { readonly value: Value } | undefined;
  return () => {
    cached ??= { value: compute() };
    return cached.value;
  };
}

/** Remembers only the latest call of a pure function, for results that are too large to keep for every argument. */
export function memoizeLast<Subject extends object | string, Result>(
  compute: (subject: Subject) => Result,
): (subject: Subject) => Result {
  let last: { readonly subject: Subject; readonly result: Result } | undefined;
  return (subject) => {
    if (last?.subject !== subject) last = { subject, result: compute(subject) };
    return last.result;
  };
}

/**
 * Caches the results of a pure function for short strings, and clears the cache at `countMax`
 * entries.
 */
export function memoizeByString<Result extends object>(
  compute: (text: string) => Result,
  { countMax, lengthMax }: { readonly countMax: number; readonly lengthMax: number },
): (text: string) => Result {
  const results = new Map<string, Result>();
  return (text) => {
    const cached = results.get(text);
    if (cached !== undefined) return cached;
    const result = compute(text);
    if (text.length > lengthMax) return result;
    if (results.size === countMax) results.clear();
    results.set(text, result);
    return result;
  };
}

export function haveSameItems(a: readonly unknown[], b: readonly unknown[]): boolean {
  return a === b || (a.length === b.length && a.every((each, index) => each === b[index]));
}

/** A list of at most this length is not worth the memory of a cache. */
const UNCACHED_LENGTH_MAX = 256;
const SLICE_LENGTH = 32;

/**
 * Memoizes a pure `scan` over a long list of immutable items that changes little between calls. It
 * scans the list in slices and concatenates the results. Only changed slices are scanned again. The
 * cache is keyed by the list's first item.
 */
export function memoizeScan<Item extends object, Result>(
  scan: (slice: readonly Item[]) => readonly Result[],
): (items: readonly Item[]) => readonly Result[] {
  const scansByFirstItem = new WeakMap<
    Item,
    { readonly items: readonly Item[]; readonly slices: readonly (readonly Result[])[] }
  >();
  return memoize((items: readonly Item[]) => {
    const [first] = items;
    if (first === undefined || items.length <= UNCACHED_LENGTH_MAX) return scan(items);
    const cached = scansByFirstItem.get(first);
    // The list has a new first item. Its former first item may still be in the list, so drop that
    // item's cache entry, which would keep the earlier list in memory.
    if (cached === undefined) for (const item of items) scansByFirstItem.delete(item);
    const slices = cached?.slices.slice(0, Math.ceil(items.length / SLICE_LENGTH)) ?? [];
    const staleStarts = new Set(
      findDifferingIndexes(cached?.items ?? [], items).map(
        (index) => index - (index % SLICE_LENGTH),
      ),
    );
    for (const start of staleStarts) {
      if (start >= items.length) break;
      slices[start / SLICE_LENGTH] = scan(items.slice(start, start + SLICE_LENGTH));
    }
    scansByFirstItem.set(first, { items, slices });
    return slices.flat();
  });
}

/** The indexes at which two lists differ by identity, including those that only one list has. */
export function findDifferingIndexes(
  a: readonly object[],
  b: readonly object[],
): readonly number[] {
  const indexes: number[] = [];
  if (a === b) return indexes;
  const commonLength = Math.min(a.length, b.length);
  for (let index = 0; index < commonLength; index += 1) {
    if (a[index] !== b[index]) indexes.push(index);
  }
  for (let index = commonLength; index < Math.max(a.length, b.length); index += 1) {
    indexes.push(index);
  }
  return indexes;
}
