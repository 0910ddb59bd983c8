import { pathText, quoted } from "../../model/base/text.ts";
import {
  isJsonEqual,
  isJsonList,
  isJsonObject,
  type Json,
  type JsonObject,
  listAt,
  type PathSegment,
  textAt,
  valueAt,
} from "../../model/object/json.ts";
import { idOf } from "../../model/object/live-object.ts";
import { objectKey } from "../../model/object/object-id.ts";
import { setField } from "../inputs/generated/generated-fields.ts";
import { formatLocation, type Manifest, type Warning } from "../manifest.ts";

/** A list whose items the server identifies by these keys. Without keys, it is a set of strings. */
interface KeyedList {
  readonly path: readonly string[];
  readonly keys: readonly string[];
  /** Two items with the same keys mean the same as one that has the fields of both. */
  readonly isAdditive?: true;
}

const LISTS_OF_CONTAINERS: readonly KeyedList[] = [
  { path: ["containers"], keys: ["name"] },
  { path: ["initContainers"], keys: ["name"] },
  { path: ["ephemeralContainers"], keys: ["name"] },
];
const LISTS_IN_POD_SPEC: readonly KeyedList[] = [
  ...LISTS_OF_CONTAINERS,
  { path: ["volumes"], keys: ["name"] },
  { path: ["imagePullSecrets"], keys: ["name"] },
  { path: ["hostAliases"], keys: ["ip"], isAdditive: true },
  { path: ["resourceClaims"], keys: ["name"] },
  { path: ["schedulingGates"], keys: ["name"] },
  { path: ["topologySpreadConstraints"], keys: ["topologyKey", "whenUnsatisfiable"] },
];
const LISTS_IN_CONTAINER: readonly KeyedList[] = [
  { path: ["env"], keys: ["name"] },
  { path: ["ports"], keys: ["containerPort", "protocol"], isAdditive: true },
  { path: ["volumeMounts"], keys: ["mountPath"] },
  { path: ["volumeDevices"], keys: ["devicePath"] },
  { path: ["resources", "claims"], keys: ["name"] },
];
const FINALIZERS: KeyedList = { path: ["metadata", "finalizers"], keys: [] };
const LISTS_BY_KIND: ReadonlyMap<string, readonly KeyedList[]> = new Map([
  ["/Service", [{ path: ["spec", "ports"], keys: ["port", "protocol"] }]],
  ["/ServiceAccount", [{ path: ["secrets"], keys: ["name"] }]],
]);

/** The defaults of list keys that an item may omit. */
const KEY_DEFAULTS: ReadonlyMap<string, Json> = new Map([["protocol", "TCP"]]);

/** The path of the pod spec, by `group/Kind`. The core group is empty. */
const POD_SPEC_PATHS: ReadonlyMap<string, readonly string[]> = new Map([
  ["/Pod", ["spec"]],
  ["/PodTemplate", ["template", "spec"]],
  ["/ReplicationController", ["spec", "template", "spec"]],
  ["apps/DaemonSet", ["spec", "template", "spec"]],
  ["apps/Deployment", ["spec", "template", "spec"]],
  ["apps/ReplicaSet", ["spec", "template", "spec"]],
  ["apps/StatefulSet", ["spec", "template", "spec"]],
  ["batch/CronJob", ["spec", "jobTemplate", "spec", "template", "spec"]],
  ["batch/Job", ["spec", "template", "spec"]],
]);

/** A keyed list of one object. */
interface FoundList extends Omit<KeyedList, "path"> {
  readonly steps: readonly PathSegment[];
  readonly items: readonly Json[];
}

/** The keyed lists of an object, and of its pod spec. */
function findKeyedLists({ id, body }: Pick<Manifest, "id" | "body">): readonly FoundList[] {
  function listsAt(base: readonly PathSegment[], lists: readonly KeyedList[]): FoundList[] {
    return lists.map(({ path, ...list }) => {
      const steps = [...base, ...path];
      return { ...list, steps, items: listAt(body, ...steps) };
    });
  }
  const groupAndKind = `${id.group}/${id.kind}`;
  const ownLists = listsAt([], [FINALIZERS, ...(LISTS_BY_KIND.get(groupAndKind) ?? [])]);
  const podSpecPath = POD_SPEC_PATHS.get(groupAndKind);
  if (podSpecPath === undefined) return ownLists;
  return [
    ...ownLists,
    ...listsAt(podSpecPath, LISTS_IN_POD_SPEC),
    ...listsAt(podSpecPath, LISTS_OF_CONTAINERS).flatMap(({ steps, items }) =>
      items.flatMap((_, index) => listsAt([...steps, index], LISTS_IN_CONTAINER)),
    ),
  ];
}

/**
 * Finds list items that the server would reject as duplicates:
 * `spec.template.spec.containers[0].env: two items named "A"`.
 *
 * @see https://kubernetes.io/docs/reference/using-api/server-side-apply/#merge-strategy (listType:
 * map)
 */
export function findDuplicateItems(manifest: Manifest): readonly string[] {
  return findKeyedLists(manifest).flatMap(describeRepeats);
}

