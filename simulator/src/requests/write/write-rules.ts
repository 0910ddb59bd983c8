import {
  canonicalText,
  isJsonObject,
  type JsonObject,
  listAt,
  textAt,
  textsAt,
} from "../../../../src/core/model/object/json.ts";
import { withMetadata } from "../../base/fields.ts";
import { groupKind } from "../../base/status-error.ts";
import type { Resource } from "../../kinds/model/resource.ts";
import { withTimeLimit } from "../../kinds/model/time-limit.ts";
import type { Writer } from "../../ownership/tracked-resource.ts";
import { checkSize } from "../body/parsed-body.ts";
import type { ObjectCall } from "../call/object-call.ts";
import type { WriteRequest } from "../call/options.ts";

/** An object that was stored or, in a dry run, would have been. */
export interface WriteResult {
  readonly object: JsonObject;
  readonly warnings: readonly string[];
}

/** The kinds that a `PUT` creates if the object does not exist. */
const KINDS_CREATED_BY_UPDATE: ReadonlySet<string> = new Set([
  "Endpoints",
  "Event",
  "Event.events.k8s.io",
  "Service",
  "Lease.coordination.k8s.io",
  "LimitRange",
  "RuntimeClass.node.k8s.io",
  "Role.rbac.authorization.k8s.io",
  "RoleBinding.rbac.authorization.k8s.io",
  "ClusterRole.rbac.authorization.k8s.io",
  "ClusterRoleBinding.rbac.authorization.k8s.io",
]);

/** The built-in kinds whose updates require a resourceVersion, as all custom resources do. */
const KINDS_REQUIRING_RESOURCE_VERSION: ReadonlySet<string> = new Set([
  "APIService.apiregistration.k8s.io",
  "CustomResourceDefinition.apiextensions.k8s.io",
  "Lease.coordination.k8s.io",
  "PodDisruptionBudget.policy",
  "RuntimeClass.node.k8s.io",
]);

/** Whether a `PUT` of an object that does not exist creates it. */
export function allowsCreateOnUpdate(resource: Resource): boolean {
  return KINDS_CREATED_BY_UPDATE.has(groupKind(resource));
}

/** Whether an update may omit the resourceVersion. */
export function allowsUnconditionalUpdate(resource: Resource): boolean {
  return !resource.isCustom && !KINDS_REQUIRING_RESOURCE_VERSION.has(groupKind(resource));
}

/** Drops duplicate owner references, with the real server's warning. */
export function dedupeOwners(object: JsonObject): WriteResult {
  const owners = listAt(object, "metadata", "ownerReferences").filter(isJsonObject);
  if (owners.length < 2) return { object, warnings: [] };
  const seenOwnerKeys = new Set<string>();
  const duplicateUids: string[] = [];
  const uniqueOwners = owners.filter((owner) => {
    const key = canonicalText(owner);
    if (!seenOwnerKeys.has(key)) {
      seenOwnerKeys.add(key);
      return true;
    }
    duplicateUids.push(textAt(owner, "uid") ?? "");
    return false;
  });
  if (duplicateUids.length === 0) return { object, warnings: [] };
  const uids = [...new Set(duplicateUids)].join(", ");
  return {
    object: withMetadata(object, { ownerReferences: uniqueOwners }),
    warnings: [
      `.metadata.ownerReferences contains duplicate entries; API server dedups owner references in 1.20+, and may reject such requests as early as 1.24; please fix your requests; duplicate UID(s) observed: ${uids}`,
    ],
  };
}

/** The warnings for an accepted write. `live` is `undefined` for a create. */
export function writeWarnings(
  next: JsonObject,
  live: JsonObject | undefined,
  { resource, subresource }: ObjectCall,
): readonly string[] {
  const { strategy } = resource;
  const kindWarnings = subresource === "status" ? [] : (strategy.warnings?.(next, live) ?? []);
  return [...finalizerWarnings(next, live, resource), ...kindWarnings];
}

/**
 * Warns about new finalizers without a domain on a custom resource. Built-in kinds get no warning,
 * because most reject such finalizers.
 */
function finalizerWarnings(
  next: JsonObject,
  live: JsonObject | undefined,
  resource: Resource,
): readonly string[] {
  if (!resource.isCustom) return [];
  const existingFinalizers = textsAt(live, "metadata", "finalizers");
  return textsAt(next, "metadata", "finalizers")
    .filter((name) => !existingFinalizers.includes(name))
    .filter((name) => !name.includes("/") && name !== "orphan" && name !== "foregroundDeletion")
    .map(
      (name) =>
        `metadata.finalizers: ${JSON.stringify(name)}: prefer a domain-qualified finalizer name to avoid accidental conflicts with other finalizer writers`,
    );
}

/**
 * Runs `track`, which computes managedFields, within size and time limits.
 *
 * @throws {StatusError} 500 for a huge object, 504 on timeout. Errors of `track` pass through.
 */
export function trackWithinLimits(object: JsonObject, track: () => JsonObject): JsonObject {
  checkSize(object);
  return withTimeLimit(track);
}

/** The manager, time and endpoint of a write, for `managedFields`. */
export function writerOf({
  call,
  context,
  options,
}: WriteRequest): Writer & { readonly force: boolean } {
  const { resource, subresource } = call;
  const { manager, force } = options;
  return { manager, force, subresource, resource, now: context.now() };
}
