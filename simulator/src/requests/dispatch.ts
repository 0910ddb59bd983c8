import { methodNotAllowed, noSuchResource, notFound } from "../base/status-error.ts";
import type { ClusterContext, Resource, Subresource } from "../kinds/model/resource.ts";
import { withSharedTimeLimit } from "../kinds/model/time-limit.ts";
import { type CallResult, type ObjectCall, withWarnings } from "./call/object-call.ts";
import { deleteCollection, deleteObject } from "./delete/deletion.ts";
import { handlePatch } from "./patch/patch.ts";
import { listObjects, readObject } from "./read/reads.ts";
import { readLog } from "./subresources/pod-log.ts";
import { bindPod, evictPod } from "./subresources/pod-subresources.ts";
import { handleScale } from "./subresources/scale.ts";
import { requestToken } from "./subresources/token-request.ts";
import { createObject } from "./write/creation.ts";
import { finalizeNamespace, updateObject } from "./write/update.ts";

/**
 * Handles any request about objects except a watch, as kube-apiserver 1.34 does. It is synchronous, so a
 * write is in the store when it returns.
 * @throws {StatusError}
 */
export function handleCall(call: ObjectCall, context: ClusterContext): CallResult {
  const deprecationWarning = deprecationWarningOf(call.resource);
  return withWarnings(deprecationWarning === undefined ? [] : [deprecationWarning], () =>
    // The slow steps of a write, such as defaulting and schema validation, share one time limit.
    // In other requests each step has its own limit, so that a long list, which applies defaults to
    // every object, does not time out.
    WRITE_VERBS.has(call.verb)
      ? withSharedTimeLimit(() => dispatch(call, context))
      : dispatch(call, context),
  );
}

const WRITE_VERBS: ReadonlySet<string> = new Set(["create", "update", "patch"]);

type Handler = (call: ObjectCall, context: ClusterContext) => CallResult;

const HANDLERS: Readonly<Record<ObjectCall["verb"], Handler>> = {
  get: readObject,
  list: (call, context) => listObjects(call, context).result,
  create: createObject,
  update: updateObject,
  patch: handlePatch,
  delete: deleteObject,
  deletecollection: deleteCollection,
};

function dispatch(call: ObjectCall, context: ClusterContext): CallResult {
  if (call.subresource !== "") return handleSubresource(call, context);
  if (!isVerbAllowed(call)) throw methodNotAllowed();
  return HANDLERS[call.verb](call, context);
}

/**
 * Whether the kind supports the verb at this path. List, create and deletecollection need a
 * collection's path, and the other verbs an object's. Only list works across all namespaces.
 */
function isVerbAllowed({ verb, resource, namespace, name }: ObjectCall): boolean {
  if (!resource.verbs.includes(verb)) return false;
  const needsName = !["list", "create", "deletecollection"].includes(verb);
  if (needsName !== (name !== "")) return false;
  return verb === "list" || !resource.isNamespaced || namespace !== "";
}

const SUBRESOURCE_HANDLERS: Readonly<Record<Subresource["name"], Handler>> = {
  status: handleObjectSubresource,
  approval: handleObjectSubresource,
  scale: handleScale,
  binding: bindPod,
  eviction: evictPod,
  finalize: finalizeNamespace,
  token: requestToken,
  log: readLog,
};

/**
 * Handles a request to a subresource.
 * @throws {StatusError} 404 if the kind lacks the subresource, 405 if the subresource lacks the verb.
 */
function handleSubresource(call: ObjectCall, context: ClusterContext): CallResult {
  const { resource } = call;
  const subresource = resource.subresources.find(({ name }) => name === call.subresource);
  if (subresource === undefined) {
    throw resource.isCustom ? notFound(resource, call.name) : noSuchResource();
  }
  if (!subresource.verbs.includes(call.verb)) throw methodNotAllowed();
  return SUBRESOURCE_HANDLERS[subresource.name](call, context);
}

/** Handles `status` and `approval`, whose requests and responses contain the whole object. */
function handleObjectSubresource(call: ObjectCall, context: ClusterContext): CallResult {
  switch (call.verb) {
    case "get":
      return readObject(call, context);
    case "update":
      return updateObject(call, context);
    case "patch":
      return handlePatch(call, context);
    case "list":
    case "create":
    case "delete":
    case "deletecollection":
      throw methodNotAllowed();
  }
}

/**
 * The warnings of deprecated built-in kinds, keyed by `group/version/kind`. The name of the core
 * group is the empty string.
 */
const DEPRECATION_WARNINGS: ReadonlyMap<string, string> = new Map([
  ["/v1/Endpoints", "v1 Endpoints is deprecated in v1.33+; use discovery.k8s.io/v1 EndpointSlice"],
]);

/** The warning for each request about a deprecated kind, or `undefined`. */
export function deprecationWarningOf(resource: Resource): string | undefined {
  const { group, version, kind, deprecation } = resource;
  return deprecation ?? DEPRECATION_WARNINGS.get(`${group}/${version}/${kind}`);
}