function describeRepeats({ steps, keys, items }: FoundList): readonly string[] {
  return findRepeats(items.flatMap((item) => describeItemKeys(item, keys))).map(
    (text) => `${pathText(steps)}: two items ${text}`,
  );
}

/** Drops the repeated items that client-side apply accepts, and that make no difference to a pod. */
export function withoutRepeatedItems(manifest: Manifest): {
  readonly manifest: Manifest;
  readonly warnings: readonly Warning[];
} {
  const { id, location, rendering } = manifest;
  const warnings: Warning[] = [];
  let { body } = manifest;
  for (const list of findKeyedLists(manifest)) {
    const { steps } = list;
    const repeats = describeRepeats(list);
    const listPath = `${pathText(steps)}[`;
    // Generated fields are found by their index. Two equal containers are an error for every tool.
    const mustStay =
      repeats.length === 0 ||
      rendering?.generated.some(({ path }) => pathText(path).startsWith(listPath)) ||
      LISTS_OF_CONTAINERS.some(({ path }) => path[0] === steps.at(-1));
    if (mustStay) continue;
    body = setField(body, steps, distinctItemsOf(list));
    const outcome = list.isAdditive ? "they are merged" : "the last one is used";
    warnings.push(
      ...repeats.map((text) => ({
        where: formatLocation(location),
        what: `${objectKey(id)}: ${text}; ${outcome}`,
        topic: text,
      })),
    );
  }
  return { manifest: warnings.length === 0 ? manifest : { ...manifest, body }, warnings };
}

/** The lists of a live object that have repeated items, each as it would be in a manifest. */
export function findRepeatingLists(
  live: JsonObject,
): readonly { readonly steps: readonly PathSegment[]; readonly distinct: readonly Json[] }[] {
  return findKeyedLists({ id: idOf(live), body: live })
    .filter((list) => list.items.length > 1 && describeRepeats(list).length > 0)
    .map((list) => ({ steps: list.steps, distinct: distinctItemsOf(list) }));
}

function distinctItemsOf({ isAdditive, items, keys, steps }: FoundList): readonly Json[] {
  const distinct = steps.at(-1) === "env" ? withoutOverriddenVariables(items) : items;
  const kept = distinct.filter(
    (item, index) => distinct.findIndex((each) => isJsonEqual(each, item)) === index,
  );
  return isAdditive ? withMergedItems(kept, keys) : kept;
}

/** Merges each item into an earlier one with the same keys, unless they set a field differently. */
function withMergedItems(items: readonly Json[], keys: readonly string[]): readonly Json[] {
  const merged: Json[] = [];
  for (const item of items) {
    const [identity] = describeItemKeys(item, keys);
    const index = merged.findIndex((each) => describeItemKeys(each, keys)[0] === identity);
    const union = identity === undefined ? undefined : unionOf(merged[index], item);
    if (union === undefined) merged.push(item);
    else merged[index] = union;
  }
  return merged;
}

function unionOf(first: Json | undefined, second: Json): Json | undefined {
  if (!isJsonObject(first) || !isJsonObject(second)) return undefined;
  const union = new Map(Object.entries(first));
  for (const [name, value] of Object.entries(second)) {
    const earlier = union.get(name) ?? null;
    if (earlier === null) union.set(name, value);
    else if (isJsonList(earlier) && isJsonList(value)) {
      union.set(name, [...new Set([...earlier, ...value])]);
    } else if (value !== null && !isJsonEqual(earlier, value)) return undefined;
  }
  return Object.fromEntries(union);
}

/** Drops each variable that a later one sets again, unless `$(NAME)` reads it before that. */
function withoutOverriddenVariables(items: readonly Json[]): readonly Json[] {
  return items.filter((item, index) => {
    const name = textAt(item, "name");
    const next = items.findIndex((each, at) => at > index && textAt(each, "name") === name);
    const isRead = items
      .slice(index + 1, next + 1)
      .some((each) => textAt(each, "value")?.includes(`$(${name})`));
    return next === -1 || isRead;
  });
}

/**
 * Describes a list item by its merge keys. An item without them is skipped, and left for the server
 * to validate.
 */
function describeItemKeys(item: Json, keys: readonly string[]): readonly string[] {
  if (keys.length === 0) return typeof item === "string" ? [quoted(item)] : [];
  if (!isJsonObject(item)) return [];
  const values = keys.map((key) => valueAt(item, key) ?? KEY_DEFAULTS.get(key));
  if (!values.every(isStringOrNumber)) return [];
  const parts = values.map(formatValue);
  if (keys.length === 1 && keys[0] === "name") return [`named ${parts.join("")}`];
  return [`with ${keys.map((key, index) => `${key} ${parts[index] ?? ""}`).join(", ")}`];
}

function isStringOrNumber(value: Json | undefined): value is string | number {
  return typeof value === "string" || typeof value === "number";
}

function formatValue(value: string | number): string {
  return typeof value === "string" ? quoted(value) : String(value);
}

function findRepeats(texts: readonly string[]): readonly string[] {
  const seenTexts = new Set<string>();
  const duplicates = new Set<string>();
  for (const text of texts) (seenTexts.has(text) ? duplicates : seenTexts).add(text);
  return [...duplicates];
}
