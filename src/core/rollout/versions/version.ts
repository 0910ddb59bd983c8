import semver from "semver";
import type { Edge } from "../graph/model/edge.ts";

/** A comparable version. Only `parseVersion` creates one. */
export interface Version {
  /** The version as written: `v9.1`. */
  readonly text: string;
  /** The version as strict semver: `9.1.0`. */
  readonly canonical: string;
  /** The build metadata after `+`, or empty. It does not affect the order. */
  readonly build: string;
  /**
   * A suffix that is not a prerelease, such as `alpine` or a package revision. It does not affect
   * the order.
   */
  readonly variant: string;
  /**
   * The tag is only a major version, such as `8`, and means any 8.x.y. `canonical` is the lowest of
   * them.
   */
  readonly isMajorOnly: boolean;
  readonly major: number;
  readonly minor: number;
  /** The last number of `1.4.0.41`. It counts only against another version that has one. */
  readonly fourth: number | undefined;
  /** It has four parts, or leading zeros as in `2025.01.0`. Semver allows neither. */
  readonly isExtended: boolean;
}

const VERSION =
  /^v?(?<numbers>\d+(?:\.\d+){0,3})(?<suffix>[-_a-zA-Z][\w.-]*)?(?:\+(?<build>[\w.-]+))?$/;

const PRERELEASE =
  /^(?:(?:alpha|beta|rc|cr|ea|pre|preview|prerelease|dev|devel|snapshot|nightly|canary|next|unstable|milestone)(?:\d+)?|[abm]\d{1,2})(?:\.\w+)*$/i;

/** A major-only version. A longer or padded number is a year, a date, a build number or a commit hash. */
const MAJOR_ONLY = /^(?:0|[1-9]\d{0,2})$/;

/** The dot in `dev.3f1e9b0`. A commit hash has no order, so it is a variant and no part of a prerelease. */
const BEFORE_HASH = /\.(?=g?(?:\d{7}|(?=\d*[a-f])[\da-f]{7,})$)/;

/** Matches the suffix of a date (`24-01-15`) or of a build with a commit hash (`117-3f1e9b0`). */
const DATE_OR_HASH = /^(?:[-_]\d|[-_]g?[\da-f]{7,}$|[\da-f]+$)/;

/**
 * Parses a version or an image tag. A leading `v` is dropped and `X.Y` means `X.Y.0`. Unlike in
 * semver, only known suffixes (`-rc.1`, `beta2`) are prereleases, because tags also use suffixes
 * for variants (`-alpine`). Words, hashes and dates without dots are not versions.
 *
 * @see https://semver.org/#spec-item-11 for the order
 */
export function parseVersion(text = ""): Version | undefined {
  const { numbers, suffix = "", build = "" } = VERSION.exec(text.trim())?.groups ?? {};
  const suffixParts = splitSuffix(suffix);
  if (numbers === undefined || suffixParts === undefined) return undefined;
  const isOneNumber = !numbers.includes(".");
  if (isOneNumber && (!MAJOR_ONLY.test(numbers) || DATE_OR_HASH.test(suffix))) return undefined;
  const { prerelease, variant } = suffixParts;
  const parts = numbers.split(".").map(Number);
  const threePartVersion = [...parts, 0, 0].slice(0, 3).join(".");
  const parsed = semver.parse(
    prerelease === "" ? threePartVersion : `${threePartVersion}-${prerelease}`,
  );
  if (parsed === null) return undefined;
  const { version: canonical, major, minor } = parsed;
  return {
    text,
    canonical,
    build,
    variant,
    major,
    minor,
    fourth: parts[3],
    isExtended: /\b0\d/.test(numbers) || parts.length > 3,
    isMajorOnly: isOneNumber && prerelease === "",
  };
}

/** Parses the texts, and drops those that are not versions. */
export function parseVersions(texts: readonly (string | undefined)[]): readonly Version[] {
  return texts.flatMap((text) => parseVersion(text) ?? []);
}

function splitSuffix(
  suffix: string,
): { readonly prerelease: string; readonly variant: string } | undefined {
  const [attachedWord = "", ...otherWords] = suffix.split(/[-_]/);
  if (attachedWord !== "" && !PRERELEASE.test(attachedWord)) return undefined;
  const words = (attachedWord === "" ? otherWords : [attachedWord, ...otherWords]).flatMap((word) =>
    word.split(BEFORE_HASH),
  );
  const prereleaseIndex = words.findIndex((word) => PRERELEASE.test(word));
  if (prereleaseIndex < 0) return { prerelease: "", variant: words.join("-") };
  // rc10, rc-10 and rc.10 are the same, and come after rc2.
  const prereleaseWordCount = /^(?!\d{7}$)[1-9]\d*$/.test(words[prereleaseIndex + 1] ?? "") ? 2 : 1;
  const prerelease = words
    .splice(prereleaseIndex, prereleaseWordCount)
    .join(".")
    .replace(/^([a-z]+)0*(\d)/i, "$1.$2");
  return { prerelease, variant: words.join("-") };
}

