import { merge } from "node-diff3";

/**
 * The maximum number of lines between a file's first and last change. Merging them takes quadratic
 * time.
 */
const MERGED_LINES_MAX = 2_000;

/** Merges `[ours, base, theirs]`. @returns `undefined` if they conflict or are too long. */
export function mergeLines(
  versions: readonly (readonly string[])[],
): readonly string[] | undefined {
  const [first = []] = versions;
  const shortestLength = Math.min(...versions.map(({ length }) => length));
  function isCommon(index: number): boolean {
    return versions.every((each) => each.at(index) === first.at(index));
  }
  // The lengths of the common prefix and suffix.
  let [prefix, suffix] = [0, 0];
  while (prefix < shortestLength && isCommon(prefix)) prefix += 1;
  while (prefix + suffix < shortestLength && isCommon(-1 - suffix)) suffix += 1;
  const [ours = [], base = [], theirs = []] = versions.map((each) =>
    each.slice(prefix, each.length - suffix),
  );
  if (Math.max(ours.length, base.length, theirs.length) > MERGED_LINES_MAX) return undefined;
  const { conflict, result } = merge(ours, base, theirs);
  if (conflict) return undefined;
  return [...first.slice(0, prefix), ...result, ...first.slice(first.length - suffix)];
}
