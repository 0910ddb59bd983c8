import {
  type Json,
  type JsonObject,
  listAt,
  objectAt,
  textAt,
} from "../../../../src/core/model/object/json.ts";
import { isTerminating, uidOf } from "../../../../src/core/model/object/live-object.ts";
import { conditionOf, conditionsOf, findCondition, setCondition } from "../../base/conditions.ts";
import { omitUndefined, withMetadata } from "../../base/fields.ts";
import { formatTimestamp } from "../../base/timestamps.ts";
import { CRDS, isInCollection } from "../../kinds/model/collections.ts";
import { CRD_CLEANUP_FINALIZER } from "../../requests/delete/deletion-rules.ts";
import type { Change, ObjectLocation } from "../../store/object-store.ts";
import {
  type ClusterView,
  type Controller,
  NO_WRITES,
  type ReconcileResult,
} from "../runtime/controller.ts";
import { remove, type Write, writeStatus } from "../runtime/writes.ts";

/** The most custom resources deleted in one reconcile. */
const BURST_MAX = 200;

/**
 * Accepts the names of CRDs and establishes them. Deletes the custom resources of a terminating
 * CRD before the CRD is removed.
 * @see
 * https://kubernetes.io/docs/tasks/extend-kubernetes/custom-resources/custom-resource-definitions/
 */
export function crdController(): Controller {
  return { name: "crd-controller", userAgent: "kube-apiserver", affectedObjects, reconcile };
}

/**
 * Requeues a changed CRD, or the terminating CRD of a changed custom resource. Deleting a CRD also
 * requeues the others in its group, because it may free a name.
 */
function affectedObjects(change: Change, view: ClusterView): readonly ObjectLocation[] {
  const { location, kind, object } = change;
  if (isInCollection(location, CRDS)) {
    const group = textAt(object, "spec", "group");
    const otherCrds = view
      .list(CRDS)
      .filter((each) => kind === "deleted" && textAt(each, "spec", "group") === group)
      .map((each) => ({ ...CRDS, namespace: "", name: textAt(each, "metadata", "name") ?? "" }));
    return [location, ...otherCrds];
  }
  if (kind === "added") return [];
  const crdLocation = { ...CRDS, namespace: "", name: `${location.plural}.${location.group}` };
  // A CRD's group always contains a dot, so other groups need no lookup.
  const crd = location.group.includes(".") ? view.get(crdLocation) : undefined;
  return crd !== undefined && isTerminating(crd) ? [crdLocation] : [];
}

function reconcile(location: ObjectLocation, view: ClusterView): ReconcileResult {
  const crd = view.get(location);
  if (crd === undefined) return NO_WRITES;
  return { writes: isTerminating(crd) ? cleanUp(crd, view) : establish(crd, view) };
}

/**
 * Writes a CRD's `acceptedNames` and conditions. As on the real server, `Established` is first False
 * with the reason `Installing`, and becomes True in the next reconcile.
 */
function establish(crd: JsonObject, view: ClusterView): readonly Write[] {
  const { acceptedNames, conflict } = acceptNames(crd, view.list(CRDS));
  const time = formatTimestamp(view.now);
  const oldConditions = conditionsOf(crd);
  const withNamesAccepted = setCondition(oldConditions, {
    type: "NamesAccepted",
    lastTransitionTime: time,
    ...(conflict === undefined
      ? { status: "True", reason: "NoConflicts", message: "no conflicts found" }
      : { status: "False", ...conflict }),
  });
  const wasEstablished = textAt(findCondition(oldConditions, "Established"), "status") === "True";
  const isInstalling =
    textAt(findCondition(oldConditions, "Established"), "reason") === "Installing";
  const withEstablished = wasEstablished
    ? withNamesAccepted
    : setCondition(withNamesAccepted, {
        type: "Established",
        lastTransitionTime: time,
        ...establishedFields(conflict === undefined, isInstalling),
      });
  return writeStatus(crd, {
    ...objectAt(crd, "status"),
    acceptedNames,
    conditions: withEstablished,
  });
}

function establishedFields(areNamesAccepted: boolean, isInstalling: boolean): JsonObject {
  if (!areNamesAccepted) {
    return { status: "False", reason: "NotAccepted", message: "not all names are accepted" };
  }
  const message = "the initial names have been accepted";
  return isInstalling
    ? { status: "True", reason: "InitialNamesAccepted", message }
    : { status: "False", reason: "Installing", message };
}

function cleanUp(crd: JsonObject, view: ClusterView): readonly Write[] {
  if (!listAt(crd, "metadata", "finalizers").includes(CRD_CLEANUP_FINALIZER)) return [];
  const group = textAt(crd, "spec", "group") ?? "";
  const plural = textAt(crd, "spec", "names", "plural") ?? "";
  const instances = view.list({ group, plural });
  if (instances.length === 0) return finishCleanup(crd, view.now);
  const reason = textAt(conditionOf(crd, "Terminating"), "reason");
  if (reason !== "InstanceDeletionInProgress") {
    return writeTerminatingCondition(crd, view.now, {
      status: "True",
      reason: "InstanceDeletionInProgress",
      message: "CustomResource deletion is in progress",
    });
  }
  return instances
    .filter((each) => !isTerminating(each))
    .slice(0, BURST_MAX)
    .map((each) => remove(each));
}

