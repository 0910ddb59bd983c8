import { CONTROL_KEYS } from "../base/control-keys.ts";
import { EMPTY_SET, type FieldSet, filterSet } from "../ownership/fields/field-set.ts";
import { type FieldPath, fieldPath, formatPath } from "../ownership/fields/path.ts";
import { isPlaceOrBelow, matchesPattern } from "../ownership/fields/pattern.ts";
import { nameManagers } from "../ownership/rules/allow-rules.ts";
import type { ManagerPattern } from "../ownership/rules/field-managers.ts";

/** A path of one object that we gave up: left out of every apply but the create, and no drift. */
export interface ReleasedPath {
  /**
   * `pattern`: of `matchesPattern`. `place`: text of `formatPath`, with all below it. `member`: that path alone, to be let be.
   * `copied`: a pattern that cannot be left out of an apply, so the apply repeats its live value.
   */
  readonly kind: "pattern" | "place" | "member" | "copied";
  readonly path: string;
  /** A controller sets it, or a rule of `ignore` names it. Only the latter is listed where it differs. */
  readonly by: "controller" | "ignore";
  /** Which controller, in words or as the id of the autoscaler; or which rule (`nameIgnoreRule`). */
  readonly holder: string;
  /** Git gives only an empty value, which the API server may require, so there is nothing to warn about. */
  readonly isPlaceholder?: true;
  /** What to do if Git sets the path, where removing it from the manifest is not the answer. */
  readonly advice?: string;
}

/** What gave the path (text of `formatPath`) up; `undefined`: nothing did. */
export function findRelease(
  released: readonly ReleasedPath[],
  pathText: string,
): ReleasedPath | undefined {
  if (CONTROL_PATHS.has(pathText)) return undefined;
  return released.find((each) => covers(each, pathText));
}

/** The release of a value inside the atomic list at this path. */
export function findReleaseInside(
  released: readonly ReleasedPath[],
  pathText: string,
): ReleasedPath | undefined {
  const depth = pathText.split("/").length;
  return released.find(
    ({ kind, path }) =>
      kind === "copied" && matchesPattern(path.split("/", depth).join("/"), pathText),
  );
}

/** Without these an object would be ours no more: no rule gives them up. */
const CONTROL_PATHS: ReadonlySet<string> = new Set(
  ["labels", "annotations"].flatMap((field) =>
    Object.values(CONTROL_KEYS).map((key) => formatPath(fieldPath(["metadata", field, key]))),
  ),
);

function covers({ kind, path }: ReleasedPath, text: string): boolean {
  if (kind === "pattern" || kind === "copied") return matchesPattern(path, text);
  return kind === "place" ? isPlaceOrBelow(path, text) : text === path;
}

/** What gave a path up, in words: `released by a rule (ignore /data/*)`. */
export function explainRelease({ by, holder }: ReleasedPath): string {
  return by === "ignore" ? `released by a rule (${holder})` : `released: ${holder} sets it`;
}

/** The members of a set that are released. An item that stays keeps the fields that name it. */
export function findOwnedReleases(set: FieldSet, released: readonly ReleasedPath[]): FieldSet {
  const givenUp = released.filter(({ kind }) => kind !== "member" && kind !== "copied");
  if (givenUp.length === 0) return EMPTY_SET;
  return filterSet(set, (path) => isGivenUp(path, givenUp));
}

function isGivenUp(path: FieldPath, released: readonly ReleasedPath[]): boolean {
  const isReleased = findRelease(released, formatPath(path)) !== undefined;
  return isReleased && (!isItemKey(path) || isGivenUp(path.slice(0, -1), released));
}

function isItemKey(path: FieldPath): boolean {
  const [item, field] = path.slice(-2);
  return item?.kind === "key" && field?.kind === "field" && item.keys.has(field.name);
}

/** A rule of the config: what of an object others may set, whatever Git says. */
export interface IgnoreRule {
  /** Kind keys (`Deployment.apps`); empty: every kind. */
  readonly kinds: readonly string[];
  /** Names of objects, `*` for any text; empty: every name. */
  readonly names: readonly string[];
  /** Pattern of `matchesPattern`. */
  readonly path: string;
  /** The rule counts for what this manager owns, while it does; `undefined`: whoever wrote it. */
  readonly manager: ManagerPattern | undefined;
  /** Epoch milliseconds from which on the rule is over; `undefined`: never. */
  readonly untilMs: number | undefined;
}

/** Which rule gives a path up: `ignore /data/*`, `ignore /metadata/annotations/* of tuner*`. */
export function nameIgnoreRule({ path, manager }: IgnoreRule): string {
  return `ignore ${path}${manager === undefined ? "" : ` of ${nameManagers(manager)}`}`;
}
