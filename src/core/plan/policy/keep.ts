import { findOperators } from "../../catalogue/delivery/operators.ts";
import { describeMark, findProtection } from "../../catalogue/protections/matching.ts";
import type { Effect } from "../../catalogue/protections/protections.ts";
import { findPlatformEntry } from "../../drift/unmanaged/platform-objects.ts";
import { hookEventsOf } from "../../manifests/hook-annotations.ts";
import { retentionOf } from "../../manifests/hooks/retention.ts";
import { CONTROL_KEYS } from "../../model/base/control-keys.ts";
import { maskedExcerpt } from "../../model/base/masking.ts";
import type { JsonObject } from "../../model/object/json.ts";
import { isCrd } from "../../model/object/kind-family.ts";
import { annotationOf, idOf } from "../../model/object/live-object.ts";
import {
  isOfNamespace,
  kindKey,
  type ObjectId,
  type ObjectKey,
  objectKey,
} from "../../model/object/object-id.ts";
import { namespaceId } from "../../rollout/graph/model/object-set.ts";
import type { KeepReason } from "../model/plan.ts";
import { explainSkip, findSkip } from "../model/skip.ts";
import { findLive, findStackWithKey, keysOf, type Snapshot } from "../model/snapshot.ts";
import { isNeededBy } from "./account-rights.ts";
import { hasClaim } from "./claimed-data.ts";
import { holdsData } from "./data-loss.ts";
import { findOtherGitOpsTool } from "./owner.ts";

/** Why an orphan is kept instead of pruned; `undefined` if it may be pruned. */
export function findKeepReason(object: JsonObject, snapshot: Snapshot): KeepReason | undefined {
  const { desired, rules } = snapshot;
  const key = objectKey(idOf(object));
  const exclusion = rules.tools?.explainExclusion?.(object);
  if (desired.skipped?.has(key) === true && exclusion === undefined) {
    return { reason: explainSkipInGit(rules) };
  }
  const movingTo = findStackWithKey(key, snapshot)?.name;
  if (movingTo !== undefined) return { reason: `it is moving to stack ${movingTo}`, movingTo };
  // Deleting an object of Flux or Argo CD would uninstall an application.
  if (rules.tools?.owns(object) === true) {
    const reason = "it belongs to Flux or Argo CD, so Lockstep stops managing it instead";
    return { reason, keptAs: "released" };
  }
  if (exclusion !== undefined) {
    return { reason: `${exclusion}, so Lockstep stops managing it instead`, keptAs: "released" };
  }
  const reason = explainNeed(object, snapshot);
  if (reason !== undefined) return { reason };
  const deferral = explainDeferral(object, snapshot);
  if (deferral === undefined) return undefined;
  // A removed child releases what it keeps, so no prune follows.
  return { reason: deferral, ...(snapshot.family?.removal === undefined && { isDeferred: true }) };
}

/** The prune follows once the skip or hot-fix ends. */
function explainDeferral(
  object: JsonObject,
  { hotfixes, nowMs, rules }: Snapshot,
): string | undefined {
  const { skip } = findSkip(object, rules, nowMs);
  if (skip !== undefined) return `it is skipped, ${explainSkip(skip)}`;
  return hotfixes?.objects.get(objectKey(idOf(object))) === "active"
    ? "it has a hot-fix, and is pruned when that ends"
    : undefined;
}

function explainNeed(object: JsonObject, snapshot: Snapshot): string | undefined {
  return (
    explainPlatformOwner(object, snapshot) ??
    explainProtection(object, snapshot) ??
    explainHookData(object, snapshot) ??
    explainOperatorUse(object, snapshot) ??
    explainOwnRights(object, snapshot)
  );
}

/** Neither Helm nor Argo CD prunes a hook, so a chart may stop rendering a database that it still uses. */
function explainHookData(object: JsonObject, { family, rules }: Snapshot): string | undefined {
  const { profile } = rules;
  const isPrunedHook =
    hookEventsOf(object, profile).length > 0 && retentionOf(object, profile) === "ordinary";
  // `prune.allowKinds` decides for a protected kind, and a closed environment has its own rules.
  if (!isPrunedHook || isProtectedKind(idOf(object)) || family?.removal?.closing) return undefined;
  return holdsData(object, rules) || hasClaim(object)
    ? "it is a hook that may hold data; delete it by hand"
    : undefined;
}

/** A removal cannot finish without its rights, so they stay if no later stack could delete them. */
function explainOwnRights(object: JsonObject, { leavingAccounts }: Snapshot): string | undefined {
  const account = leavingAccounts?.find((each) => each.outlivesSelf && isNeededBy(object, each));
  return account && `stack ${account.stack} needs it to finish its removal; delete it by hand`;
}

function explainPlatformOwner(object: JsonObject, snapshot: Snapshot): string | undefined {
  const entry = findPlatformEntry(object, snapshot.rules);
  const { namespace } = idOf(object);
  if (entry === undefined || isPrunedToo(objectKey(namespaceId(namespace)), snapshot)) {
    return undefined;
  }
  return `it belongs to ${entry.platform}, and Git only amended it; undo the amendment by hand, and run lockstep release`;
}

/** An object that an operator has taken over carries the traffic of that operator's resource. */
function explainOperatorUse(object: JsonObject, snapshot: Snapshot): string | undefined {
  const id = idOf(object);
  for (const { name, kind, manager, targets } of findOperators(object)) {
    if (targets.get(kindKey(id))?.takesOver === undefined) continue;
    const resources = snapshot.operatorResources?.get(manager)?.get(objectKey(id));
    if (resources === undefined) return `${name} may use it, and ${kind} cannot be listed`;
    const user = resources.find((key) => !isPrunedToo(key, snapshot));
    if (user !== undefined) return `${name} uses it for ${user}`;
  }
  return undefined;
}

