import semver from "semver";

/** An operator and a version, which may have wildcards and a prerelease. */
const CONDITION = /(!=|[<>]=?|=[<>]?|~>?|\^)?\s*(v?[\dxX*][\w.*+-]*)/g;
const RANGE_LENGTH_MAX = 1024;
const NPM_OPERATORS: Readonly<Record<string, string>> = { "=>": ">=", "=<": "<=", "!=": "" };

/**
 * Whether a version is in a range by Helm's rules, or `undefined` if the range is invalid. Unlike
 * npm, Helm accepts commas and `!=`. Also, an `||` alternative that names a prerelease matches all
 * prereleases within its bounds.
 */
export function isInRange(version: string, range: string): boolean | undefined {
  if (range.length > RANGE_LENGTH_MAX) return undefined;
  const parsed = semver.coerce(version, { includePrerelease: true, loose: true });
  const results = range.split("||").map((alternative) => {
    const text = alternative.replace(/(\S+)\s+-\s+(\S+)/g, ">=$1 <=$2");
    const conditions = [...text.matchAll(CONDITION)];
    if (conditions.length === 0 || /[^\s,]/.test(text.replace(CONDITION, ""))) return undefined;
    if (parsed === null) return false;
    if (parsed.prerelease.length > 0 && !/[\dxX*]-\w/.test(text)) return false;
    return conditions.every(([, operator = "", bound = ""]) =>
      meetsCondition(parsed, operator, bound),
    );
  });
  return results.includes(undefined) ? undefined : results.includes(true);
}

function meetsCondition(version: semver.SemVer, operator: string, bound: string): boolean {
  // npm accepts a prerelease only after three numbers, and `>=1.19-0` is common.
  const fullBound = bound.replace(/^v?\d+(\.\d+)?(?=-)/, (start, minor?: string) =>
    minor === undefined ? `${start}.x.x` : `${start}.x`,
  );
  const condition = (NPM_OPERATORS[operator] ?? operator) + fullBound;
  const matches = semver.satisfies(version, condition, { loose: true, includePrerelease: true });
  return matches !== (operator === "!=");
}