/**
 * Removes the finalizer of a CRD that has no custom resources left, which completes its deletion.
 */
function finishCleanup(crd: JsonObject, now: number): readonly Write[] {
  const reason = textAt(conditionOf(crd, "Terminating"), "reason");
  if (reason !== "InstanceDeletionCompleted") {
    return writeTerminatingCondition(crd, now, {
      status: "False",
      reason: "InstanceDeletionCompleted",
      message: "removed all instances",
    });
  }
  const finalizers = listAt(crd, "metadata", "finalizers").filter(
    (each) => each !== CRD_CLEANUP_FINALIZER,
  );
  const object = withMetadata(crd, { finalizers });
  return [{ kind: "update", object, subresource: "status" }];
}

function writeTerminatingCondition(
  crd: JsonObject,
  now: number,
  conditionFields: JsonObject,
): readonly Write[] {
  const condition = {
    type: "Terminating",
    lastTransitionTime: formatTimestamp(now),
    ...conditionFields,
  };
  return writeStatus(crd, {
    ...objectAt(crd, "status"),
    conditions: setCondition(conditionsOf(crd), condition),
  });
}

/** The names that a CRD gets, and the conflict to report, if any. */
interface AcceptedNames {
  readonly acceptedNames: JsonObject;
  readonly conflict: { readonly reason: string; readonly message: string } | undefined;
}

/**
 * Accepts each requested name that no other CRD in the group uses. For a name that is in use, the
 * previously accepted name is kept.
 */
function acceptNames(crd: JsonObject, crds: readonly JsonObject[]): AcceptedNames {
  const otherCrds = crds.filter(
    (each) =>
      uidOf(each) !== uidOf(crd) && textAt(each, "spec", "group") === textAt(crd, "spec", "group"),
  );
  const usedResourceNames = new Set(
    otherCrds.flatMap((each) => resourceNames(objectAt(each, "status", "acceptedNames"))),
  );
  const usedKinds = new Set(
    otherCrds.flatMap((each) => kindNames(objectAt(each, "status", "acceptedNames"))),
  );
  const requestedNames = objectAt(crd, "spec", "names") ?? {};
  const previousNames = objectAt(crd, "status", "acceptedNames") ?? {};
  const conflicts = [
    ...findNameConflict("PluralConflict", requestedNames["plural"], usedResourceNames),
    ...findNameConflict("SingularConflict", requestedNames["singular"], usedResourceNames),
    ...listAt(requestedNames, "shortNames").flatMap((each) =>
      findNameConflict("ShortNamesConflict", each, usedResourceNames),
    ),
    ...findNameConflict("KindConflict", requestedNames["kind"], usedKinds),
    ...findNameConflict("ListKindConflict", requestedNames["listKind"], usedKinds),
  ];
  const conflictReasons = new Set(conflicts.map((each) => each.reason));
  const names = { requestedNames, previousNames, conflictReasons };
  return {
    acceptedNames: omitUndefined({
      categories: requestedNames["categories"],
      kind: acceptedName(names, "kind", "KindConflict"),
      listKind: acceptedName(names, "listKind", "ListKindConflict"),
      plural: acceptedName(names, "plural", "PluralConflict"),
      shortNames: acceptedName(names, "shortNames", "ShortNamesConflict"),
      singular: acceptedName(names, "singular", "SingularConflict"),
    }),
    conflict: conflictOf(conflicts),
  };
}

/** The requested name, or the previously accepted name if another CRD uses the requested one. */
function acceptedName(
  names: {
    readonly requestedNames: JsonObject;
    readonly previousNames: JsonObject;
    readonly conflictReasons: ReadonlySet<string>;
  },
  field: string,
  reason: string,
): Json | undefined {
  return names.conflictReasons.has(reason)
    ? names.previousNames[field]
    : names.requestedNames[field];
}

interface NameConflict {
  readonly reason: string;
  readonly message: string;
}

function findNameConflict(
  reason: string,
  name: Json | undefined,
  usedNames: ReadonlySet<string>,
): readonly NameConflict[] {
  if (typeof name !== "string" || name === "" || !usedNames.has(name)) return [];
  return [{ reason, message: `"${name}" is already in use` }];
}

/**
 * The conflict to report in the `NamesAccepted` condition. It is the last one, because on the real
 * server each conflict overwrites that condition.
 */
function conflictOf(conflicts: readonly NameConflict[]): AcceptedNames["conflict"] {
  const last = conflicts.at(-1);
  if (last === undefined) return undefined;
  return { reason: last.reason, message: last.message };
}

function resourceNames(names: JsonObject | undefined): readonly string[] {
  return [
    textAt(names, "plural") ?? "",
    textAt(names, "singular") ?? "",
    ...listAt(names, "shortNames").map(String),
  ].filter((each) => each !== "");
}

function kindNames(names: JsonObject | undefined): readonly string[] {
  return [textAt(names, "kind") ?? "", textAt(names, "listKind") ?? ""].filter(
    (each) => each !== "",
  );
}
