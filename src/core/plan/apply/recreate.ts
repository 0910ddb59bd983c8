import { hasForceMark } from "../../catalogue/protections/force-marks.ts";
import { findPlatformEntry } from "../../drift/unmanaged/platform-objects.ts";
import { CONTROL_KEYS } from "../../model/base/control-keys.ts";
import { adviseOnError } from "../../model/base/error-advice.ts";
import { joinSentences } from "../../model/base/sentences.ts";
import { shellQuote } from "../../model/base/shell-quote.ts";
import { isJsonEqual, type JsonObject, objectAt } from "../../model/object/json.ts";
import { isBuiltInKind } from "../../model/object/kind-family.ts";
import { annotationOf } from "../../model/object/live-object.ts";
import { kindKey } from "../../model/object/object-id.ts";
import type { PlanContext, Queried } from "../context/plan-context.ts";
import type { CandidateWrite, DesiredObject } from "../desired/desired-object.ts";
import type { ObjectState } from "../desired/object-state.ts";
import { dryRunCreateBody, withoutAllocatedAddresses } from "../desired/request-body.ts";
import {
  type DryRunCreateResult,
  RECREATE_KEY_PREFIX,
  type StackRules,
  type WriteError,
} from "../model/snapshot.ts";
import { findDataLoss, holdsData } from "../policy/data-loss.ts";
import { findDeleteProtection, isProtectedKind } from "../policy/keep.ts";
import { canKeepPods, deleteKeepingPodsCommand } from "../statefulsets/claims.ts";
import { isSafeRoleChange } from "./role-change.ts";

/**
 * Whether the object may be deleted and recreated if its update changes an immutable field. A
 * revert never deletes.
 */
export function mayRecreate(item: ObjectState, write: CandidateWrite, rules: StackRules): boolean {
  return (
    write.kind === "change" &&
    item.live !== undefined &&
    (rules.isForced === true ||
      hasForceMark(item.manifest.body, rules.profile) ||
      isSafeRoleChange(item.live, item.manifest.body, rules.writer) ||
      annotationOf(item.manifest.body, CONTROL_KEYS.recreate) === "allowed") &&
    findProtection(item, rules) === undefined
  );
}

/** Why the object must not be recreated, even with the annotation, a force mark or `apply.force`. */
function findProtection(
  { manifest, live, isMember, isProtectedInRollback }: ObjectState,
  rules: StackRules,
): string | undefined {
  if (live !== undefined && !isMember) {
    return "there is no record that this stack applied it; delete it manually to have it replaced";
  }
  if (isProtectedInRollback === true) return "a rollback deletes nothing that may hold data";
  if (isProtectedKind(manifest.id)) {
    return `deleting a ${manifest.id.kind} also deletes other objects or data`;
  }
  const platformEntry = live && findPlatformEntry(live, rules);
  if (platformEntry !== undefined) return `it belongs to ${platformEntry.platform}`;
  const loss = live && findDataLoss(live, rules);
  const liveProtection =
    (live && findDeleteProtection(live)) ??
    (loss && `${loss}; to have it replaced, back up its data and delete it by hand`);
  return findDeleteProtection(manifest.body) ?? liveProtection;
}

/**
 * Checks that the replacement can be created, by a dry-run create under a generated name. The
 * delete of the live object relies on the result, so it must be from this pass.
 */
export function dryRunRecreation(
  { key, ref, live }: ObjectState,
  { created, hash }: DesiredObject,
  context: PlanContext,
): Queried<DryRunCreateResult | undefined> {
  const queryKey = [RECREATE_KEY_PREFIX, key, hash].join("\n");
  const value = context.snapshot.dryRunCreates.get(queryKey);
  if (value !== undefined) return { value, queries: [] };
  const body = dryRunCreateBody(live ? withoutAllocatedAddresses(created, live) : created);
  return { value, queries: [{ type: "dry-run-create", ref, key: queryKey, body }] };
}

