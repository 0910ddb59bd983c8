import {
  badRequest,
  groupResource,
  methodNotAllowed,
  noSuchResource,
  notFound,
  StatusError,
} from "../../base/status-error.ts";
import type { ClusterContext, Resource } from "../../kinds/model/resource.ts";
import { isTrue } from "../../requests/call/options.ts";
import type { ObjectsTarget } from "./target.ts";

/** All verbs except `watch` are handled by `handleCall`. */
export type Verb =
  | "get"
  | "list"
  | "watch"
  | "create"
  | "update"
  | "patch"
  | "delete"
  | "deletecollection";

const OF_OBJECT: ReadonlyMap<string, Verb> = new Map([
  ["GET", "get"],
  ["PUT", "update"],
  ["PATCH", "patch"],
  ["DELETE", "delete"],
]);

const OF_COLLECTION: ReadonlyMap<string, Verb> = new Map([
  ["GET", "list"],
  ["POST", "create"],
  ["DELETE", "deletecollection"],
]);

const OF_CUSTOM_OBJECT = new Map<string, Verb>([...OF_OBJECT, ["POST", "create"]]);
const OF_CUSTOM_COLLECTION = new Map([...OF_OBJECT, ...OF_COLLECTION]);
/** On a collection of custom resources, these verbs fail with "name must be provided". */
const VERBS_NEEDING_NAME: readonly Verb[] = ["update", "patch"];

/**
 * The verb for a method and target, or `undefined` for a plain 404.
 * @throws {StatusError} 404 or 405 if the kind does not support the method.
 */
export function chooseVerb(
  method: string,
  target: ObjectsTarget,
  query: URLSearchParams,
): Verb | undefined {
  const verb = target.resource.isCustom ? customVerb(method, target) : builtInVerb(method, target);
  if (verb === undefined) return undefined;
  return isWatching(target, verb, query) ? "watch" : verb;
}

function builtInVerb(method: string, target: ObjectsTarget): Verb {
  const { resource, name, subresource } = target;
  if (subresource !== "") return subresourceVerb(method, target);
  const verb = (name === "" ? OF_COLLECTION : OF_OBJECT).get(method);
  if (verb === undefined || isWrongScope(verb, target)) throw methodNotAllowed();
  if (name !== "" && !isStored(resource)) throw noSuchResource();
  if (!resource.verbs.includes(verb)) throw methodNotAllowed();
  return verb;
}

/**
 * Without a namespace, a namespaced kind can only be listed. The `/watch/` paths allow only GET.
 */
function isWrongScope(verb: Verb, { resource, namespace, isWatch }: ObjectsTarget): boolean {
  const lacksNamespace = resource.isNamespaced && namespace === "" && verb !== "list";
  return lacksNamespace || (isWatch && verb !== "list" && verb !== "get");
}

/** Review kinds are never stored, so they have no object paths. */
function isStored(resource: Resource): boolean {
  return resource.verbs.includes("get");
}

function subresourceVerb(method: string, { resource, subresource }: ObjectsTarget): Verb {
  const known = resource.subresources.find((each) => each.name === subresource);
  if (known === undefined) throw noSuchResource();
  const verb = method === "POST" ? "create" : OF_OBJECT.get(method);
  if (verb === undefined || !known.verbs.includes(verb)) throw methodNotAllowed();
  return verb;
}

/**
 * The verb for a custom resource. The real server handles these in separate code, with different
 * errors.
 */
function customVerb(method: string, target: ObjectsTarget): Verb | undefined {
  const { resource, namespace, name, subresource } = target;
  const effectiveMethod = method === "HEAD" ? "GET" : method;
  if (subresource !== "") return customSubresourceVerb(effectiveMethod, target);
  const verb = (name === "" ? OF_CUSTOM_COLLECTION : OF_CUSTOM_OBJECT).get(effectiveMethod);
  if (resource.isNamespaced && namespace === "" && verb !== "list") return undefined;
  if (verb === undefined) throw unsupported("", resource);
  if (name === "" && VERBS_NEEDING_NAME.includes(verb)) throw badRequest("name must be provided");
  return verb;
}

function customSubresourceVerb(method: string, target: ObjectsTarget): Verb {
  const { resource, name, subresource } = target;
  const known = resource.subresources.find((each) => each.name === subresource);
  if (known === undefined) throw notFound(resource, name);
  const verb = method === "POST" ? "create" : OF_OBJECT.get(method);
  if (verb === undefined || !known.verbs.includes(verb)) throw unsupported(verb ?? "", resource);
  return verb;
}

function unsupported(verb: string, resource: Resource): StatusError {
  return new StatusError(405, {
    reason: "MethodNotAllowed",
    message: `${verb} is not supported on resources of kind "${groupResource(resource)}"`,
    details: { group: resource.group, kind: resource.plural },
  });
}

/** A single object can be watched only through `/watch/`. */
function isWatching(target: ObjectsTarget, verb: Verb, query: URLSearchParams): boolean {
  if (target.isWatch) return true;
  return verb === "list" && target.subresource === "" && isTrue(query.get("watch"));
}

const CONNECTIONS = ["attach", "exec", "portforward", "proxy"];

/** Whether the request is for a streaming subresource of a pod, such as `exec`. */
export function isConnection({ resource, subresource }: ObjectsTarget): boolean {
  return resource.group === "" && resource.plural === "pods" && CONNECTIONS.includes(subresource);
}

/**
 * The error for `exec` and similar requests, which always fail because no container really runs.
 */
export function connectionError(target: ObjectsTarget, { store }: ClusterContext): StatusError {
  const { resource, namespace, name, subresource } = target;
  const pod = store.get({ group: "", plural: "pods", namespace, name });
  if (pod === undefined) return notFound(resource, name);
  return new StatusError(405, {
    reason: "MethodNotAllowed",
    message: `the embedded cluster runs no containers: ${subresource} is not possible`,
    details: { name, kind: "pods" },
  });
}
