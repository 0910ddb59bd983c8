import type { Drift } from "../../drift/drift.ts";
import { findFieldOwners } from "../../drift/ownership/field-owners.ts";
import { isOwnEntry } from "../../drift/ownership/fields/manager-entry.ts";
import { wasReleased } from "../../drift/ownership/release.ts";
import { fileAndLine, type Manifest } from "../../manifests/manifest.ts";
import { CONTROL_KEYS } from "../../model/base/control-keys.ts";
import type { JsonObject } from "../../model/object/json.ts";
import { isCrd } from "../../model/object/kind-family.ts";
import { annotationOf, isTerminating, uidOf } from "../../model/object/live-object.ts";
import { objectKey } from "../../model/object/object-id.ts";
import type { Snapshot, StackRules } from "../model/snapshot.ts";
import type { OwnedObject, TakeOver } from "../policy/owner.ts";
import type { Sharing } from "../policy/shared-namespace.ts";
import { findMissingChanges } from "./missing-change.ts";
import { findNarrowing } from "./narrowing.ts";
import { findSchemaEdit, VERSIONS_PATH } from "./schema-edit.ts";

interface Subject extends OwnedObject {
  readonly takeOver: TakeOver;
  /** The manifest that the stack last applied, if there is one. */
  readonly applied: Manifest | "lost" | undefined;
}

type ExistingObject = Subject & { readonly live: JsonObject };

/**
 * Decides what happens to an existing CRD of a chart. Helm never updates one from `crds/`. By
 * default, Lockstep does if no other tool installed or changed it, or if the update only adds to it.
 * No write may remove or restrict any part of a CRD that someone else installed or changed.
 *
 * @returns `undefined` if the object is managed like any other.
 */
export function findSharedCrd(
  manifest: Manifest,
  subject: Subject,
  snapshot: Snapshot,
): Sharing | undefined {
  const { live, owner, takeOver } = subject;
  const { rendering } = manifest;
  if (rendering?.isInRelease !== true || !isCrd(manifest.id)) return undefined;
  if (live === undefined || isTerminating(live)) return undefined;
  if (owner.kind === "other" && takeOver.kind !== "wanted") {
    return shareWithStack(manifest, live, owner.name, snapshot);
  }
  const { isChartCrd, crdPolicy } = rendering;
  if (crdPolicy === "create") return leaveExisting(manifest, live, snapshot);
  const mustNotNarrow =
    isChartCrd === true && crdPolicy !== "replace" && snapshot.rules.takesOverCrds !== true;
  return mustNotNarrow
    ? guardAgainstNarrowing(manifest, { ...subject, live }, snapshot)
    : undefined;
}

function leaveExisting(manifest: Manifest, live: JsonObject, { memos, rules }: Snapshot): Sharing {
  const reason = `the chart's copy differs; to apply it, set ${describePolicy("replace", rules)}`;
  return asReadOnly(manifest, memos.call(areEquivalent, live, manifest.body) ? undefined : reason);
}

/**
 * Handles a CRD that another stack owns. If the CRD is in `templates/` and differs from the live
 * one, this returns `undefined`. The CRD is then reported as an ownership conflict, as under Helm.
 */
function shareWithStack(
  manifest: Manifest,
  live: JsonObject,
  stack: string,
  { memos }: Snapshot,
): Sharing | undefined {
  if (memos.call(areEquivalent, live, manifest.body)) return asReadOnly(manifest);
  const reason = `stack ${stack} manages it, and the chart's copy differs; change it there, or set helm.skipCrds there to move it to this stack`;
  return manifest.rendering?.isChartCrd === true ? asReadOnly(manifest, reason) : undefined;
}

