import { findReachable } from "../../model/base/collections.ts";
import { listText } from "../../model/base/text.ts";
import { type OwnerReference, ownersOf } from "../../model/object/claim-owners.ts";
import { claimTemplatesOf, findPodOfClaim } from "../../model/object/claim-templates.ts";
import { type JsonObject, textAt } from "../../model/object/json.ts";
import { isBuiltInKind, isCrd } from "../../model/object/kind-family.ts";
import { idOf, uidOf } from "../../model/object/live-object.ts";
import { groupOf, kindKey } from "../../model/object/object-id.ts";
import { namespacesOf } from "../../rollout/owned/scope.ts";
import type { Queried } from "../context/plan-context.ts";
import type { ListedClaims, Snapshot } from "../model/snapshot.ts";
import { assessData } from "../policy/data-loss.ts";
import { isProtectedKind } from "../policy/keep.ts";
import type { Orphan } from "./dependents.ts";
import type { PruneInputs } from "./inputs.ts";

/** What the prune of an orphan does to claims. */
export type ClaimLoss =
  | { readonly kind: "none" }
  | { readonly kind: "claims"; readonly claims: readonly JsonObject[] }
  /** The agent may not list claims, and the orphan's spec says that they go with it. */
  | { readonly kind: "expected" }
  | { readonly kind: "unreadable"; readonly namespace: string };

type Inputs = Pick<PruneInputs, "context" | "orphans">;

/** The maximum number of claims that one message names. */
const NAMES_MAX = 3;

type Listed = Exclude<ListedClaims, string>;

const NO_CLAIMS: ListedClaims = { claims: [], owners: new Map() };

/** Whether objects of the orphan's kind commonly own claims. Any other kind can too. */
export function isUsualClaimOwner({ object, ref }: Orphan): boolean {
  return kindKey(ref.id) === "StatefulSet.apps" || isCrd(ref.id) || !isBuiltInKind(object);
}

/** Finds the claims that Kubernetes or an operator would delete with the orphan. */
export function findClaimLoss(orphan: Orphan, inputs: Inputs): Queried<ClaimLoss> {
  const { snapshot } = inputs.context;
  const lists = listNamespaces(orphan, inputs).map((namespace) => ({
    namespace,
    listed: snapshot.claims === undefined ? NO_CLAIMS : snapshot.claims.get(namespace),
  }));
  const queries = lists.flatMap(({ namespace: key, listed }) =>
    listed === undefined ? [{ type: "claims", ref: orphan.ref, key } as const] : [],
  );
  const claims = lists.flatMap(({ listed }) =>
    typeof listed === "object"
      ? listed.claims.filter((claim) => goesWith(claim, orphan, listed, inputs))
      : [],
  );
  if (claims.length > 0) return { value: { kind: "claims", claims }, queries };
  const { namespace } = lists.find(({ listed }) => listed === "unreadable") ?? {};
  if (namespace !== undefined) return { value: { kind: "unreadable", namespace }, queries };
  const isExpected =
    lists.some(({ listed }) => listed === "forbidden") && declaresLoss(orphan, snapshot);
  return { value: { kind: isExpected ? "expected" : "none" }, queries };
}

export function describeClaims(loss: Extract<ClaimLoss, { kind: "claims" | "expected" }>): string {
  if (loss.kind === "expected") return "claims, which the agent may not list,";
  const names = loss.claims.map((each) => idOf(each).name).toSorted();
  return `the ${names.length === 1 ? "claim" : "claims"} ${listText(names, NAMES_MAX)}`;
}

/** A cluster-scoped object may own claims anywhere, so its search is limited to the stack's namespaces. */
function listNamespaces(orphan: Orphan, { context, orphans }: Inputs): readonly string[] {
  if (orphan.ref.id.namespace !== "") return [orphan.ref.id.namespace];
  if (!isUsualClaimOwner(orphan)) return [];
  const members = [
    ...context.snapshot.desired.manifests,
    ...[...orphans.values()].map(({ ref }) => ref),
  ];
  return namespacesOf(members.map(({ id }) => id));
}

/** Whether the catalogue or `apply.neverRecreate` says that the orphan's data goes with it. */
export function declaresLoss({ object, ref }: Orphan, { rules }: Snapshot): boolean {
  if (kindKey(ref.id) === "StatefulSet.apps" && claimTemplatesOf(object).length === 0) return false;
  return !isProtectedKind(ref.id) && assessData(object, rules).kind === "lost";
}

/** The claims that a StatefulSet has made from its templates. `undefined` if they cannot be listed. */
export function findTemplateClaims(
  orphan: Orphan,
  { claims }: Snapshot,
): readonly JsonObject[] | undefined {
  const { object, ref } = orphan;
  if (kindKey(ref.id) !== "StatefulSet.apps" || claimTemplatesOf(object).length === 0) return [];
  const listed = claims?.get(ref.id.namespace) ?? NO_CLAIMS;
  return typeof listed === "object"
    ? listed.claims.filter((each) => isNamedAfter(each, orphan))
    : undefined;
}

function goesWith(claim: JsonObject, orphan: Orphan, listed: Listed, inputs: Inputs): boolean {
  const owners = ownersOf(claim);
  const uids = findReachable(
    owners.map(({ uid }) => uid),
    (uid) => ownersOf(listed.owners.get(uid)).map((each) => each.uid),
  );
  const ancestors = [...owners, ...[...uids].flatMap((uid) => ownersOf(listed.owners.get(uid)))];
  if (ancestors.some((each) => isDeletedWith(each, orphan))) {
    return !hasLastingOwner(claim, listed, inputs, new Set());
  }
  const hasUnknownOwner = ancestors.some(({ uid }) => !listed.owners.has(uid));
  return (
    (owners.length === 0 || hasUnknownOwner) &&
    declaresLoss(orphan, inputs.context.snapshot) &&
    isNamedAfter(claim, orphan)
  );
}

function isDeletedWith(
  { apiVersion, kind, uid }: OwnerReference,
  { object, ref }: Orphan,
): boolean {
  if (uid === uidOf(object)) return true;
  return (
    isCrd(ref.id) &&
    textAt(object, "spec", "group") === groupOf(apiVersion) &&
    textAt(object, "spec", "names", "kind") === kind
  );
}

/** The garbage collector deletes an object only when all its owners are gone. */
function hasLastingOwner(
  object: JsonObject,
  listed: Listed,
  inputs: Inputs,
  visited: Set<string>,
): boolean {
  const pruned = [...inputs.orphans.values()].filter(({ keepReason }) => keepReason === undefined);
  return ownersOf(object).some((reference) => {
    const owner = listed.owners.get(reference.uid);
    if (owner === undefined || visited.has(reference.uid)) return false;
    visited.add(reference.uid);
    if (pruned.some((each) => isDeletedWith(reference, each))) return false;
    return ownersOf(owner).length === 0 || hasLastingOwner(owner, listed, inputs, visited);
  });
}

/**
 * Relates a claim to the orphan where no owner reference does: some operators delete claims themselves, and the
 * StatefulSet controller adds its reference only after it has seen the policy.
 */
function isNamedAfter(claim: JsonObject, { object, ref }: Orphan): boolean {
  const { name } = idOf(claim);
  return kindKey(ref.id) === "StatefulSet.apps"
    ? claimTemplatesOf(object).some((each) => findPodOfClaim(object, each, name) !== undefined)
    : `-${name}-`.includes(`-${ref.id.name}-`);
}
