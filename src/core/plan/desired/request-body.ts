import type { FieldPath } from "../../drift/ownership/fields/path.ts";
import { resolvePath } from "../../drift/ownership/fields/resolution.ts";
import {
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
 * The body with which the server is asked what an apply would do now: all of the intent for an object that is not there; while
 * released paths are still ours, with what is live there, for leaving them out would take them away.
 */
export function dryRunBody(
  item: Pick<ObjectState, "live" | "hasOwnedReleases">,
  desired: Pick<DesiredObject, "body" | "created" | "expected">,
): JsonObject {
  if (item.live === undefined) return desired.created;
  return item.hasOwnedReleases ? desired.expected : desired.body;
}

/**
 * An intent with uid and resourceVersion of the live object that was read: a stale writer gets 409 instead of overwriting
 * what somebody wrote meanwhile, or recreating what somebody deleted.
 */
export function withPreconditions(desired: JsonObject, live: JsonObject): JsonObject {
  const metadata = objectAt(desired, "metadata") ?? {};
  return {
    ...desired,
    metadata: { ...metadata, uid: uidOf(live), resourceVersion: resourceVersionOf(live) },
  };
}

/**
 * An intent under a name that the server makes up: created as a dry run it shows what a clean object of that intent holds,
 * while the object itself exists. Kinds whose names follow from their spec (CRDs) cannot be probed: the server refuses.
 *
 * @see https://kubernetes.io/docs/reference/using-api/api-concepts/#generated-values
 */
export function probeBody(desired: JsonObject): JsonObject {
  const { name: _, ...metadata } = objectAt(desired, "metadata") ?? {};
  return { ...desired, metadata: { ...metadata, generateName: "lockstep-probe-" } };
}

/**
 * An intent without the addresses and ports that the live Service of that name holds: they are free once it is gone, but nobody
 * else can ask for them before. The server gives a trial object others.
 */
export function withoutAllocatedAddresses(desired: JsonObject, live: JsonObject): JsonObject {
  const spec = objectAt(desired, "spec");
  if (spec === undefined || kindKey(idOf(live)) !== "Service") return desired;
  const held = new Set(ADDRESSES.flatMap((name) => textsIn(objectAt(live, "spec")?.[name])));
  const taken = new Set(portsOf(live).flatMap(({ nodePort = null }) => nodePort));
  function isFree(name: string, value: Json): boolean {
    return !ADDRESSES.includes(name) || textsIn(value).every((text) => !held.has(text));
  }
  const rest = Object.entries(spec).filter(([name, value]) => isFree(name, value));
  const ports = portsOf(desired).map(({ nodePort = null, ...port }) =>
    nodePort === null || taken.has(nodePort) ? port : { ...port, nodePort },
  );
  return { ...desired, spec: { ...Object.fromEntries(rest), ...(ports.length > 0 && { ports }) } };
}

const ADDRESSES: readonly string[] = ["clusterIP", "clusterIPs", "healthCheckNodePort"];

/** Values as text; that a Service wants no address is nothing that can be held. */
function textsIn(value: Json | undefined): readonly string[] {
  const values = Array.isArray(value) ? value : [value];
  return values.filter((each) => each !== undefined && each !== "None").map(String);
}

function portsOf(service: JsonObject): readonly JsonObject[] {
  return listAt(service, "spec", "ports").filter(isJsonObject);
}

/** The body without what stands at these places. A map or list that becomes empty goes, too: as an empty one it would be set. */
export function withoutPaths(body: JsonObject, paths: readonly FieldPath[]): JsonObject {
  return paths.reduce<JsonObject>((rest, path) => {
    const left = without(rest, path);
    return isJsonObject(left) ? left : {};
  }, body);
}

/** `undefined`: nothing is left. */
function without(value: Json, [element, ...below]: FieldPath): Json | undefined {
  if (element === undefined) return undefined;
  const found = resolvePath(value, [element]);
  if (found.kind === "missing") return value;
  const left = without(found.value, below);
  if (isJsonList(value)) return unlessEmpty(replaceItem(value, found.value, left));
  return isJsonObject(value) && element.kind === "field"
    ? unlessEmpty(replaceMember(value, element.name, left))
    : value;
}

function replaceItem(list: readonly Json[], item: Json, left: Json | undefined): readonly Json[] {
  const at = list.indexOf(item);
  return list.flatMap((each, index) => {
    if (index !== at) return [each];
    return left === undefined ? [] : [left];
  });
}

function replaceMember(map: JsonObject, name: string, left: Json | undefined): JsonObject {
  const members = Object.entries(map).flatMap(([key, each]): [string, Json][] => {
    if (key !== name) return [[key, each]];
    return left === undefined ? [] : [[key, left]];
  });
  return Object.fromEntries(members);
}

function unlessEmpty<Container extends readonly Json[] | JsonObject>(
  container: Container,
): Container | undefined {
  return Object.keys(container).length === 0 ? undefined : container;
}