/**
 * Compares two versions: negative if `a` is certainly lower, positive if certainly higher, and
 * otherwise zero, as for `8` and any 8.x.y. The precision `minor` compares major and minor only, as
 * Elastic does.
 */
export function compareVersions(a: Version, b: Version, precision: Edge["compare"]): number {
  if (a.isMajorOnly || b.isMajorOnly) return a.major - b.major;
  return compareCanonical(a, b, precision);
}

function compareCanonical(a: Version, b: Version, precision: Edge["compare"]): number {
  if (precision !== "full") return a.major - b.major || a.minor - b.minor;
  const byNumbers =
    a.fourth === undefined || b.fourth === undefined
      ? 0
      : new semver.SemVer(a.canonical).compareMain(b.canonical) || a.fourth - b.fourth;
  return byNumbers || semver.compare(a.canonical, b.canonical);
}

/**
 * Whether `a` is above `b`, or may be because one is a major-only version. Two equal major-only
 * versions count as the same.
 */
export function mayExceed(a: Version, b: Version, precision: Edge["compare"]): boolean {
  if (a.isMajorOnly && a.major === b.major) return !b.isMajorOnly;
  return compareCanonical(a, b, precision) > 0;
}

/** Explains why versions such as `8` and `8.1.0` cannot be compared. */
export function explainMajorOnly(a: Version, b: Version): string {
  const [majorOnly, other] = a.isMajorOnly ? [a, b] : [b, a];
  return `${majorOnly.text} may be above or below ${other.text}; use a more specific version`;
}

const WITH_PRERELEASES = { includePrerelease: true } as const;

/**
 * Whether a version is in a valid range. For a major-only version, all its releases must be.
 * Prereleases are included.
 */
export function isInRange(version: Version, range: string): boolean {
  return version.isMajorOnly
    ? semver.subset(rangeOfMajor(version), range, WITH_PRERELEASES)
    : semver.satisfies(version.canonical, range, WITH_PRERELEASES);
}

/**
 * Whether a version is outside a valid range. For a major-only version, all its releases must be.
 */
export function isOutOfRange(version: Version, range: string): boolean {
  return version.isMajorOnly
    ? !semver.intersects(rangeOfMajor(version), range, WITH_PRERELEASES)
    : !isInRange(version, range);
}

function rangeOfMajor({ major }: Version): string {
  return `>=${major}.0.0 <${major + 1}.0.0-0`;
}

/** Whether the range has no upper bound and no `||`, which could leave gaps. */
export function hasNoUpperBound(range: string): boolean {
  const alternatives = new semver.Range(range).set;
  return (
    alternatives.length === 1 &&
    semver.satisfies(HIGHEST_VERSION, range, { includePrerelease: true })
  );
}

/** Higher than any real version. */
const HIGHEST_VERSION = "999999999.0.0";

export function lowestOf(versions: readonly Version[]): Version | undefined {
  return versions.toSorted((a, b) => compareCanonical(a, b, "full"))[0];
}

export function highestOf(versions: readonly Version[]): Version | undefined {
  return versions.toSorted(
    (a, b) => Number(mayExceed(b, a, "full")) - Number(mayExceed(a, b, "full")),
  )[0];
}

/**
 * Whether the running version is the declared one. Tags that are not versions, and digests, must be
 * equal strings. Any 8.x.y matches a declared `8`. Builds (`+k3s1`) and variants (`-alpine`) must agree
 * if both versions have one.
 */
export function isSameVersion(running: string, declared: string): boolean {
  if (running === declared) return true;
  const [runningVersion, declaredVersion] = [parseVersion(running), parseVersion(declared)];
  if (
    runningVersion === undefined ||
    declaredVersion === undefined ||
    (runningVersion.isMajorOnly && !declaredVersion.isMajorOnly)
  ) {
    return false;
  }
  return (
    isEqualOrEmpty(runningVersion.build, declaredVersion.build) &&
    isEqualOrEmpty(runningVersion.variant, declaredVersion.variant) &&
    compareVersions(runningVersion, declaredVersion, "full") === 0
  );
}

function isEqualOrEmpty(a: string, b: string): boolean {
  return a === "" || b === "" || a === b;
}
