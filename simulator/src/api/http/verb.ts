import {
  badRequest,
  groupResource,
  methodNotAllowed,
  noSuchResource,
  notFound,
  StatusError,
} from "../../base/status-error.ts";
import type { ClusterContext, Resource } from "../../kinds/model/resource.ts";
import { parseBooleanParameter } from "../../requests/call/options.ts";
import type { ObjectsTarget } from "./target.ts";

/** The Kubernetes API verb of a request. `handleWatch` serves `watch`, and `handleCall` all others. */
export type Verb =
  "get" | "list" | "watch" | "create" | "update" | "patch" | "delete" | "deletecollection";

const OBJECT_VERBS: ReadonlyMap<string, Verb> = new Map([
  ["GET", "get"],
  ["PUT", "update"],
  ["PATCH", "patch"],
  ["DELETE", "delete"],
]);

const COLLECTION_VERBS: ReadonlyMap<string, Verb> = new Map([
  ["GET", "list"],
  ["POST", "create"],
  ["DELETE", "deletecollection"],
]);

const CUSTOM_OBJECT_VERBS = new Map<string, Verb>([...OBJECT_VERBS, ["POST", "create"]]);
const CUSTOM_COLLECTION_VERBS = new Map([...OBJECT_VERBS, ...COLLECTION_VERBS]);
/** On a collection of custom resources, these verbs fail with "name must be provided". */
const VERBS_NEEDING_NAME: readonly Verb[] = ["update", "patch"];

/**
 * The API verb for an HTTP method and path, or `undefined` if the response is a plain-text 404.
 * @throws {StatusError} 404 or 405 if the kind does not support the method.
 */
export function chooseVerb(
  method: string,
  target: ObjectsTarget,
  query: URLSearchParams,
): Verb | undefined {
  const verb = target.resource.isCustom ? customVerb(method, target) : builtInVerb(method, target);
  if (verb === undefined) return undefined;
  return isWatchRequest(target, verb, query) ? "watch" : verb;
}

function builtInVerb(method: string, target: ObjectsTarget): Verb {
  const { resource, name, subresource } = target;
  if (subresource !== "") return subresourceVerb(method, target);
  const verb = (name === "" ? COLLECTION_VERBS : OBJECT_VERBS).get(method);
  if (verb === undefined || isWrongScope(verb, target)) throw methodNotAllowed();
  if (name !== "" && !isStored(resource)) throw noSuchResource();
  if (!resource.verbs.includes(verb)) throw methodNotAllowed();
  return verb;
}

/**
 * Whether the path does not allow the verb. Without a namespace, a namespaced kind can only be
 * listed. The `/watch/` paths allow only GET.
 */
function isWrongScope(verb: Verb, { resource, namespace, isWatch }: ObjectsTarget): boolean {
  const lacksNamespace = resource.isNamespaced && namespace === "" && verb !== "list";
  return lacksNamespace || (isWatch && verb !== "list" && verb !== "get");
}

/**
 * Whether the kind has stored objects. Kinds such as TokenReview do not, so they have no object
 * paths.
 */
function isStored(resource: Resource): boolean {
  return resource.verbs.includes("get");
}

function subresourceVerb(method: string, { resource, subresource }: ObjectsTarget): Verb {
  const definition = resource.subresources.find((each) => each.name === subresource);
  if (definition === undefined) throw noSuchResource();
  const verb = method === "POST" ? "create" : OBJECT_VERBS.get(method);
  if (verb === undefined || !definition.verbs.includes(verb)) throw methodNotAllowed();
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
  const verb = (name === "" ? CUSTOM_COLLECTION_VERBS : CUSTOM_OBJECT_VERBS).get(effectiveMethod);
  if (resource.isNamespaced && namespace === "" && verb !== "list") return undefined;
  if (verb === undefined) throw methodNotSupported("", resource);
  if (name === "" && VERBS_NEEDING_NAME.includes(verb)) throw badRequest("name must be provided");
  return verb;
}

function customSubresourceVerb(method: string, target: ObjectsTarget): Verb {
  const { resource, name, subresource } = target;
  const definition = resource.subresources.find((each) => each.name === subresource);
  if (definition === undefined) throw notFound(resource, name);
  const verb = method === "POST" ? "create" : OBJECT_VERBS.get(method);
  if (verb === undefined || !definition.verbs.includes(verb)) {
    throw methodNotSupported(verb ?? "", resource);
  }
  return verb;
}

function methodNotSupported(verb: string, resource: Resource): StatusError {
  return new StatusError(405, {
    reason: "MethodNotAllowed",
    message: `${verb} is not supported on resources of kind "${groupResource(resource)}"`,
    details: { group: resource.group, kind: resource.plural },
  });
}

/**
 * Whether the request starts a watch. `?watch=true` works only on a collection; a single object can be
 * watched only through the legacy `/watch/` path.
 */
function isWatchRequest(target: ObjectsTarget, verb: Verb, query: URLSearchParams): boolean {
  if (target.isWatch) return true;
  return verb === "list" && target.subresource === "" && parseBooleanParameter(query.get("watch"));
}

const CONNECT_SUBRESOURCES = ["attach", "exec", "portforward", "proxy"];

/** Whether the request is for a streaming subresource of a pod, such as `exec`. */
export function isConnectRequest({ resource, subresource }: ObjectsTarget): boolean {
  return (
    resource.group === "" &&
    resource.plural === "pods" &&
    CONNECT_SUBRESOURCES.includes(subresource)
  );
}

/**
 * The error for `exec` and similar requests, which always fail because no container really runs.
 */
export function connectRequestError(target: ObjectsTarget, { store }: ClusterContext): StatusError {
  const { resource, namespace, name, subresource } = target;
  const pod = store.get({ group: "", plural: "pods", namespace, name });
  if (pod === undefined) return notFound(resource, name);
  return new StatusError(405, {
    reason: "MethodNotAllowed",
    message: `the embedded cluster runs no containers: ${subresource} is not possible`,
    details: { name, kind: "pods" },
  });
}
