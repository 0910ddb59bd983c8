import { methodNotAllowed, noSuchResource, notFound } from "../base/status-error.ts";
import type { Resource, Subresource, World } from "../kinds/model/resource.ts";
import { sharingTime } from "../kinds/model/time-limit.ts";
import { requireLive } from "./call/identity.ts";
import { carryWarnings, type ObjectAnswer, type ObjectCall } from "./call/object-call.ts";
import { deleteCollection, deleteObject } from "./delete/deletion.ts";
import { answerPatch } from "./patch/patch.ts";
import { listObjects, readObject } from "./read/reads.ts";
import { bindPod, evictPod } from "./subresources/pod-subresources.ts";
import { answerScale } from "./subresources/scale.ts";
import { requestToken } from "./subresources/token-request.ts";
import { createObject } from "./write/creation.ts";
import { finalizeNamespace, updateObject } from "./write/update.ts";

/**
 * Handles one object request as kube-apiserver 1.34 does. It is synchronous, so a write is in the
 * store when it returns.
 *
 * @throws {StatusError}
 */
export function answerCall(call: ObjectCall, world: World): ObjectAnswer {
  const deprecated = deprecationOf(call.resource);
  return carryWarnings(deprecated === undefined ? [] : [deprecated], () =>
    // Only writes share one time limit. A list needs a separate one for each object.
    WRITES.has(call.verb) ? sharingTime(() => answerOf(call, world)) : answerOf(call, world),
  );
}

const WRITES: ReadonlySet<string> = new Set(["create", "update", "patch"]);

type Answer = (call: ObjectCall, world: World) => ObjectAnswer;

const ANSWERS: Readonly<Record<ObjectCall["verb"], Answer>> = {
  get: readObject,
  list: (call, world) => listObjects(call, world).answer,
  create: createObject,
  update: updateObject,
  patch: answerPatch,
  delete: deleteObject,
  deletecollection: deleteCollection,
};

function answerOf(call: ObjectCall, world: World): ObjectAnswer {
  if (call.subresource !== "") return answerSubresource(call, world);
  if (!isAllowed(call)) throw methodNotAllowed();
  return ANSWERS[call.verb](call, world);
}

/**
 * Whether the path supports the verb. An object's path allows no create, and a path across
 * namespaces allows only list.
 */
function isAllowed({ verb, resource, namespace, name }: ObjectCall): boolean {
  if (!resource.verbs.includes(verb)) return false;
  const isOne = !["list", "create", "deletecollection"].includes(verb);
  if (isOne !== (name !== "")) return false;
  return verb === "list" || !resource.isNamespaced || namespace !== "";
}

const SUBRESOURCE_ANSWERS: Readonly<Record<Subresource["name"], Answer>> = {
  status: answerPart,
  approval: answerPart,
  scale: answerScale,
  binding: bindPod,
  eviction: evictPod,
  finalize: finalizeNamespace,
  token: requestToken,
  log: readLog,
};

/** @throws {StatusError} */
function answerSubresource(call: ObjectCall, world: World): ObjectAnswer {
  const { resource } = call;
  const subresource = resource.subresources.find(({ name }) => name === call.subresource);
  if (subresource === undefined) {
    throw resource.isCustom ? notFound(resource, call.name) : noSuchResource();
  }
  if (!subresource.verbs.includes(call.verb)) throw methodNotAllowed();
  return SUBRESOURCE_ANSWERS[subresource.name](call, world);
}

/** Handles a subresource whose body is the object itself. */
function answerPart(call: ObjectCall, world: World): ObjectAnswer {
  switch (call.verb) {
    case "get":
      return readObject(call, world);
    case "update":
      return updateObject(call, world);
    case "patch":
      return answerPatch(call, world);
    case "list":
    case "create":
    case "delete":
    case "deletecollection":
      throw methodNotAllowed();
  }
}

/** No containers run here, so there are no logs. */
function readLog(call: ObjectCall, world: World): ObjectAnswer {
  requireLive(call, world);
  const text =
    "This cluster is embedded in Lockstep: its pods are played, not run, so they log nothing.\n";
  return { code: 200, body: {}, text, warnings: [] };
}

/** The warnings of deprecated built-in kinds, by group, version and kind. */
const DEPRECATED: ReadonlyMap<string, string> = new Map([
  ["/v1/Endpoints", "v1 Endpoints is deprecated in v1.33+; use discovery.k8s.io/v1 EndpointSlice"],
]);

/** The warning for each request about a deprecated kind, or `undefined`. */
export function deprecationOf(resource: Resource): string | undefined {
  const { group, version, kind, deprecation } = resource;
  return deprecation ?? DEPRECATED.get(`${group}/${version}/${kind}`);
}
