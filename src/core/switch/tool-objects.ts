// How the live objects of Flux and Argo CD are paused, and what they say about themselves.
// Sources: `Reconcile`, `apply` and `finalizeStatus` in github.com/fluxcd/kustomize-controller, `Reconcile` in
// github.com/fluxcd/helm-controller, and `canProcessApp` and `createOrUpdateInCluster` in github.com/argoproj/argo-cd.

import { readLiveToolObject } from "../compat/tools/activity.ts";
import {
  type Json,
  type JsonObject,
  listAt,
  objectAt,
  textAt,
  textsAt,
  valueAt,
} from "../model/object/json.ts";
import { annotationOf, idOf, labelOf } from "../model/object/live-object.ts";
import { type ObjectId, type ObjectKey, objectKey } from "../model/object/object-id.ts";
import {
  annotationPointer,
  BEFORE_SWITCH,
  type Edit,
  editOf,
  type Fields,
  recordedFields,
} from "./edits.ts";

const SKIP_RECONCILE = "argocd.argoproj.io/skip-reconcile";

/** On an Application, or on the Secret of a cluster. */
export const SKIP = annotationPointer(SKIP_RECONCILE);

/** Flux's controllers copy its value to `status.lastHandledReconcileAt`, even while the object is suspended. */
export const REQUESTED_AT = "reconcile.fluxcd.io/requestedAt";

/** A Kustomization neither applies, prunes nor health-checks a live object that has this annotation. */
export const SHIELD = annotationPointer("kustomize.toolkit.fluxcd.io/reconcile");

/** An ApplicationSet removes every other annotation that its template lacks. */
export const PRESERVED = "/spec/preservedFields/annotations";
export const PRESERVED_KEYS: readonly string[] = [SKIP_RECONCILE, BEFORE_SWITCH];

const SUSPENSION: Fields = { "/spec/suspend": true, [SHIELD]: "disabled" };

/** The fields that pause each kind. */
const PAUSES: ReadonlyMap<string, Fields> = new Map([
  ["Kustomization", SUSPENSION],
  ["HelmRelease", SUSPENSION],
  [
    "ResourceSet",
    { [annotationPointer("fluxcd.controlplane.io/reconcile")]: "disabled", [SHIELD]: "disabled" },
  ],
  ["Application", { [SKIP]: "true" }],
  [
    // A set has no pause, so it is made to generate paused Applications. Its own annotation tells the agent.
    "ApplicationSet",
    {
      [SKIP]: "true",
      [`/spec/template${SKIP}`]: "true",
      [`/spec/template${annotationPointer(BEFORE_SWITCH)}`]: JSON.stringify({ [SKIP]: null }),
    },
  ],
]);

export function keyOf(live: JsonObject): ObjectKey {
  return objectKey(idOf(live));
}

export function kindOf(live: JsonObject): string {
  return idOf(live).kind;
}

export function nameOf(live: JsonObject): string {
  const { kind, namespace, name } = idOf(live);
  return `${kind} ${namespace}/${name}`;
}

/** Whether it deploys something, unlike a source. */
export function isDeployer(live: JsonObject): boolean {
  return PAUSES.has(kindOf(live));
}

export function isArgo(live: JsonObject): boolean {
  return idOf(live).group === "argoproj.io";
}

export function isPaused(live: JsonObject): boolean {
  return readLiveToolObject(live).isSuspended;
}

/** The pointers of the pause that the switch has recorded. */
export function pausePointersOf(live: JsonObject): readonly string[] {
  return Object.keys(recordedFields(live)).filter((pointer) => pointer !== PRESERVED);
}

export function isPausedBySwitch(live: JsonObject): boolean {
  return isPaused(live) && pausePointersOf(live).length > 0;
}

/** @param token Differs from that of any other run. */
export function pauseOf(live: JsonObject, token: string): Edit {
  const isAnswered = ["Kustomization", "HelmRelease"].includes(kindOf(live));
  return editOf(live, "paused", {
    replace: PAUSES.get(kindOf(live)) ?? {},
    set: isAnswered ? { [annotationPointer(REQUESTED_AT)]: `${token} pause` } : {},
  });
}

