import {
  type Json,
  type JsonObject,
  listAt,
  objectAt,
  textAt,
} from "../../../../src/core/model/object/json.ts";
import { isTerminating, uidOf } from "../../../../src/core/model/object/live-object.ts";
import { conditionOf, conditionsOf, findCondition, setCondition } from "../../base/conditions.ts";
import { definedOnly, withMetadata } from "../../base/fields.ts";
import { timeText } from "../../base/time-text.ts";
import { CRDS, isOf } from "../../kinds/model/collections.ts";
import { CRD_CLEANUP } from "../../requests/delete/deletion-rules.ts";
import type { Change, ObjectLocation } from "../../store/object-store.ts";
import {
  type ClusterView,
  type Controller,
  type Decision,
  NO_WRITES,
} from "../runtime/controller.ts";
import { remove, type Write, writeStatus } from "../runtime/writes.ts";

/** The most custom resources deleted in one reconcile. */
const BURST = 200;

/**
 * Accepts the names of CRDs and establishes them. Before a CRD is removed, it deletes its custom
 * resources.
 * @see
 * https://kubernetes.io/docs/tasks/extend-kubernetes/custom-resources/custom-resource-definitions/
 */
export function crdController(): Controller {
  return { name: "crd-controller", userAgent: "kube-apiserver", concerns, decide };
}

/**
 * Requeues a changed CRD, or the terminating CRD of a changed custom resource. Deleting a CRD also
 * requeues the others in its group, because it may free a name.
 */
function concerns(change: Change, view: ClusterView): readonly ObjectLocation[] {
  const { place: location, kind, object } = change;
  if (isOf(location, CRDS)) {
    const group = textAt(object, "spec", "group");
    const others = view
      .list(CRDS)
      .filter((each) => kind === "deleted" && textAt(each, "spec", "group") === group)
      .map((each) => ({ ...CRDS, namespace: "", name: textAt(each, "metadata", "name") ?? "" }));
    return [location, ...others];
  }
  if (kind === "added") return [];
  const crd = { ...CRDS, namespace: "", name: `${location.plural}.${location.group}` };
  const live = location.group.includes(".") ? view.get(crd) : undefined;
  return live !== undefined && isTerminating(live) ? [crd] : [];
}

function decide(location: ObjectLocation, view: ClusterView): Decision {
  const crd = view.get(location);
  if (crd === undefined) return NO_WRITES;
  return { writes: isTerminating(crd) ? cleanUp(crd, view) : establish(crd, view) };
}

/** Accepts the names first, and sets `Established` in a second write. */
function establish(crd: JsonObject, view: ClusterView): readonly Write[] {
  const { acceptedNames, conflict } = acceptNames(crd, view.list(CRDS));
  const time = timeText(view.now);
  const old = conditionsOf(crd);
  const accepted = setCondition(old, {
    type: "NamesAccepted",
    lastTransitionTime: time,
    ...(conflict === undefined
      ? { status: "True", reason: "NoConflicts", message: "no conflicts found" }
      : { status: "False", ...conflict }),
  });
  const wasEstablished = textAt(findCondition(old, "Established"), "status") === "True";
  const isInstalling = textAt(findCondition(old, "Established"), "reason") === "Installing";
  const established = wasEstablished
    ? accepted
    : setCondition(accepted, {
        type: "Established",
        lastTransitionTime: time,
        ...establishedText(conflict === undefined, isInstalling),
      });
  return writeStatus(crd, {
    ...objectAt(crd, "status"),
    acceptedNames,
    conditions: established,
  });
}

function establishedText(hasNames: boolean, isInstalling: boolean): JsonObject {
  if (!hasNames) {
    return { status: "False", reason: "NotAccepted", message: "not all names are accepted" };
  }
  const message = "the initial names have been accepted";
  return isInstalling
    ? { status: "True", reason: "InitialNamesAccepted", message }
    : { status: "False", reason: "Installing", message };
}

