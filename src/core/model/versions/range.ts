// The version ranges of charts, Git tags and OCI tags. Helm, Flux and Argo CD all read them with
// github.com/Masterminds/semver, whose behaviour this follows, including its irregular cases.

import semver from "semver";
import {
  compareLooseVersions,
  compareNumbers,
  type LooseVersion,
  parseLooseVersion,
} from "./version.ts";

interface Condition {
  readonly operator: string;
  readonly bound: LooseVersion;
  /** How many numbers precede the first wildcard or missing number: 2 for `1.2.x` and `1.2`. */
  readonly precision: number;
}

/** The alternatives of a range. A version must meet all conditions of one of them. */
type VersionRange = readonly (readonly Condition[])[];

const LENGTH_MAX = 1024;
const CONDITION = /^(!=|[<>]=?|=[<>]?|~>?|\^)?v?([\dxX*]+(?:\.[\dxX*]+){0,2})([-+][\w.+-]+)?$/;

/** `undefined` if the text is no range. */
export function parseVersionRange(text: string): VersionRange | undefined {
  if (text.length > LENGTH_MAX || !/[\dxX*]/.test(text)) return undefined;
  return parseAlternatives(text) ?? parseAlternatives(fromNpmSyntax(text));
}

/** Whether a version is in a range, or `undefined` if the range is invalid. */
export function isInRange(version: string, range: string): boolean | undefined {
  const [parsedRange, parsedVersion] = [parseVersionRange(range), parseLooseVersion(version)];
  return parsedRange && parsedVersion !== undefined && includesVersion(parsedRange, parsedVersion);
}

/** An alternative includes prereleases only if it names one, and then all within its bounds. */
export function includesVersion(range: VersionRange, version: LooseVersion): boolean {
  return range.some(
    (conditions) =>
      (version.prerelease.length === 0 ||
        conditions.some(({ bound }) => bound.prerelease.length > 0)) &&
      conditions.every((each) => meetsCondition(version, each)),
  );
}

/**
 * Rewrites the spellings that only npm accepts, such as `~=1.2`, which existing configurations may
 * use. npm adds `-0` to its upper bounds, which here would include prereleases.
 */
function fromNpmSyntax(text: string): string {
  return semver.validRange(text.replaceAll(",", " "))?.replaceAll(/(<[\d.]+)-0\b/g, "$1") ?? "";
}

function parseAlternatives(text: string): VersionRange | undefined {
  const alternatives = text.split("||").map((alternative) =>
    alternative
      .trim()
      .replaceAll(/\s+/g, " ")
      .replaceAll(/(?<=^|[ ,])([^ ,]+) - /g, ">=$1 <=")
      .replaceAll(/(?<=[=<>~^]) (?=[v\dxX*])/g, "")
      .split(/ ?, ?| /)
      .map(parseCondition),
  );
  return alternatives.every((each): each is Condition[] => !each.includes(undefined))
    ? alternatives
    : undefined;
}

function parseCondition(text: string): Condition | undefined {
  const [, operator = "=", core, suffix = ""] = CONDITION.exec(text) ?? [];
  if (core === undefined) return undefined;
  const parts = core.split(".");
  const wildcardIndex = parts.findIndex((each) => /^[xX*]$/.test(each));
  const precision = wildcardIndex === -1 ? parts.length : wildcardIndex;
  const bound = parseLooseVersion((parts.slice(0, precision).join(".") || "0") + suffix);
  return bound && { operator, bound, precision };
}

function meetsCondition(version: LooseVersion, condition: Condition): boolean {
  const { operator, bound, precision } = condition;
  const order = compareLooseVersions(version, bound);
  // A partial bound stands for all versions that start with its numbers.
  const isPartial = precision === 1 || precision === 2;
  const partialOrder = isPartial ? compareNumbers(version, bound, precision) : order;
  switch (operator) {
    case "<":
      return order < 0;
    case ">=":
    case "=>":
      return order >= 0;
    case ">":
      return partialOrder > 0;
    case "<=":
    case "=<":
      return (precision === 0 ? compareNumbers(version, bound, 2) : partialOrder) <= 0;
    case "!=":
      return partialOrder !== 0 || (precision === 2 && differInPrerelease(version, bound));
    default:
      return order >= 0 && isCompatible(version, condition);
  }
}

function differInPrerelease(a: LooseVersion, b: LooseVersion): boolean {
  return a.prerelease.join(".") !== b.prerelease.join(".");
}

/** Whether a version stays within the upper limit of `^`, `~` or `=`. */
function isCompatible(version: LooseVersion, { operator, bound, precision }: Condition): boolean {
  if (operator === "=" && precision === 3) return compareLooseVersions(version, bound) === 0;
  const firstNonZero = bound.numbers.findIndex((each) => each !== 0n);
  if (operator === "^") {
    const fixedCount = firstNonZero === -1 ? precision || 3 : firstNonZero + 1;
    return compareNumbers(version, bound, fixedCount) === 0;
  }
  // `~0.0.0` has no upper limit.
  if (precision === 3 && firstNonZero === -1) return true;
  return compareNumbers(version, bound, Math.min(precision, 2)) === 0;
}
