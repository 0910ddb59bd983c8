import { CONTROL_KEYS, CONTROL_PREFIXES, LAST_APPLIED } from "../base/control-keys.ts";
import {
  isJsonEqual,
  isJsonList,
  isJsonObject,
  type Json,
  type Step,
  valueAt,
} from "../object/json.ts";
import type { FieldPath, PathElement } from "../ownership/fields/path.ts";
import { resolvePath } from "../ownership/fields/resolution.ts";

/** How far a path leads into a value. */
export interface FollowedPath {
  /** Plain: names and indexes in this very value. */
  readonly steps: readonly Step[];
  /** Where they lead. */
  readonly value: Json;
  /** What of the path is not there. */
  readonly left: FieldPath;
}

/** Follows a path through a manifest, in which items may stand at other positions than in the cluster. */
export function followPath(value: Json, path: FieldPath): FollowedPath {
  const steps: Step[] = [];
  let here = value;
  for (const [depth, element] of path.entries()) {
    const step = stepOf(here, element);
    if (step === undefined) return { steps, value: here, left: path.slice(depth) };
    steps.push(step);
    here = valueAt(here, step) ?? null;
  }
  return { steps, value: here, left: [] };
}

function stepOf(container: Json, element: PathElement): Step | undefined {
  if (isJsonList(container)) return indexOf(container, element);
  if (element.kind !== "field" || !isJsonObject(container)) return undefined;
  return Object.hasOwn(container, element.name) ? element.name : undefined;
}

/** A number in a path is an index where a list is. */
function indexOf(list: readonly Json[], element: PathElement): number | undefined {
  const isNumber = element.kind === "field" && /^\d{1,9}$/.test(element.name);
  const read = isNumber ? ({ kind: "index", index: Number(element.name) } as const) : element;
  const found = resolvePath(list, [read]);
  if (found.kind === "missing") return undefined;
  return read.kind === "index" ? read.index : list.indexOf(found.value);
}

const OWN_KEYS: ReadonlySet<string> = new Set([
  CONTROL_KEYS.stack,
  CONTROL_KEYS.revision,
  CONTROL_KEYS.rendered,
  CONTROL_KEYS.filledBy,
  CONTROL_KEYS.partOf,
  CONTROL_KEYS.skip,
  CONTROL_KEYS.skipUntil,
  CONTROL_KEYS.revert,
]);
const OWN_PREFIXES: readonly string[] = Object.values(CONTROL_PREFIXES);

/** Whether a label or annotation is the agent's own, or counts on the live object only. */
function isControlKey(name: string): boolean {
  return OWN_KEYS.has(name) || OWN_PREFIXES.some((prefix) => name.startsWith(prefix));
}

/** Names by which people tell the agent in Git what to do: live they say nothing, and a merge would give them a meaning. */
const CONTROL_NAME = /^(?:(?:[^/]+\.)?lockstep\.dev|applyset\.kubernetes\.io)\//;

function isNeverAdopted(name: string): boolean {
  return name === LAST_APPLIED || CONTROL_NAME.test(name);
}

/** Whether a path goes through a label or annotation with a meaning for the agent. */
export function namesControlKey(path: FieldPath): boolean {
  return path.some((element) => element.kind === "field" && isNeverAdopted(element.name));
}

/** Whether a live value would bring such labels or annotations into Git, take them out of it, or change them. */
export function changesControlKeys(live: Json | undefined, desired: Json | undefined): boolean {
  const [after, before] = [live, desired].map((value) => controlMembers(value ?? null));
  return !isJsonEqual(after, before) || (after ?? []).some(([name]) => isControlKey(name));
}

function controlMembers(value: Json): readonly (readonly [name: string, value: Json])[] {
  if (isJsonList(value)) return value.flatMap(controlMembers);
  if (!isJsonObject(value)) return [];
  return Object.entries(value).flatMap(([name, member]) =>
    isNeverAdopted(name) ? [[name, member] as const] : controlMembers(member),
  );
}

/** A value as Git holds it: without the labels and annotations that the agent adds. */
export function withoutControlKeys(value: Json): Json {
  if (!isJsonObject(value)) return value;
  return Object.fromEntries(
    Object.entries(value)
      .filter(([key]) => !isControlKey(key))
      .map(([key, member]) => [key, withoutControlKeys(member)]),
  );
}

/** Whether a body has the live value at a path, or nothing where the cluster has nothing. */
export function says(body: Json, path: FieldPath, live: Json | undefined): boolean {
  const { left, value } = followPath(body, path);
  return left.length === 0 ? isJsonEqual(value, live) : live === undefined;
}