function isPrunedToo(key: ObjectKey, snapshot: Snapshot): boolean {
  const isOrphan =
    snapshot.members.has(key) && !snapshot.memos.call(keysOf, snapshot.desired.manifests).has(key);
  const live = isOrphan ? findLive(key, snapshot) : undefined;
  return live !== undefined && findKeepReason(live, snapshot) === undefined;
}

/** Describes what forbids the prune, such as an annotation or a setting. */
function explainProtection(
  object: JsonObject,
  { history, rules, otherStacks }: Snapshot,
): string | undefined {
  const key = objectKey(idOf(object));
  const pruneBan = findPruneBan(object);
  if (pruneBan !== undefined) return pruneBan;
  // A protection that was in Git, but never reached the live object.
  const unappliedProtection = history.get(key)?.unappliedMark;
  if (unappliedProtection !== undefined) {
    return `in the last commit that had it, ${unappliedProtection}; delete it by hand`;
  }
  const stackUsingNamespace = otherStacks.all().find(({ implicitKey }) => implicitKey === key);
  return (
    explainKeptByRules(object, rules) ??
    (stackUsingNamespace && `stack ${stackUsingNamespace.name} needs it (createNamespace)`)
  );
}

function explainKeptByRules(object: JsonObject, rules: Snapshot["rules"]): string | undefined {
  if (!rules.prune.isEnabled) return `pruning is off (${rules.pruneBan ?? "prune.enabled"})`;
  const id = idOf(object);
  if (isOfNamespace(id, rules.closedNamespace)) {
    return "this child may not write in the agent's namespace; delete it by hand";
  }
  if (isCrd(id) && rules.skipsCrds === true) {
    return "no CRD is pruned while helm.skipCrds is set, or helm.crds has skip";
  }
  const kind = kindKey(id);
  if (annotationOf(object, CONTROL_KEYS.shared) !== undefined) {
    if (isCrd(id)) return "someone else installed it";
    if (kind === "Namespace") return "its previous stack protected it; delete it by hand";
  }
  if (isProtectedKind(id) && !rules.prune.unprotected.has(kind)) {
    return `a ${id.kind} is only pruned when prune.allowKinds lists ${kind}`;
  }
  if (kind === "Namespace" && rules.tools !== undefined && findOtherGitOpsTool(object, {})) {
    return "it may hold objects of Flux or Argo CD, or Helm's records; delete it by hand";
  }
  return retentionOf(object, rules.profile) === "kept"
    ? "it is a Helm hook that may hold data; delete it by hand"
    : undefined;
}

/** The effects of other tools' labels and annotations that forbid deleting an object. */
const PROTECTING_EFFECTS: readonly Effect[] = ["keep", "hands-off", "unmanaged"];

const PROTECTED_KINDS: ReadonlySet<string> = new Set([
  "CustomResourceDefinition.apiextensions.k8s.io",
  "Namespace",
  "PersistentVolume",
  "PersistentVolumeClaim",
]);

/** Whether pruning this kind needs an explicit opt-in. */
export function isProtectedKind(id: Pick<ObjectId, "group" | "kind">): boolean {
  return PROTECTED_KINDS.has(kindKey(id));
}

/**
 * Describes the label or annotation that forbids deleting an object for a recreate or a hook's
 * cleanup; `undefined` if there is none.
 */
export function findDeleteProtection(object: JsonObject): string | undefined {
  const protection = findProtection(object, ["confirm"]);
  return (
    findPruneBan(object) ??
    (protection && `${describeMark(protection)} allows only a confirmed prune`)
  );
}

/**
 * The delete protection that the manifest has and the live object lacks. It must still count if the
 * change that adds it is held or rejected.
 */
export function findUnappliedProtection(
  manifest: JsonObject,
  live: JsonObject,
): string | undefined {
  const protection = findDeleteProtection(manifest);
  return protection === undefined || protection === findDeleteProtection(live)
    ? undefined
    : protection;
}

/**
 * Describes the label or annotation that forbids pruning the object. Any value of Lockstep's own
 * annotation counts, because its author meant to keep the object.
 */
function findPruneBan(object: JsonObject): string | undefined {
  const pruneAnnotation = { field: "annotations", key: CONTROL_KEYS.prune } as const;
  const protection =
    annotationOf(object, pruneAnnotation.key) === "disabled"
      ? pruneAnnotation
      : findProtection(object, PROTECTING_EFFECTS);
  return protection === undefined
    ? findPruneAnnotationError(object)
    : `${describeMark(protection)} protects it from deletion`;
}

/** What is wrong with the value of `lockstep.dev/prune`; `undefined` if nothing is. */
export function findPruneAnnotationError(object: JsonObject): string | undefined {
  const key = CONTROL_KEYS.prune;
  const value = annotationOf(object, key);
  if (value === undefined || value === "disabled") return undefined;
  return `annotation ${key} is "${maskedExcerpt(value)}", expected "disabled" or none; the object is not deleted while the annotation is set`;
}

function explainSkipInGit({ profile, tools }: Snapshot["rules"]): string {
  const marks = [
    "argocd.argoproj.io/hook: Skip",
    ...(profile.hookNames === "exact" ? ["an unknown hook"] : []),
    ...(tools?.hasSelectors ? ["labels that do not match resource.selectors in argocd-cm"] : []),
  ];
  return `Git marks it with ${marks.join(", or with ")}`;
}
