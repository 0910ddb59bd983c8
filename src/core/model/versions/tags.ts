import { includesVersion, parseVersionRange } from "./range.ts";
import { compareIdentifiers, compareLooseVersions, parseLooseVersion } from "./version.ts";

/** How a range chooses among tags. */
export interface TagRules {
  /**
   * Which tags count as versions, with or without a leading `v`. `three-numbers` adds those with
   * leading zeros, such as `2026.01.1`, and `any` also `3.2`.
   */
  readonly versions: keyof typeof VERSION_SHAPES;
  /** Which of several tags with the same version wins. Without commits, the first name does. */
  readonly ties: "highest-build-metadata" | "newest" | "first-name";
}

const VERSION_SHAPES = {
  strict: /^v?(?:(?:0|[1-9]\d*)\.){2}(?:0|[1-9]\d*)(?:$|[-+])/,
  // Flux counts the dots of the whole tag, so `1.2-rc.1` passes too.
  "three-numbers": /^[^.]*\.[^.]*\./,
  any: /^/,
};

/**
 * The tags with the highest version in a range, the preferred one first. With `ties: newest`, the
 * caller must compare their times. The order of `tags` never matters.
 */
export function findHighestTags(
  tags: readonly string[],
  rangeText: string,
  rules: TagRules,
): readonly string[] {
  const range = parseVersionRange(rangeText) ?? [];
  const matches = tags
    .filter((tag) => VERSION_SHAPES[rules.versions].test(tag))
    .toSorted()
    .flatMap((tag) => {
      const version = parseLooseVersion(tag);
      return version !== undefined && includesVersion(range, version) ? { tag, version } : [];
    })
    .toSorted((a, b) => compareLooseVersions(b.version, a.version));
  const [highest] = matches;
  if (highest === undefined) return [];
  const tied = matches.filter((each) => compareLooseVersions(each.version, highest.version) === 0);
  const ordered =
    rules.ties === "highest-build-metadata"
      ? tied.toSorted((a, b) => compareIdentifiers(a.version.build, b.version.build)).toReversed()
      : tied;
  return ordered.map(({ tag }) => tag);
}
