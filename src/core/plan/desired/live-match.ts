import { setField } from "../../manifests/inputs/generated/generated-fields.ts";
import { CONTROL_KEYS, CONTROL_PREFIXES } from "../../model/base/control-keys.ts";
import type { Memos } from "../../model/base/memoize.ts";
import {
  isJsonEqual,
  isJsonList,
  isJsonObject,
  type Json,
  type JsonObject,
  objectAt,
  valueAt,
} from "../../model/object/json.ts";
import { isBuiltInKind } from "../../model/object/kind-family.ts";
import { parseQuantity } from "../../model/object/quantity.ts";
import type { ObjectState } from "./object-state.ts";

/**
 * Whether a live object has every value that its manifest sets, regardless of ownership. A value
 * that the API server normalises counts as different, unless `acceptsNormalizedValues`.
 */
export function matchesManifest(
  live: JsonObject,
  manifest: JsonObject,
  acceptsNormalizedValues = false,
): boolean {
  const { metadata, ...content } = manifest;
  const isEqual = acceptsNormalizedValues ? equalityOf(live) : isJsonEqual;
  const metadataValues = ["labels", "annotations"].flatMap((field) =>
    Object.entries(objectAt(metadata, field) ?? {})
      .filter(([key]) => !isControlKey(key))
      .map(([key, value]) => ({ value, liveValue: valueAt(live, "metadata", field, key) })),
  );
  return (
    contains(live, content, isEqual) &&
    metadataValues.every(({ value, liveValue }) => isJsonEqual(value, liveValue))
  );
}

const CONTROL_KEY_NAMES: ReadonlySet<string> = new Set(Object.values(CONTROL_KEYS));

/** Lockstep's labels and annotations are left out of the comparison. */
function isControlKey(key: string): boolean {
  const { seen, source } = CONTROL_PREFIXES;
  return CONTROL_KEY_NAMES.has(key) || key.startsWith(seen) || key.startsWith(source);
}

type Equality = (live: Json | undefined, wanted: Json, path: string) => boolean;

function contains(live: Json | undefined, wanted: Json, isEqual: Equality, path = ""): boolean {
  if (isJsonList(wanted) && isJsonList(live)) {
    return (
      live.length === wanted.length &&
      wanted.every((item, index) => contains(live[index], item, isEqual, path))
    );
  }
  if (!isJsonObject(wanted)) return isEqual(live, wanted, path);
  return Object.entries(wanted).every(([key, value]) =>
    contains(valueAt(live, key), value, isEqual, `${path}/${key}`),
  );
}

const QUANTITY_PATH = /\/(?:(?:requests|limits|hard|capacity)\/.+|sizeLimit|divisor)$/;

/** Fields of built-in kinds that are not stored when they are `false` or 0. Most others are. */
const OMITTED_WHEN_ZERO =
  /\/(?:host(?:Network|PID|IPC|Port)|readOnly|stdin|stdinOnce|tty|paused|publishNotReadyAddresses|minReadySeconds|initialDelaySeconds|nodePort)$/;

/** Paths at which the API server stores an empty string instead of dropping it. */
const KEPT_WHEN_EMPTY =
  /\/(?:(?:data|labels|annotations|matchLabels|selector|nodeSelector)\/.+|storageClassName)$/;

/**
 * Returns a comparison that allows for the way the API server normalises values of built-in kinds.
 * The values of a custom resource are stored unchanged.
 */
function equalityOf(object: JsonObject): Equality {
  const isBuiltIn = isBuiltInKind(object);
  return (live, wanted, path) => {
    if (isJsonEqual(live, wanted) || (live === undefined && wanted === null)) return true;
    if (!isBuiltIn) return false;
    if (QUANTITY_PATH.test(path)) {
      return (parseQuantity(wanted) ?? Number.NaN) === parseQuantity(live);
    }
    if (live !== undefined) return false;
    if (wanted === false || wanted === 0) return OMITTED_WHEN_ZERO.test(path);
    return wanted === "" ? !KEPT_WHEN_EMPTY.test(path) : isJsonEqual(wanted, []);
  };
}

/**
 * Whether `live` could be `rendered` after the API server has normalised it and added defaults. A
 * rendered `null` or empty value matches anything.
 */
export function isStoredAs(rendered: Json, live: Json | undefined): boolean {
  if (rendered === null || rendered === "") return true;
  if (isJsonList(rendered)) {
    return (
      rendered.length === 0 ||
      (isJsonList(live) &&
        live.length === rendered.length &&
        rendered.every((item, index) => isStoredAs(item, live[index])))
    );
  }
  if (isJsonObject(rendered)) {
    // Lockstep adds annotations of its own to some rendered objects.
    return Object.entries(rendered).every(
      ([key, value]) => key.startsWith("lockstep.dev/") || isStoredAs(value, valueAt(live, key)),
    );
  }
  if (live === undefined) return rendered === false || rendered === 0;
  return rendered === live || (parseQuantity(rendered) ?? Number.NaN) === parseQuantity(live);
}

/** Whether the live object has the rendered values, apart from our `part-of` label. */
export function isLiveAsRendered({ live, wanted }: ObjectState): boolean {
  const body = setField(wanted.expected, ["metadata", "labels", CONTROL_KEYS.partOf], null);
  return live !== undefined && isStoredAs(body, live);
}

/**
 * Whether the last applied state equals the desired one, apart from restart marks that are still to
 * be recorded.
 */
export function isDesiredApplied({ lastApplied, restart, wanted }: ObjectState): boolean {
  if (lastApplied.kind !== "known") return false;
  return (restart.lastAppliedWithMarks ?? lastApplied.desired).hash === wanted.hash;
}

/**
 * Whether an object in mode `observe`, or a skipped one, already matches Git. Its dependents then
 * wait only for its rollout.
 */
export function isSyncedExternally(item: ObjectState | undefined, memos: Memos): boolean {
  return item !== undefined && isObservedOrSkipped(item) && hasGitValues(item, memos);
}

/** Whether the live object has what Git sets, and has lost what Git has dropped since the last apply. */
export function hasGitValues(item: ObjectState, memos: Memos): boolean {
  const { isSharedWithTool, lastApplied, live, wanted } = item;
  if (live === undefined || !memos.call(matchesManifest, live, wanted.expected, isSharedWithTool)) {
    return false;
  }
  return (
    lastApplied.kind !== "known" ||
    !memos.call(hasDroppedValue, live, lastApplied.desired.expected, wanted.expected)
  );
}

function hasDroppedValue(live: Json | undefined, applied: Json, wanted: Json | undefined): boolean {
  if (isJsonObject(applied)) {
    return Object.entries(applied).some(
      ([key, value]) =>
        !isControlKey(key) && hasDroppedValue(valueAt(live, key), value, valueAt(wanted, key)),
    );
  }
  if (isJsonList(applied) && isJsonList(wanted) && isJsonList(live)) {
    return wanted.some((item, index) => hasDroppedValue(live[index], applied[index] ?? {}, item));
  }
  return wanted === undefined && live !== undefined && contains(live, applied, isJsonEqual);
}

export function isObservedOrSkipped({ mode, skipStatus }: ObjectState): boolean {
  return mode.mode === "observe" || skipStatus.skip !== undefined;
}