export function preservedAnnotationsOf(set: JsonObject): readonly string[] {
  return textsAt(set, "spec", "preservedFields", "annotations");
}

export function conditionOf(live: JsonObject, type: string): JsonObject | undefined {
  return objectAt(
    listAt(live, "status", "conditions").find((each) => textAt(each, "type") === type),
  );
}

/** Whether a sync is running or due. Flux handles one request at a time, so an answer ends all earlier ones. */
export function isBusy(live: JsonObject): boolean {
  if (isArgo(live)) return valueAt(live, "operation") !== undefined;
  if (kindOf(live) === "ResourceSet") return false;
  const request = annotationOf(live, REQUESTED_AT);
  if (request && request !== textAt(live, "status", "lastHandledReconcileAt")) return true;
  return !isPaused(live) && textAt(conditionOf(live, "Reconciling"), "reason") === "Progressing";
}

/** Whether automated sync skips a commit that someone has rolled back. Source: `skipRolledBackRevision`. */
export function isRolledBack(live: JsonObject): boolean {
  const revisions = [
    textAt(live, "status", "rolledBackRevision") ?? "",
    ...textsAt(live, "status", "rolledBackRevisions"),
  ];
  const isAware = valueAt(live, "spec", "syncPolicy", "automated", "rollbackAware") !== false;
  return isAware && revisions.some((each) => each !== "");
}

/** The ApplicationSet that has generated an Application. */
export function setKeyOf(live: JsonObject): ObjectKey | undefined {
  const owner = listAt(live, "metadata", "ownerReferences").find(
    (each) => textAt(each, "kind") === "ApplicationSet",
  );
  return owner === undefined ? undefined : referencedKey(owner, idOf(live));
}

/** The Kustomization that has applied an object. */
export function kustomizationKeyOf(live: JsonObject): ObjectKey | undefined {
  const group = "kustomize.toolkit.fluxcd.io";
  const [namespace, name] = [labelOf(live, `${group}/namespace`), labelOf(live, `${group}/name`)];
  return namespace && name
    ? objectKey({ group, kind: "Kustomization", namespace, name })
    : undefined;
}

/** The Applications and ApplicationSets that an Application applies, as entries of its status. */
export function declaredBy(live: JsonObject): ReadonlyMap<ObjectKey, Json> {
  const entries = listAt(live, "status", "resources").filter(
    (each) => kindOf(live) === "Application" && textAt(each, "group") === "argoproj.io",
  );
  return new Map(entries.map((each) => [referencedKey(each, idOf(live)), each]));
}

export function dependencyKeysOf(live: JsonObject): readonly ObjectKey[] {
  return listAt(live, "spec", "dependsOn").map((each) => referencedKey(each, idOf(live)));
}

/** The sources of a Kustomization or HelmRelease, each before the one that is built from it. */
export function sourceKeysOf(live: JsonObject): readonly ObjectKey[] {
  const spec = objectAt(live, "spec");
  // It is `namespace/name` for a HelmChart, and begins with the kind for any other source.
  const parts = textAt(live, "status", "helmChart")?.split("/") ?? [];
  const [name, namespace, kind = "HelmChart"] = parts.toReversed();
  const references = [
    objectAt(spec, "sourceRef") ?? objectAt(spec, "chartRef"),
    objectAt(spec, "chart", "spec", "sourceRef"),
    namespace && name ? { kind, namespace, name } : undefined,
  ];
  const defaults = { ...idOf(live), group: "source.toolkit.fluxcd.io" };
  return references.flatMap((each) => (each ? referencedKey(each, defaults) : []));
}

function referencedKey(reference: Json, defaults: ObjectId): ObjectKey {
  return objectKey({
    group: defaults.group,
    kind: textAt(reference, "kind") ?? defaults.kind,
    namespace: textAt(reference, "namespace") || defaults.namespace,
    name: textAt(reference, "name") ?? "",
  });
}