function guardAgainstNarrowing(
  manifest: Manifest,
  subject: ExistingObject,
  snapshot: Snapshot,
): Sharing | undefined {
  const { rules, memos } = snapshot;
  const { live, owner } = subject;
  const isOurs = wasAppliedByStack(subject, rules);
  const hasSharedAnnotation = annotationOf(live, CONTROL_KEYS.shared) !== undefined;
  if (isOurs && !hasSharedAnnotation && ownsVersions(live, rules)) return undefined;
  const narrowedPart = memos.call(findNarrowing, live, manifest.body);
  if (narrowedPart !== undefined) {
    const missing = findUnappliedChange(manifest, subject, snapshot);
    if (missing !== undefined) return asHeld(manifest, missing, narrowedPart, rules);
    const edit = isOurs && !hasSharedAnnotation && findSchemaEdit(manifest, live, rules);
    if (edit) return asEdited(edit, narrowedPart, rules);
    const reason = `someone else installed or changed it, and the chart's copy would remove or restrict ${narrowedPart}; to apply that copy, set helm.takeOverCrds: true`;
    return asReadOnly(manifest, reason);
  }
  const isInstalledByOthers = !isOurs && owner.kind === "nobody";
  if (isInstalledByOthers && memos.call(areEquivalent, live, manifest.body)) {
    return asReadOnly(manifest);
  }
  return { isReadOnly: false, isMarked: hasSharedAnnotation || isInstalledByOthers, warnings: [] };
}

/**
 * Names a change that Git has made since the last apply, and that the live CRD lacks. What only another
 * installer's copy still has does not count, because that is how a newer CRD looks.
 */
function findUnappliedChange(
  manifest: Manifest,
  { applied, live }: ExistingObject,
  { isRollback, memos, rules }: Snapshot,
): string | undefined {
  if (applied === undefined || isRollback === true) return undefined;
  const { body } = manifest;
  if (applied === "lost") return memos.call(findNarrowing, body, live);
  const isEdited = findSchemaEdit(manifest, live, rules) !== undefined;
  const changes = memos.call(findMissingChanges, applied.body, body, live);
  const change = changes.find(({ isRemoval }) => isEdited || !isRemoval);
  return change?.path.replace(".schema.openAPIV3Schema", "").replaceAll(".properties.", ".");
}

function asHeld(
  { id, location }: Manifest,
  missing: string,
  narrowedPart: string,
  rules: StackRules,
): Sharing {
  const problem = {
    where: fileAndLine(location),
    what: `${objectKey(id)}: Git's change to ${missing} is not applied: someone else installed or changed the CRD, and the chart's copy would remove or restrict ${narrowedPart}`,
    expected: `that edit undone or added to the chart, or Git's change made in the live CRD. To overwrite the CRD, set ${describePolicy("replace", rules)}; to leave it to others, set ${describePolicy("create", rules)}`,
  };
  return { isReadOnly: false, isMarked: false, warnings: [], problem };
}

function asEdited(edit: Drift, narrowedPart: string, rules: StackRules): Sharing {
  const drift = { ...edit, rule: "a revert would narrow the CRD" };
  const advice = `its schema was edited by hand, and the chart's copy would remove or restrict ${narrowedPart}; undo that edit, or add it to the chart. To overwrite the CRD, set ${describePolicy("replace", rules)}; to leave it to others, set ${describePolicy("create", rules)}`;
  return { isReadOnly: true, isMarked: false, warnings: [], keptEdit: { drift, advice } };
}

function describePolicy(policy: "create" | "replace", { tools }: StackRules): string {
  if (tools?.helmRelease === undefined) return `helm.crds.upgrade to ${policy}`;
  const value = policy === "create" ? "Create" : "CreateReplace";
  return `spec.upgrade.crds of the HelmRelease to ${value}`;
}

function areEquivalent(a: JsonObject, b: JsonObject): boolean {
  return (findNarrowing(a, b) ?? findNarrowing(b, a)) === undefined;
}

function asReadOnly({ id, location }: Manifest, reason?: string): Sharing {
  const where = fileAndLine(location);
  const warnings =
    reason === undefined ? [] : [{ where, what: `${objectKey(id)} is left as it is: ${reason}` }];
  return { isReadOnly: true, isMarked: false, warnings };
}

/** Whether this stack applied the object, even if the stack was renamed or its labels are gone. */
function wasAppliedByStack({ live, owner, history }: ExistingObject, rules: StackRules): boolean {
  if (owner.kind === "other") return rules.earlierApplySetIds.has(owner.partOf);
  return owner.kind === "ours" || (history.uid === uidOf(live) && !wasReleased(live));
}

/** Whether Lockstep still owns `spec.versions`, which shows that no other client has changed a schema. */
function ownsVersions(live: JsonObject, { manager, renamedFrom }: StackRules): boolean {
  return findFieldOwners(live, VERSIONS_PATH).some((entry) =>
    [manager, ...renamedFrom].some((name) => isOwnEntry(entry, name)),
  );
}