function cleanUp(crd: JsonObject, view: ClusterView): readonly Write[] {
  if (!listAt(crd, "metadata", "finalizers").includes(CRD_CLEANUP)) return [];
  const group = textAt(crd, "spec", "group") ?? "";
  const plural = textAt(crd, "spec", "names", "plural") ?? "";
  const instances = view.list({ group, plural });
  if (instances.length === 0) return finished(crd, view.now);
  const reason = textAt(conditionOf(crd, "Terminating"), "reason");
  if (reason !== "InstanceDeletionInProgress") {
    return terminating(crd, view.now, {
      status: "True",
      reason: "InstanceDeletionInProgress",
      message: "CustomResource deletion is in progress",
    });
  }
  return instances
    .filter((each) => !isTerminating(each))
    .slice(0, BURST)
    .map((each) => remove(each));
}

/**
 * Removes the finalizer of a CRD that has no custom resources left, which completes its deletion.
 */
function finished(crd: JsonObject, now: number): readonly Write[] {
  const reason = textAt(conditionOf(crd, "Terminating"), "reason");
  if (reason !== "InstanceDeletionCompleted") {
    return terminating(crd, now, {
      status: "False",
      reason: "InstanceDeletionCompleted",
      message: "removed all instances",
    });
  }
  const finalizers = listAt(crd, "metadata", "finalizers").filter((each) => each !== CRD_CLEANUP);
  const object = withMetadata(crd, { finalizers });
  return [{ kind: "update", object, subresource: "status" }];
}

function terminating(crd: JsonObject, now: number, text: JsonObject): readonly Write[] {
  const condition = { type: "Terminating", lastTransitionTime: timeText(now), ...text };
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
 * Accepts the names that no other CRD in the group has. On a conflict, the previously accepted name
 * is kept.
 */
function acceptNames(crd: JsonObject, all: readonly JsonObject[]): AcceptedNames {
  const others = all.filter(
    (each) =>
      uidOf(each) !== uidOf(crd) && textAt(each, "spec", "group") === textAt(crd, "spec", "group"),
  );
  const plain = new Set(
    others.flatMap((each) => plainNames(objectAt(each, "status", "acceptedNames"))),
  );
  const kinds = new Set(
    others.flatMap((each) => kindNames(objectAt(each, "status", "acceptedNames"))),
  );
  const wanted = objectAt(crd, "spec", "names") ?? {};
  const before = objectAt(crd, "status", "acceptedNames") ?? {};
  const conflicts = [
    ...findNameConflict("PluralConflict", wanted["plural"], plain),
    ...findNameConflict("SingularConflict", wanted["singular"], plain),
    ...listAt(wanted, "shortNames").flatMap((each) =>
      findNameConflict("ShortNamesConflict", each, plain),
    ),
    ...findNameConflict("KindConflict", wanted["kind"], kinds),
    ...findNameConflict("ListKindConflict", wanted["listKind"], kinds),
  ];
  const taken = new Set(conflicts.map((each) => each.of));
  const names = { wanted, before, taken };
  return {
    acceptedNames: definedOnly({
      categories: wanted["categories"],
      kind: pick(names, "kind", "KindConflict"),
      listKind: pick(names, "listKind", "ListKindConflict"),
      plural: pick(names, "plural", "PluralConflict"),
      shortNames: pick(names, "shortNames", "ShortNamesConflict"),
      singular: pick(names, "singular", "SingularConflict"),
    }),
    conflict: conflictOf(conflicts),
  };
}

/** The requested name, or the previously accepted one if it is taken. */
function pick(
  names: {
    readonly wanted: JsonObject;
    readonly before: JsonObject;
    readonly taken: ReadonlySet<string>;
  },
  field: string,
  reason: string,
): Json | undefined {
  return names.taken.has(reason) ? names.before[field] : names.wanted[field];
}

interface NameConflict {
  readonly of: string;
  readonly message: string;
}

function findNameConflict(
  of: string,
  name: Json | undefined,
  taken: ReadonlySet<string>,
): readonly NameConflict[] {
  if (typeof name !== "string" || name === "" || !taken.has(name)) return [];
  return [{ of, message: `"${name}" is already in use` }];
}

/** Reports only the last conflict, because each one overwrites the condition. */
function conflictOf(conflicts: readonly NameConflict[]): AcceptedNames["conflict"] {
  const last = conflicts.at(-1);
  if (last === undefined) return undefined;
  return { reason: last.of, message: last.message };
}

function plainNames(names: JsonObject | undefined): readonly string[] {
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
