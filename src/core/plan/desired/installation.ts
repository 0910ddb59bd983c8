import { TASK_KINDS } from "../../manifests/hook-annotations.ts";
import type { Manifest } from "../../manifests/manifest.ts";
import { claimRef, listGeneratedClaims } from "../../model/object/claims.ts";
import { textAt } from "../../model/object/json.ts";
import {
  kindKey,
  type ObjectId,
  type ObjectKey,
  type ObjectRef,
  objectKey,
  parseObjectId,
} from "../../model/object/object-id.ts";
import { type HookState, parseHookState } from "../../rollout/hooks/state.ts";
import { modeOf } from "../model/mode.ts";
import type { Query } from "../model/plan.ts";
import type { Snapshot } from "../model/snapshot.ts";
import { digestsOf } from "./content-digests.ts";

/** Whether everything that the stack had installed is gone. */
export type Removal =
  | { readonly kind: "none" }
  /**
   * The cache shows no object of the stack, but it misses objects without our label. The queries
   * look for those.
   */
  | { readonly kind: "unconfirmed"; readonly queries: readonly Query[] }
  /** No object of the stack was found, but `subject`, an object or a kind, is unreadable. */
  | { readonly kind: "unknown"; readonly subject: string }
  /** Nothing is left. Under `apply.selfHeal: false`, a reinstall waits for a change in Git. */
  | { readonly kind: "stays-deleted" }
  | { readonly kind: "certain" };

const NO_REMOVAL: Removal = { kind: "none" };
const CRD = "CustomResourceDefinition.apiextensions.k8s.io";

/**
 * Whether the stack was installed and nothing of it is left, so that it has to be installed again.
 * An install hook may initialise a database, so the result is false if there is any doubt.
 *
 * The snapshot must have the results of all the planner's queries. The result turns false once the
 * reinstall has cleared the history or created an object.
 */
export function wasWholeStackDeleted(snapshot: Snapshot): boolean {
  return findRemoval(snapshot).kind === "certain";
}

/**
 * Looks for anything that is left of the stack: a hook, another object in Git, an orphan or a
 * StatefulSet's claim.
 */
export function findRemoval(snapshot: Snapshot): Removal {
  const { desired, members, listFailed, listForbidden } = snapshot;
  const showsInstall = buildInstallFilter(snapshot);
  for (const key of members) {
    const id = parseObjectId(key);
    if (id === undefined || showsInstall(id)) return NO_REMOVAL;
  }
  const manifests = desired.manifests.filter(({ id }) => showsInstall(id));
  if (mayBeRemovedByHook(snapshot)) return NO_REMOVAL;
  if (listForbidden.size > 0 || !wasInstalled(manifests, showsInstall, snapshot)) return NO_REMOVAL;
  const refs = manifests.flatMap((each) => [each, ...findFirstClaims(each)]);
  const presences = refs.map((ref) => findPresence(ref, snapshot));
  if (presences.includes("present")) return NO_REMOVAL;
  const unreadableRef = refs[presences.indexOf("unreadable")];
  const [subject] = unreadableRef === undefined ? listFailed.keys() : [objectKey(unreadableRef.id)];
  if (subject !== undefined) return { kind: "unknown", subject };
  const unreadRefs = refs.filter((_, index) => presences[index] === "unread");
  if (unreadRefs.length === 0) {
    return { kind: staysDeleted(snapshot) ? "stays-deleted" : "certain" };
  }
  return { kind: "unconfirmed", queries: unreadRefs.map(queryFor) };
}

/**
 * Whether a pre-hook of an upgrade may have deleted the objects, and Lockstep then the hook. A hook that
 * disappears while it runs was deleted by someone else, as with its namespace.
 */
function mayBeRemovedByHook({ hooks }: Snapshot): boolean {
  const state = parseHookState(hooks?.state ?? "");
  if (state?.pause === undefined || state.operation !== "upgrade") return false;
  return ![...state.runs.values()].some(({ status }) => status === "running");
}

/** Whether self-healing is off, and Git still has the content recorded in the hook state. */
function staysDeleted(snapshot: Snapshot): boolean {
  if (snapshot.rules.selfHeals !== false) return false;
  const state = parseHookState(snapshot.hooks?.state ?? "");
  return state !== undefined && state.contentDigest === digestsOf(snapshot).all;
}

function queryFor({ id, apiVersion, isGeneratedClaim }: Candidate): Query {
  return { type: isGeneratedClaim ? "object-via-list" : "object", ref: { id, apiVersion } };
}

/**
 * Returns a test of whether an object is evidence that the stack is installed. If the stack has
 * namespaced objects, only those are, because cluster-scoped ones outlive a deleted namespace.
 * Otherwise every object is, except Namespaces and CRDs.
 */
