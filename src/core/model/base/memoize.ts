/**
 * Caches the last result of a pure function for each first argument, until that argument is garbage
 * collected. The result is reused only if the other arguments are also identical. Arguments must be
 * immutable.
 */
export function memoize<Subject extends object, Rest extends readonly unknown[], Result>(
  compute: (subject: Subject, ...rest: Rest) => Result,
): (subject: Subject, ...rest: Rest) => Result {
  const results = new WeakMap<Subject, { readonly rest: Rest; readonly result: Result }>();
  return (subject, ...rest) => {
    const cached = results.get(subject);
    if (cached !== undefined && haveSameItems(cached.rest, rest)) return cached.result;
    const result = compute(subject, ...rest);
    results.set(subject, { rest, result });
    return result;
  };
}

/** A cache for the results of module-level pure functions. It lives as long as its owner. */
export class Memos {
  #memoized = new WeakMap<object, unknown>();

  /** Like `memoize(compute)(subject, ...rest)`. Pass the same function object in each call. */
  call<Subject extends object, Rest extends readonly unknown[], Result>(
    compute: (subject: Subject, ...rest: Rest) => Result,
    subject: Subject,
    ...rest: NoInfer<Rest>
  ): Result {
    // oxlint-disable-next-line typescript/no-unsafe-type-assertion -- stored under the function that it wraps
    const cached = this.#memoized.get(compute) as typeof compute | undefined;
    const memoized = cached ?? memoize(compute);
    if (cached === undefined) this.#memoized.set(compute, memoized);
    return memoized(subject, ...rest);
  }

  /** Like `call`, for work in steps. It pauses after new work, and never for a cached result. */
  *callInSteps<Subject extends object, Rest extends readonly unknown[], Result>(
    compute: (subject: Subject, ...rest: Rest) => Generator<undefined, Result, void>,
    subject: Subject,
    ...rest: NoInfer<Rest>
  ): Generator<undefined, Result, void> {
    const createCell = this.call(cellFactoryOf<Result>, compute);
    const cell = this.call<Subject, Rest, Cell<Result>>(createCell, subject, ...rest);
    if (cell.done === undefined) {
      const result = yield* compute(subject, ...rest);
      // Another caller may have finished during a pause. Both get the same object.
      cell.done ??= { result };
      yield;
    }
    return cell.done.result;
  }

  clear(): void {
    this.#memoized = new WeakMap();
  }
}

/** Holds the result of work in steps, once that has finished. */
interface Cell<Result> {
  done?: { readonly result: Result };
}

/** A new function for each kind of work, so that each kind has cells of its own. */
function cellFactoryOf<Result>(_compute: object): () => Cell<Result> {
  return () => ({});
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
