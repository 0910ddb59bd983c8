import { isOwnPath } from "../../drift/ownership/field-owners.ts";
import { fieldPath } from "../../drift/ownership/fields/path.ts";
import {
  isJsonList,
  isJsonObject,
  type Json,
  type JsonObject,
  listAt,
  objectAt,
  valueAt,
} from "../../model/object/json.ts";
import { isBuiltInKind, isCrd } from "../../model/object/kind-family.ts";
import { idOf } from "../../model/object/live-object.ts";
import { kindKey } from "../../model/object/object-id.ts";
import type { DesiredObject } from "./desired-object.ts";

/**
 * Maps of built-in kinds whose keys the user chooses. There the API server stores a null as an empty
 * value, so it counts.
 * @see https://kubernetes.io/docs/reference/kubernetes-api/
 */
const FREE_FORM_MAPS: ReadonlySet<string> = new Set([
  "labels",
  "annotations",
  "matchLabels",
  "nodeSelector",
  "selector",
  "data",
  "binaryData",
  "parameters",
  "options",
  "volumeAttributes",
  "limits",
  "requests",
  "hard",
  "capacity",
  "overhead",
]);

/** The API server replaces an empty text in these, after it has merged the apply by that text. */
const REFILLED_FIELDS: ReadonlySet<string> = new Set(["protocol", "serviceAccountName"]);

/** Removes the unset fields from what is sent. The hashes stay, because they are stored with the outcomes of Jobs. */
export function withApplicableBodies(desired: DesiredObject): DesiredObject {
  const body = withoutUnsetFields(desired.body);
  const [created = body, expected = body] = [desired.created, desired.expected].map((each) =>
    each === desired.body ? body : withoutUnsetFields(each),
  );
  const isUnchanged =
    body === desired.body && created === desired.created && expected === desired.expected;
  return isUnchanged ? desired : { ...desired, body, created, expected };
}

/**
 * A built-in object without its keys that have no value. A client-side apply reads them as absent.
 * A server-side apply would merge a null with the live map instead of removing that, and would tell
 * a port with a null protocol from the live one. Only a schema can say what a null means in a custom
 * resource or in a CRD's defaults, so those stay. Unchanged parts keep their identity.
 */
export function withoutUnsetFields(body: JsonObject): JsonObject {
  return isBuiltInKind(body) && !isCrd(idOf(body)) ? pruneObject(body) : body;
}

function pruneObject(object: JsonObject): JsonObject {
  let pruned = withoutNullLimits(object);
  for (const [name, value] of Object.entries(pruned)) {
    if (value === null || (value === "" && REFILLED_FIELDS.has(name))) {
      const { [name]: _, ...rest } = pruned;
      pruned = rest;
    } else if (name === "imagePullSecrets" && isJsonList(value) && value.includes(null)) {
      // A create reads a null item as an empty one, which is valid only in this keyed list.
      pruned = { ...pruned, [name]: pruneValue(value.map((item) => item ?? {})) };
    } else if (!FREE_FORM_MAPS.has(name)) {
      const child = pruneValue(value);
      if (child !== value) pruned = { ...pruned, [name]: child };
    }
  }
  return pruned;
}

function pruneValue(value: Json): Json {
  if (!isJsonList(value)) return isJsonObject(value) ? pruneObject(value) : value;
  const items = value.map(pruneValue);
  return items.every((item, index) => item === value[index]) ? value : items;
}

/** A null limit would be stored as zero, which the API server refuses beside a request. */
function withoutNullLimits(resources: JsonObject): JsonObject {
  const limits = objectAt(resources, "limits");
  if (limits === undefined) return resources;
  const kept = Object.entries(limits).filter(
    ([name, limit]) => limit !== null || (valueAt(resources, "requests", name) ?? null) === null,
  );
  return kept.length === Object.keys(limits).length
    ? resources
    : { ...resources, limits: Object.fromEntries(kept) };
}

/** Whether a built-in object still has a null, which is then in a map whose keys the user chooses. */
export function hasUnsetKeys({ created }: DesiredObject): boolean {
  return isBuiltInKind(created) && !isCrd(idOf(created)) && hasNull(created);
}

function hasNull(value: Json): boolean {
  return value === null || (typeof value === "object" && Object.values(value).some(hasNull));
}

/**
 * Leaves out each key without a value that the live object lacks. A create stores it as an empty value, but
 * `kubectl apply` drops it, and adding it later would restart pods or narrow a selector. A pod may need a key of a
 * ConfigMap or Secret, so that is added.
 */
export function withoutAbsentKeys(desired: DesiredObject, live: JsonObject): DesiredObject {
  function drop(object: JsonObject): JsonObject {
    const data = Object.entries(object).filter(([name]) => ["data", "binaryData"].includes(name));
    return { ...dropAbsent(object, live), ...Object.fromEntries(data) };
  }
  return { ...desired, body: drop(desired.body), expected: drop(desired.expected) };
}

function dropAbsent(object: JsonObject, live: Json | undefined): JsonObject {
  const entries = Object.entries(object).flatMap(([name, value]): [string, Json][] => {
    const current = valueAt(live, name);
    return current === undefined && isUnset(value) ? [] : [[name, dropAbsentIn(value, current)]];
  });
  return Object.fromEntries(entries);
}

/** A null, or a map of nothing but nulls. An empty map may have a meaning, as in `emptyDir: {}`. */
function isUnset(value: Json): boolean {
  const members = isJsonObject(value) ? Object.values(value) : [];
  return value === null || (members.length > 0 && members.every((each) => each === null));
}

function dropAbsentIn(value: Json, live: Json | undefined): Json {
  if (!isJsonList(value)) return isJsonObject(value) ? dropAbsent(value, live) : value;
  const items = listAt(live);
  return value.map((item, index) => {
    const name = valueAt(item, "name");
    const current = name ? items.find((each) => valueAt(each, "name") === name) : items[index];
    return dropAbsentIn(item, current);
  });
}

/** The cluster chooses these if a claim leaves them out, and they can never be unset. */
const CLAIM_BINDING_FIELDS: readonly string[] = ["storageClassName", "volumeName"];

/**
 * Keeps the class and volume of a claim whose manifest has stopped setting them, also to null. An
 * apply without them would remove those that we own, and the API server would refuse it.
 */
export function withClaimBinding(
  desired: DesiredObject,
  live: JsonObject | undefined,
  manager: string,
): DesiredObject {
  if (live === undefined || kindKey(idOf(live)) !== "PersistentVolumeClaim") return desired;
  const kept = Object.entries(objectAt(live, "spec") ?? {}).filter(
    ([name]) =>
      CLAIM_BINDING_FIELDS.includes(name) &&
      valueAt(desired.body, "spec", name) === undefined &&
      isOwnPath(live, fieldPath(["spec", name]), manager),
  );
  if (kept.length === 0) return desired;
  function withKept(body: JsonObject): JsonObject {
    return { ...body, spec: { ...objectAt(body, "spec"), ...Object.fromEntries(kept) } };
  }
  return { ...desired, body: withKept(desired.body), expected: withKept(desired.expected) };
}