function buildInstallFilter({ desired }: Snapshot): (id: ObjectId) => boolean {
  const hasNamespacedObjects = desired.manifests.some(
    ({ id, hook }) => !hook && id.namespace !== "",
  );
  return (id) =>
    hasNamespacedObjects ? id.namespace !== "" : !["Namespace", CRD].includes(kindKey(id));
}

/**
 * Whether the stack has been reinstalled, and the object is one that outlives a removal, such as a
 * Namespace or CRD.
 */
export function mayHaveOutlivedRemoval(id: ObjectId, snapshot: Snapshot): boolean {
  if (buildInstallFilter(snapshot)(id)) return false;
  return (parseHookState(snapshot.hooks?.state ?? "")?.reinstallTimesMs.length ?? 0) > 0;
}

/** Whether the stack has hooks, or had hooks in an earlier revision. */
export function usesHooks({ desired, hooks }: Snapshot): boolean {
  return desired.graph.hooks !== undefined || (hooks?.state ?? "") !== "";
}

/** Whether Lockstep creates the object if it is missing. */
export function isCreatable(manifest: Manifest, { rules }: Snapshot): boolean {
  return ["enforce", "create-only"].includes(modeOf(manifest, rules).mode);
}

/**
 * Whether Lockstep has applied a non-hook object that should still exist. Jobs and Pods prove
 * nothing, because they may be deleted when they finish. A stack without hooks needs two such
 * objects in Git, because the deletion of its only object is ordinary drift.
 */
function wasInstalled(
  manifests: readonly Manifest[],
  showsInstall: (id: ObjectId) => boolean,
  snapshot: Snapshot,
): boolean {
  const lastingManifests = manifests.filter(
    ({ id, hook }) => !hook && !TASK_KINDS.has(kindKey(id)),
  );
  if (lastingManifests.length < (usesHooks(snapshot) ? 1 : 2)) return false;
  const manifestsByKey = new Map(manifests.map((each) => [objectKey(each.id), each]));
  const runs: HookState["runs"] = parseHookState(snapshot.hooks?.state ?? "")?.runs ?? new Map();
  return [...snapshot.history.keys()].some((key) => {
    const id = hasBeenApplied(key, snapshot) ? parseObjectId(key) : undefined;
    if (id === undefined || !showsInstall(id) || TASK_KINDS.has(kindKey(id))) return false;
    const manifest = manifestsByKey.get(key);
    // For an object that has left Git, a recorded run shows that it was a hook.
    return manifest === undefined
      ? !runs.has(key)
      : manifest.hook === undefined && isCreatable(manifest, snapshot);
  });
}

export function hasBeenApplied(key: ObjectKey, { history }: Snapshot): boolean {
  return (history.get(key)?.appliedRevision ?? "") !== "";
}

/** An object to look for. */
interface Candidate extends ObjectRef {
  readonly isGeneratedClaim?: true;
}

/** The claims of a StatefulSet's first pod, which keep its data after it is deleted. */
function findFirstClaims({ id, body }: Manifest): readonly Candidate[] {
  return listGeneratedClaims(body, 1).map(({ name }) => ({
    ...claimRef(id.namespace, name),
    isGeneratedClaim: true,
  }));
}

/**
 * Whether the object exists. `unread`: a fresh read is needed. The result is also `present` if the
 * object may exist and a later read would not settle that.
 */
function findPresence(
  { id, isGeneratedClaim }: Candidate,
  snapshot: Snapshot,
): "present" | "gone" | "unread" | "unreadable" {
  const key = objectKey(id);
  const observation = snapshot.observations.get(key);
  if (observation === undefined) return "unread";
  switch (observation.kind) {
    case "present":
      return "present";
    case "absent":
      return snapshot.freshlyRead.has(key) ? "gone" : "unread";
    // An applied object may still exist, because the server may have dropped only this API version.
    case "not-served":
      return !hasBeenApplied(key, snapshot) || isCrdGone(id, snapshot) ? "gone" : "present";
    case "unreadable":
      return isGeneratedClaim === true && observation.isForbidden === true
        ? "present"
        : "unreadable";
  }
}

/** Whether the stack's own CRD for the kind was deleted, which deletes all objects of the kind. */
function isCrdGone({ group, kind }: ObjectId, { desired, observations }: Snapshot): boolean {
  return desired.manifests.some(
    ({ id, body }) =>
      kindKey(id) === CRD &&
      textAt(body, "spec", "group") === group &&
      textAt(body, "spec", "names", "kind") === kind &&
      observations.get(objectKey(id))?.kind === "absent",
  );
}
