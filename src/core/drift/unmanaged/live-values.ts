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
  /** Whether the walk is inside a list item. Only there are live items added to Git's lists. */
  readonly isInItem: boolean;
  /** Remove the matching values instead of copying them. */
  readonly isRemoving: boolean;
}

/**
 * The body with live values at its unmanaged paths of kind `copied`. Omitting a value inside an atomic
 * list would delete it, so the apply repeats the live value instead. The apply's resourceVersion
 * precondition keeps a stale copy from being written.
 */
export function withLiveValues(
  body: JsonObject,
  live: JsonObject,
  unmanaged: readonly UnmanagedPath[],
): JsonObject {
  return copyFields(body, live, startWalk(unmanaged, false)) ?? body;
}

/**
 * The body without its unmanaged paths of kind `copied`, for a hash that does not change with their
 * values.
 */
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
  const patterns = walk.patterns.flatMap(([first = "", ...remainingSegments]) =>
    matchesSegment(first, segment) ? [remainingSegments] : [],
  );
  return { ...walk, patterns, isInItem: walk.isInItem || element.kind === "key" };
}

function copyValue(git: Json | undefined, live: Json | undefined, walk: Walk): Json | undefined {
  if (walk.patterns.length === 0) return git;
  if (walk.patterns.some((remainingSegments) => remainingSegments.length === 0)) return live;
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
  const gitKeys = Object.keys(git ?? {});
  const names = new Set([...gitKeys, ...(isJsonObject(live) ? Object.keys(live) : [])]);
  const members = [...names].flatMap((name) => {
    const next = stepInto(walk, { kind: "field", name });
    const value = copyValue(valueAt(git, name), valueAt(live, name), next);
    return value === undefined ? [] : [[name, value] as const];
  });
  if (members.length > 0) return Object.fromEntries(members);
  return gitKeys.length === 0 ? git : undefined;
}

function copyItems(git: readonly Json[], live: readonly Json[], walk: Walk): readonly Json[] {
  // Embedded objects, such as volume claim templates, have their name in `metadata`.
  const isEmbedded = valueAt(git[0] ?? live[0], "name") === undefined;
  const field = isEmbedded ? ["metadata", "name"] : ["name"];
  const [gitItems, liveItems] = [git, live].map((list) => itemsByName(list, field));
  if (gitItems === undefined || liveItems === undefined) return git;
  const mergedGitItems = [...gitItems].map(([name, item]) => {
    const isMissingFromLive = !liveItems.has(name) && !walk.isRemoving;
    return isMissingFromLive
      ? item
      : (copyValue(item, liveItems.get(name), stepInto(walk, namedItem(name))) ?? item);
  });
  if (!walk.isInItem) return mergedGitItems;
  // An item that Git lacks is kept only if a pattern names it without a wildcard.
  const walkWithoutWildcards = {
    ...walk,
    patterns: walk.patterns.filter(([first = ""]) => !first.includes("*")),
  };
  const liveOnlyItems = [...liveItems].flatMap(([name, item]) => {
    const values = gitItems.has(name)
      ? null
      : copyValue(undefined, item, stepInto(walkWithoutWildcards, namedItem(name)));
    if (!isJsonObject(values)) return [];
    return [isEmbedded ? item : { name, ...values }];
  });
  return [...mergedGitItems, ...liveOnlyItems];
}
