/**
 * Remembers the last result of a pure function for each first argument, for as long as that argument is alive. The other
 * arguments are compared by identity, so the memo cannot change a result. Arguments must be immutable.
 */
export function memoize<Subject extends object, Rest extends readonly unknown[], Result>(
  compute: (subject: Subject, ...rest: Rest) => Result,
): (subject: Subject, ...rest: Rest) => Result {
  const results = new WeakMap<Subject, { readonly rest: Rest; readonly result: Result }>();
  return (subject, ...rest) => {
    const known = results.get(subject);
    if (known !== undefined && haveSameItems(known.rest, rest)) return known.result;
    const result = compute(subject, ...rest);
    results.set(subject, { rest, result });
    return result;
  };
}

export function haveSameItems(a: readonly unknown[], b: readonly unknown[]): boolean {
  return a === b || (a.length === b.length && a.every((each, index) => each === b[index]));
}
