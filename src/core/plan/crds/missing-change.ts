import {
  isJsonEqual,
  isJsonList,
  isJsonObject,
  type Json,
  type JsonObject,
  listAt,
  objectAt,
  textAt,
  valueAt,
} from "../../model/object/json.ts";

/** One place in a CRD, as Lockstep last applied it, as Git has it now, and as it is live. */
type Values = readonly [applied: Json | undefined, git: Json | undefined, live: Json | undefined];

/** What Git has changed since the last apply, and the live CRD does not have. */
export interface MissingChange {
  readonly path: string;
  readonly isRemoval: boolean;
}

/**
 * Lists Git's changes to a CRD that are not live. A newer CRD has them already, or has changed the same
 * text again.
 */
export function findMissingChanges(
  applied: JsonObject,
  git: JsonObject,
  live: JsonObject,
): readonly MissingChange[] {
  return compare([specOf(applied), specOf(git), specOf(live)], "spec");
}

/** The spec, with its versions by name. */
function specOf(crd: JsonObject): JsonObject {
  const versions = listAt(crd, "spec", "versions").map(
    (each) => [textAt(each, "name") ?? "", each] as const,
  );
  return { ...objectAt(crd, "spec"), versions: Object.fromEntries(versions) };
}

function compare(values: Values, path: string): readonly MissingChange[] {
  const [applied, git, live] = values.map(asStored);
  if (isJsonEqual(applied, git) || isJsonEqual(git, live)) return [];
  if (git === undefined) return [{ path, isRemoval: true }];
  if (live === undefined) return applied === undefined ? [{ path, isRemoval: false }] : [];
  if (isJsonObject(git)) {
    return Object.keys({ ...objectAt(applied), ...git }).flatMap((key) =>
      compare([valueAt(applied, key), git[key], valueAt(live, key)], `${path}.${key}`),
    );
  }
  if (isJsonList(git) && !git.some(isJsonObject)) {
    return compareSets([listAt(applied), git, listAt(live)], path);
  }
  return typeof git === "number" || isJsonEqual(applied, live) ? [{ path, isRemoval: false }] : [];
}

/** For lists such as `enum` and `required`. */
function compareSets(
  [applied = [], git = [], live = []]: readonly (readonly Json[])[],
  path: string,
): readonly MissingChange[] {
  return [...applied, ...git]
    .filter((item) => git.includes(item) !== applied.includes(item))
    .filter((item) => git.includes(item) !== live.includes(item))
    .map((item) => ({ path, isRemoval: !git.includes(item) }));
}

/** The API server omits empty values. */
function asStored(value: Json | undefined): Json | undefined {
  return [null, false, "", []].some((empty) => isJsonEqual(value, empty)) ? undefined : value;
}
