import { RBAC_GROUP } from "../../config/install/rbac.ts";
import { isSideHook } from "../../manifests/hook-annotations.ts";
import { parseDenial } from "../../model/base/denial.ts";
import { compareText } from "../../model/base/text.ts";
import { listAt, textAt } from "../../model/object/json.ts";
import type { ObjectId, ObjectKey } from "../../model/object/object-id.ts";
import type { PlanContext } from "../context/plan-context.ts";
import { findNamespaceAndCrd } from "../context/prerequisites.ts";
import { hasChange, isReadOnly } from "../desired/hook-runs.ts";
import type { ObjectState } from "../desired/object-state.ts";
import { objectOfPreflightKey } from "../model/snapshot.ts";
import { isHeldAfterUpgrade } from "../policy/upgrade.ts";

/** A request for an object of the commit that RBAC has denied. */
interface DeniedRequest {
  readonly id: ObjectId;
  readonly user: string;
  /** The API server's words, which name the right. */
  readonly message: string;
  /** When a denied write is tried again. The denial counts only until then, so it cannot hold its own retry. */
  readonly retryAtMs?: number | undefined;
}

export interface MissingRights {
  readonly first: DeniedRequest;
  /** All objects that lack a right. */
  readonly keys: ReadonlySet<string>;
}

/**
 * The missing rights that would leave the commit applied in part. A rollback has none, because part of
 * the way back is better than none. Nor has a commit that may itself grant them.
 */
export function findMissingRights(context: PlanContext): MissingRights | undefined {
  if (context.snapshot.isRollback === true) return undefined;
  const denied = findDeniedRequests(context);
  const first = [...denied].find(
    ([key, { user }]) =>
      !isInNewNamespace(key, denied, context) && !mayGrantRights(user, denied, context),
  );
  return first && { first: first[1], keys: new Set(denied.keys()) };
}

/** This pass's dry run of an object replaces the outcome of an earlier one. */
function findDeniedRequests(context: PlanContext): ReadonlyMap<ObjectKey, DeniedRequest> {
  const { dryRuns, nowMs } = context.snapshot;
  const earlier = [...context.select(selectDeniedRequest)];
  const denied = new Map(earlier.filter(([, { retryAtMs = Infinity }]) => nowMs < retryAtMs));
  for (const [dryRunKey, result] of dryRuns) {
    if (result.kind === "accepted" && denied.size === 0) continue;
    const key = objectOfPreflightKey(dryRunKey);
    if (key === undefined) continue;
    const request = result.kind === "refused" && asDenied(key, result.error.message, context);
    if (request) denied.set(key, request);
    else denied.delete(key);
  }
  return new Map([...denied].toSorted(([a], [b]) => compareText(a, b)));
}

function selectDeniedRequest(key: ObjectKey, context: PlanContext): DeniedRequest | undefined {
  const { history, manifest, observation } = context.states.get(key) ?? {};
  // The Namespace of `createNamespace` usually exists, so the commit may not need to write it.
  if (observation?.kind === "unreadable" && manifest?.isImplicit !== true) {
    return asDenied(key, observation.reason, context);
  }
  const request = history?.refused && asDenied(key, history.refused.error.message, context);
  return request && { ...request, retryAtMs: history?.refused?.retryAtMs };
}

/**
 * The code `forbidden` is not enough: admission uses it too, as for a Pod whose ServiceAccount is still
 * to be created.
 */
function asDenied(
  key: ObjectKey,
  message: string,
  context: PlanContext,
): DeniedRequest | undefined {
  const user = parseDenial(message)?.user;
  const item = context.states.get(key);
  if (user === undefined || item === undefined || !isPartOfChange(item, context)) return undefined;
  return isHeldAfterUpgrade(key, context.snapshot) ? undefined : { id: item.ref.id, user, message };
}

/** Tests and the hooks for a failure or a removal are not, because they have their own rules for rights. */
export function isPartOfChange(item: ObjectState, { snapshot }: PlanContext): boolean {
  if (isSideHook(item.manifest.hook) || isReadOnly(item)) return false;
  return item.hook?.status === "pending" || hasChange(item, snapshot.memos);
}

type Denied = ReadonlyMap<ObjectKey, DeniedRequest>;

/** Some platforms give the account that creates a namespace the permissions in it. */
function isInNewNamespace(key: ObjectKey, denied: Denied, context: PlanContext): boolean {
  const item = context.states.get(key);
  return (item ? findNamespaceAndCrd(item, context) : []).some(
    (each) =>
      each.ref.id.kind === "Namespace" &&
      each.observation?.kind === "absent" &&
      !denied.has(each.key),
  );
}

/** Whether Git binds roles to this user, and has a change to RBAC that can be applied. */
function mayGrantRights(user: string, denied: Denied, context: PlanContext): boolean {
  const objects = [...context.select(selectRbac)];
  return (
    objects.some(([key, { isChanged }]) => isChanged && !denied.has(key)) &&
    objects.some(([, { subjects }]) => subjects.some((subject) => includesUser(subject, user)))
  );
}

function selectRbac(
  key: ObjectKey,
  context: PlanContext,
): { readonly isChanged: boolean; readonly subjects: readonly string[] } | undefined {
  const item = context.states.get(key);
  if (item?.ref.id.group !== RBAC_GROUP) return undefined;
  const subjects = listAt(item.manifest.body, "subjects").map((subject) => {
    const name = textAt(subject, "name") ?? "";
    if (textAt(subject, "kind") !== "ServiceAccount") return name;
    return `system:serviceaccount:${textAt(subject, "namespace") || item.ref.id.namespace}:${name}`;
  });
  return { isChanged: isPartOfChange(item, context), subjects };
}

/** A service account is also in the groups `system:serviceaccounts` and `system:serviceaccounts:<namespace>`. */
function includesUser(subject: string, user: string): boolean {
  const prefix = subject.replace(/^system:serviceaccounts\b/, "system:serviceaccount");
  return `${user}:`.startsWith(`${prefix}:`);
}