const RECREATE_ANNOTATION = `${CONTROL_KEYS.recreate}: "allowed"`;

/** Adds the changed field and the remedies, the safe one first, to the error about an immutable field. */
export function explainImmutable(
  item: ObjectState,
  write: Pick<CandidateWrite, "kind">,
  error: WriteError,
  rules: StackRules,
): WriteError {
  if (error.code !== "immutable" || error.isReplacementRejected === true) return error;
  if (item.live === undefined) return asCreateError(error);
  const isRevert = write.kind === "revert";
  const changedFields = isRevert ? [] : describeChangedFields(item, error.message);
  const remedies = [
    adviseOnError(error.code),
    ...(isRevert ? [] : describeReplacement(item, rules)),
    // In both cases, the live value is not one that Lockstep applied.
    ...(isRevert || !item.isMember ? offerDeletion(item, item.live, rules) : []),
  ];
  const evidence = [error.message, ...changedFields].join("; ");
  return { ...error, message: joinSentences([evidence, ...remedies]) };
}

/** How to get Git's object back by hand, unless it must not be deleted or would not be created again. */
function offerDeletion(item: ObjectState, live: JsonObject, rules: StackRules): readonly string[] {
  const { id, body } = item.manifest;
  const protection =
    findPlatformEntry(live, rules) ?? findDeleteProtection(live) ?? findDeleteProtection(body);
  if (protection !== undefined || item.mode.mode === "observe") return [];
  const mayHoldData =
    holdsData(live, rules) || !isBuiltInKind(live) || ["Secret", "ConfigMap"].includes(id.kind);
  const loss = findDataLoss(live, rules) ?? "it may hold data that is not in Git";
  const namespace = id.namespace === "" ? "" : ` -n ${id.namespace}`;
  const command = `kubectl delete ${kindKey(id).toLowerCase()} ${shellQuote(id.name)}${namespace}`;
  const offer = "delete the object, so that Lockstep creates it again from Git";
  return mayHoldData
    ? [
        `or ${offer}`,
        `warning: this can destroy data, because ${loss}`,
        `back it up, then run: ${command}`,
      ]
    : [`or ${offer}, which may cause downtime: ${command}`];
}

/** Turns an `immutable` error into `invalid`, because a create cannot change an immutable field. */
export function asCreateError(error: WriteError): WriteError {
  return error.code === "immutable" ? { ...error, code: "invalid" } : error;
}

function describeReplacement(item: ObjectState, rules: StackRules): readonly string[] {
  const protection = findProtection(item, rules);
  const remedy =
    protection === undefined
      ? `or set ${RECREATE_ANNOTATION} in Git to delete and recreate the object, which may cause downtime`
      : `Lockstep will not recreate it: ${protection}`;
  return item.live !== undefined && canKeepPods(item)
    ? [
        remedy,
        `to replace it by hand and keep its pods and claims, run: ${deleteKeepingPodsCommand(item.live)}`,
      ]
    : [remedy];
}

/**
 * Names the spec fields that Git changed. For some kinds the API server only reports that the spec
 * is immutable.
 */
function describeChangedFields(
  { lastApplied, wanted }: ObjectState,
  message: string,
): readonly string[] {
  if (lastApplied.kind !== "known" || !/(?:^|[:;] )spec: /.test(message)) return [];
  const before = objectAt(lastApplied.desired.body, "spec") ?? {};
  const after = objectAt(wanted.body, "spec") ?? {};
  const names = [...new Set([...Object.keys(before), ...Object.keys(after)])].toSorted();
  const changed = names.filter(
    (name) =>
      // The error quotes the names of the mutable fields, so leave those out.
      !message.includes(`'${name}'`) && !isJsonEqual(before[name] ?? null, after[name] ?? null),
  );
  return changed.length === 0 ? [] : [`Git changed ${changed.map((n) => `spec.${n}`).join(", ")}`];
}
