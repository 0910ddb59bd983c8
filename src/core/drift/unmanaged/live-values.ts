import {
  isJsonList,
  isJsonObject,
  type Json,
  type JsonObject,
  valueAt,
} from "../../model/object/json.ts";
import { escapedSegments } from "../../model/object/pointer.ts";
import { itemsByName, namedItem } from "../ownership/fields/atomic-values.ts";
import { formatPath, type PathElement } from "../ownership/fields/path.ts";
import { matchesSegment } from "../ownership/fields/pattern.ts";
import type { UnmanagedPath } from "./unmanaged-path.ts";

/** The segments of each path pattern that are still to be matched. */
type Patterns = readonly (readonly string[])[];

interface Walk {
  readonly patterns: Patterns;
  /**
   * Whether the walk is inside a list item. Items that Git lacks are copied only into nested lists.
   */
  readonly isInItem: boolean;
  /** Remove the matching values instead of copying them. */
  readonly isRemoving: boolean;
}

/**
 * The body with live values at its `copied` paths. Omitting a value inside an atomic list would delete it, so the apply
 * repeats it instead. The apply's resourceVersion precondition keeps a stale copy from being written.
 */
export function withLiveValues(
  body: JsonObject,
  live: JsonObject,
  unmanaged: readonly UnmanagedPath[],
): JsonObject {
  return copyFields(body, live, startWalk(unmanaged, false)) ?? body;
}

/** The body without its `copied` paths, for a hash that does not change with their values. */
export function withoutCopiedValues(
  body: JsonObject,
  unmanaged: readonly UnmanagedPath[],
): JsonObject {
  return copyFields(body, undefined, startWalk(unmanaged, true)) ?? body;
}

function startWalk(unmanaged: readonly UnmanagedPath[], isRemoving: boolean): Walk {
  const copied = unmanaged.filter(({ kind }) => kind === "copied");
  const patterns = copied.map(({ path }) => escapedSegments(path));
  return { patterns, isInItem: false, isRemoving };
}

function stepInto(walk: Walk, element: PathElement): Walk {
  const segment = formatPath([element]).slice(1);
  const patterns = walk.patterns.flatMap(([first = "", ...rest]) =>
    matchesSegment(first, segment) ? [rest] : [],
  );
  return { ...walk, patterns, isInItem: walk.isInItem || element.kind === "key" };
}

function copy(git: Json | undefined, live: Json | undefined, walk: Walk): Json | undefined {
  if (walk.patterns.length === 0) return git;
  if (walk.patterns.some((rest) => rest.length === 0)) return live;
  if (isJsonList(git ?? live)) {
    const items = copyItems(isJsonList(git) ? git : [], isJsonList(live) ? live : [], walk);
    return items.length === 0 ? git : items;
  }
  if (git === undefined || isJsonObject(git)) return copyFields(git, live, walk);
  return git;
}

function copyFields(
  git: JsonObject | undefined,
  live: Json | undefined,
  walk: Walk,
): JsonObject | undefined {
  const own = Object.keys(git ?? {});
  const names = new Set([...own, ...(isJsonObject(live) ? Object.keys(live) : [])]);
  const members = [...names].flatMap((name) => {
    const next = stepInto(walk, { kind: "field", name });
    const value = copy(valueAt(git, name), valueAt(live, name), next);
    return value === undefined ? [] : [[name, value] as const];
  });
  if (members.length > 0) return Object.fromEntries(members);
  return own.length === 0 ? git : undefined;
}

function copyItems(git: readonly Json[], live: readonly Json[], walk: Walk): readonly Json[] {
  // Embedded objects, such as volume claim templates, have their name in `metadata`.
  const isEmbedded = valueAt(git[0] ?? live[0], "name") === undefined;
  const field = isEmbedded ? ["metadata", "name"] : ["name"];
  const [wanted, present] = [git, live].map((list) => itemsByName(list, field));
  if (wanted === undefined || present === undefined) return git;
  const kept = [...wanted].map(([name, item]) => {
    const isNew = !present.has(name) && !walk.isRemoving;
    return isNew ? item : (copy(item, present.get(name), stepInto(walk, namedItem(name))) ?? item);
  });
  if (!walk.isInItem) return kept;
  // An item that Git lacks is kept only if a path names it exactly.
  const exact = { ...walk, patterns: walk.patterns.filter(([first = ""]) => !first.includes("*")) };
  const added = [...present].flatMap(([name, item]) => {
    const values = wanted.has(name)
      ? null
      : copy(undefined, item, stepInto(exact, namedItem(name)));
    if (!isJsonObject(values)) return [];
    return [isEmbedded ? item : { name, ...values }];
  });
  return [...kept, ...added];
}
