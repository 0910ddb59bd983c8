import { isRandom, mayDependOnGit, shapeOf, type TextPattern } from "../generated/pattern.ts";

/** For each hole of a pattern, the index of the earlier hole whose value it takes, or -1 if it is new. */
export type HoleSources = readonly number[];

/** A hole with the fixed text that shares its entry: its line, or its item between commas or semicolons. */
interface PlacedHole {
  readonly shape: string;
  readonly before: string;
  readonly after: string;
  /** The last key before it in its entry, which several holes may share. */
  readonly entryKey: string | undefined;
  readonly isRandom: boolean;
}

/** The ways to recognise a hole, most exact first. A hole for which one returns `undefined` is skipped. */
const IDENTITIES: readonly ((hole: PlacedHole) => string | undefined)[] = [
  ({ shape, before, after }) =>
    /\w/.test(before + after) ? [shape, before, after].join("\0") : undefined,
  (hole) => labelOf(hole)?.concat(hole.shape),
  ({ shape, entryKey }) => entryKey?.concat(shape),
  ({ shape }) => shape,
  // A password stays if only its length or alphabet changes.
  (hole) => (hole.isRandom ? labelOf(hole) : undefined),
  (hole) => (hole.isRandom ? "" : undefined),
];

/** The key of `key=value` or `"key": "value"`. */
function labelOf({ before }: PlacedHole): string | undefined {
  return /([\w.@-]+)["']?\s*[:=]\s*["']?$/.exec(before.slice(-256))?.[1];
}

function placeHoles({ fixed, holes }: TextPattern): readonly PlacedHole[] {
  let entryKey: string | undefined;
  return holes.map((hole, index) => {
    const entries = fixed[index]?.split(/[\n,;]/) ?? [];
    const before = entries.at(-1) ?? "";
    const ownKey = /^\W*([\w.-]+)["']?\s*[:=](?!\/\/)/.exec(before)?.[1];
    entryKey = ownKey ?? (entries.length > 1 ? undefined : entryKey);
    const after = fixed[index + 1]?.split(/[\n,;]/)[0] ?? "";
    return { shape: shapeOf(hole), before, after, entryKey, isRandom: isRandom(hole) };
  });
}

/** Matches the holes of a changed pattern with the earlier ones. `undefined` if that is ambiguous. */
export function matchHoles(earlier: TextPattern, pattern: TextPattern): HoleSources | undefined {
  const [before, after] = [placeHoles(earlier), placeHoles(pattern)];
  const changedGapCount = pattern.fixed.filter((gap, index) => gap !== earlier.fixed[index]).length;
  const isInPlace =
    before.length === after.length &&
    changedGapCount <= 1 &&
    before.every((hole, index) => {
      const successor = after[index] ?? hole;
      return hole.shape === successor.shape && labelOf(hole) === labelOf(successor);
    });
  if (isInPlace) return [...after.keys()];
  const sources = after.map(() => -1);
  for (const identify of IDENTITIES) {
    const [earlierIds, ids] = [before.map(identify), after.map(identify)];
    for (const [index, id] of ids.entries()) {
      const source = earlierIds.indexOf(id);
      const isUnique =
        ids.lastIndexOf(id) === ids.indexOf(id) && earlierIds.lastIndexOf(id) === source;
      if (id !== undefined && isUnique && sources[index] === -1 && !sources.includes(source)) {
        sources[index] = source;
      }
    }
  }
  const added = after.filter((_, index) => sources[index] === -1);
  const dropped = before.filter((_, index) => !sources.includes(index));
  const isAmbiguous =
    (added.length > 0 && dropped.length > 0) ||
    added.some((hole) => hasUnnamedTwin(hole, after, before)) ||
    dropped.some((hole) => hasUnnamedTwin(hole, before, after));
  return isAmbiguous ? undefined : sources;
}

/** Whether another hole has the same shape and the same text around it, and one such is in the other pattern. */
function hasUnnamedTwin(
  hole: PlacedHole,
  own: readonly PlacedHole[],
  other: readonly PlacedHole[],
): boolean {
  function isTwin({ shape, before, after }: PlacedHole): boolean {
    return shape === hole.shape && before === hole.before && after === hole.after;
  }
  return own.filter(isTwin).length > 1 && other.some(isTwin);
}

/** Whether a new hole may stand where the earlier text had a password that was set explicitly. */
export function mayReplaceFixedText(
  earlier: TextPattern,
  pattern: TextPattern,
  index: number,
): boolean {
  const [earlierWords = [], words = []] = [earlier, pattern].map(
    ({ fixed }): readonly string[] => fixed.join(" ").match(/[\w.@-]+/g) ?? [],
  );
  const remaining = new Set(words);
  if (earlierWords.every((word) => remaining.has(word))) return false;
  const hole = placeHoles(pattern)[index];
  const label = hole && labelOf(hole);
  return earlier.holes.length === 0 || label === undefined || earlierWords.includes(label);
}

/** Whether a hole that may depend on Git, such as a hash, has no equal in the earlier pattern. */
export function hasChangedInput(earlier: TextPattern, pattern: TextPattern): boolean {
  const shapes = new Set(earlier.holes.map(shapeOf));
  return (
    shapes.size > 0 &&
    pattern.holes.some((hole) => mayDependOnGit(hole) && !shapes.has(shapeOf(hole)))
  );
}
