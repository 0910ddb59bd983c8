import { withChange } from "../../drift/adopt/text/text-change.ts";
import type { FieldPath } from "../../drift/ownership/fields/path.ts";
import { valueIn } from "../../drift/ownership/fields/resolution.ts";
import {
  isEmptyValue,
  isJsonList,
  isJsonObject,
  type Json,
  type JsonObject,
  listAt,
  objectAt,
} from "../../model/object/json.ts";
import { idOf, resourceVersionOf, uidOf } from "../../model/object/live-object.ts";
import { kindKey } from "../../model/object/object-id.ts";
import type { DesiredObject } from "./desired-object.ts";
import type { ObjectState } from "./object-state.ts";

/**
 * The body of a dry-run apply. It normally omits the unmanaged paths (fields that are left to
 * others), but includes them for an absent object. If we still own some, they get their live
 * values, because omitting them would remove them.
 */
export function dryRunBody(
  item: Pick<ObjectState, "live" | "ownsUnmanagedPaths">,
  desired: Pick<DesiredObject, "body" | "created" | "expected">,
): JsonObject {
  if (item.live === undefined) return desired.created;
  return item.ownsUnmanagedPaths ? desired.expected : desired.body;
}

/**
 * Adds the observed uid and resourceVersion. A stale write then gets a 409 instead of overwriting a
 * newer change or recreating a deleted object.
 */
export function withPreconditions(desired: JsonObject, live: JsonObject): JsonObject {
  const metadata = objectAt(desired, "metadata") ?? {};
  return {
    ...desired,
    metadata: { ...metadata, uid: uidOf(live), resourceVersion: resourceVersionOf(live) },
  };
}

/**
 * Adds a resourceVersion that no object has. The API server ignores it if the apply creates the
 * object, and answers 409 if the object exists.
 */
export function withAbsencePrecondition(desired: JsonObject): JsonObject {
  return { ...desired, metadata: { ...objectAt(desired, "metadata"), resourceVersion: "1" } };
}

/**
 * The body with a generated name. A dry-run create of it shows the defaults of a new object while
 * the real one exists. The API server rejects this for kinds whose name follows from the spec, such
 * as CRDs.
 *
 * @see https://kubernetes.io/docs/reference/using-api/api-concepts/#generated-values
 */
export function dryRunCreateBody(desired: JsonObject): JsonObject {
  const { name: _, ...metadata } = objectAt(desired, "metadata") ?? {};
  return { ...desired, metadata: { ...metadata, generateName: "lockstep-probe-" } };
}

/**
 * The body without the cluster IPs and node ports that the live Service holds. A dry-run create
 * cannot claim them until that Service is gone, so the API server assigns others.
 */
export function withoutAllocatedAddresses(desired: JsonObject, live: JsonObject): JsonObject {
  const spec = objectAt(desired, "spec");
  if (spec === undefined || kindKey(idOf(live)) !== "Service") return desired;
  const allocatedAddresses = new Set(
    ADDRESS_FIELDS.flatMap((name) => addressesIn(objectAt(live, "spec")?.[name])),
  );
  const allocatedNodePorts = new Set(portsOf(live).flatMap(({ nodePort = null }) => nodePort));
  function shouldKeep(name: string, value: Json): boolean {
    return (
      !ADDRESS_FIELDS.includes(name) ||
      addressesIn(value).every((text) => !allocatedAddresses.has(text))
    );
  }
  const remaining = Object.entries(spec).filter(([name, value]) => shouldKeep(name, value));
  const ports = portsOf(desired).map(({ nodePort = null, ...port }) =>
    nodePort === null || allocatedNodePorts.has(nodePort) ? port : { ...port, nodePort },
  );
  return {
    ...desired,
    spec: { ...Object.fromEntries(remaining), ...(ports.length > 0 && { ports }) },
  };
}

const ADDRESS_FIELDS: readonly string[] = ["clusterIP", "clusterIPs", "healthCheckNodePort"];

/** The addresses in a field, as strings. `None` is left out, because it allocates no address. */
function addressesIn(value: Json | undefined): readonly string[] {
  const values = Array.isArray(value) ? value : [value];
  return values.filter((each) => each !== undefined && each !== "None").map(String);
}

function portsOf(service: JsonObject): readonly JsonObject[] {
  return listAt(service, "spec", "ports").filter(isJsonObject);
}

/**
 * The body without these paths. A map or list that becomes empty is removed too, because an apply
 * would set it.
 */
export function withoutPaths(body: JsonObject, paths: readonly FieldPath[]): JsonObject {
  return paths.reduce<JsonObject>((remaining, path) => {
    const remainder = removePath(remaining, path);
    return isJsonObject(remainder) ? remainder : {};
  }, body);
}

/** Removes one path from a value. Returns `undefined` if the value becomes empty. */
function removePath(value: Json, [element, ...remainingPath]: FieldPath): Json | undefined {
  if (element === undefined) return undefined;
  const child = valueIn(value, [element]);
  if (child === undefined) return value;
  const remainder = removePath(child, remainingPath);
  const name = element.kind === "field" ? element.name : "";
  const steps = [isJsonList(value) ? value.indexOf(child) : name];
  const changed = withChange(
    value,
    remainder === undefined ? { kind: "remove", steps } : { kind: "set", steps, value: remainder },
  );
  return isEmptyValue(changed) ? undefined : changed;
}
