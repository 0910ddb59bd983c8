import { TASK_KINDS } from "../../manifests/hook-annotations.ts";
import type { RenderedObject } from "../../manifests/inputs/kept/rendered-strings.ts";
import type { Manifest } from "../../manifests/manifest.ts";
import { CONTROL_KEYS } from "../../model/base/control-keys.ts";
import { isEmptyClaim } from "../../model/object/claim-contents.ts";
import { claimTemplatesOf } from "../../model/object/claim-templates.ts";
import { CLAIM, claimRef, listGeneratedClaims } from "../../model/object/claims.ts";
import type { JsonObject } from "../../model/object/json.ts";
import { annotationOf, isTerminating } from "../../model/object/live-object.ts";
import {
  kindKey,
  type ObjectId,
  type ObjectKey,
  type ObjectRef,
  objectKey,
} from "../../model/object/object-id.ts";
import { type DesiredState } from "../../revisions/desired-state.ts";
import { findPodReferences, findPodSpecs } from "../../rollout/references/pod-references.ts";
import type { Query } from "../model/plan.ts";
import { findLive, keysOf, manifestAtKey, type Snapshot } from "../model/snapshot.ts";
import { holdsData } from "../policy/data-loss.ts";
import { isCreatable } from "./installation.ts";

/** What the cluster shows about an object with generated values of which the stack knows nothing. */
export type EarlierUse =
  /** The stack ran the object's users without it, so it is new. */
  | { readonly kind: "added" }
  /** Nothing shows that it has existed. A restore may yet bring something back. */
  | { readonly kind: "none" }
  | { readonly kind: "unread"; readonly queries: readonly Query[] }
  /** `ref` is a workload or claim that has used the values, or that cannot be read. */
  | { readonly kind: "found" | "unreadable"; readonly ref: ObjectRef }
  /** `ref` is a claim that the stack mounts but does not make, and that may hold data. */
  | { readonly kind: "foreign-data"; readonly ref: ObjectRef };

const NONE: EarlierUse = { kind: "none" };

/**
 * Tells a first install from a restore without Secrets. `undefined` if that is not in question. It does not
 * rely on `managedFields`, which a restore may drop.
 */
export function findEarlierUse(object: RenderedObject, snapshot: Snapshot): EarlierUse | undefined {
  const { manifest, live, applied, kept } = object;
  const isKnown = live !== undefined || applied !== "none" || kept.size > 0;
  if (isKnown || TASK_KINDS.has(kindKey(manifest.id))) return undefined;
  const { users, areAssumed } = findUsers(manifest, snapshot);
  const suspects = users.filter((each) => !ranWithout(each, manifest, snapshot));
  if (users.length > 0 && suspects.length === 0) return { kind: "added" };
  if (!isCreatable(manifest, snapshot)) return NONE;
  const uses = suspects.map((user) => {
    const liveUser = findLive(objectKey(user.id), snapshot);
    if (liveUser === undefined) return findRemains(user, manifest, snapshot);
    if (areAssumed) return findUseByCommit(user, manifest, snapshot);
    const isUsed = hasUsed({ id: user.id, body: liveUser }, manifest.id, snapshot);
    return isUsed ? ({ kind: "found", ref: user } as const) : NONE;
  });
  return combine(uses);
}

function combine(uses: readonly EarlierUse[]): EarlierUse {
  const found = uses.find(({ kind }) => kind === "found");
  if (found !== undefined) return found;
  const queries = uses.flatMap((each) => (each.kind === "unread" ? each.queries : []));
  if (queries.length > 0) return { kind: "unread", queries };
  return uses.find((each) => "ref" in each) ?? NONE;
}

/**
 * The lasting objects that refer to the manifest. If a Secret has none, a Job or a program may have put its
 * password into any data of the namespace.
 */
function findUsers(
  manifest: Manifest,
  snapshot: Snapshot,
): { readonly users: readonly Manifest[]; readonly areAssumed: boolean } {
  const { id, hook } = manifest;
  const { byTarget, withClaims } = snapshot.memos.call(indexUsers, snapshot.desired);
  if (withClaims.includes(manifest)) return { users: [manifest], areAssumed: false };
  const users = (byTarget.get(objectKey(id)) ?? []).map(({ user }) => user);
  const areAssumed = users.length === 0 && kindKey(id) === "Secret" && hook === undefined;
  return {
    users: areAssumed ? withClaims.filter((each) => each.id.namespace === id.namespace) : users,
    areAssumed,
  };
}

function indexUsers({ graph, manifests }: DesiredState): {
  readonly byTarget: ReadonlyMap<ObjectKey, readonly { readonly user: Manifest }[]>;
  readonly withClaims: readonly Manifest[];
} {
  const lasting = manifests.filter(({ id }) => !TASK_KINDS.has(kindKey(id)));
  const byKey = new Map(lasting.map((each) => [objectKey(each.id), each]));
  const references = graph.edges.flatMap(({ dependent, target }) => {
    const user = byKey.get(objectKey(dependent));
    const isSource = ["Secret", "ConfigMap"].includes(kindKey(target));
    return user && isSource && refersTo(user, target) ? { user, key: objectKey(target) } : [];
  });
  return {
    byTarget: Map.groupBy(references, ({ key }) => key),
    withClaims: lasting.filter(hasClaims),
  };
}

type Referrer = Pick<Manifest, "id" | "body">;

function podReferencesOf(object: Referrer): readonly ObjectId[] {
  return findPodSpecs(object, new Map()).flatMap((spec) =>
    findPodReferences(spec, object.id.namespace),
  );
}

/** A custom resource may name the target anywhere in its spec. */
function refersTo(object: Referrer, target: ObjectId): boolean {
  return ["", "apps", "batch"].includes(object.id.group)
    ? podReferencesOf(object).some((id) => objectKey(id) === objectKey(target))
    : JSON.stringify(object.body["spec"] ?? {}).includes(`"${target.name}"`);
}

function hasClaims(object: Referrer): boolean {
  return (
    claimTemplatesOf(object.body).length > 0 ||
    podReferencesOf(object).some(({ kind }) => kind === CLAIM)
  );
}

function commitOf(live: JsonObject | undefined): string | undefined {
  return live && annotationOf(live, CONTROL_KEYS.revision);
}

/**
 * Whether the stack remembers `user` as it is live, from before it first planned the manifest. After a restore
 * it meets both in one pass.
 */
function ranWithout(user: ObjectRef, manifest: Manifest, snapshot: Snapshot): boolean {
  const key = objectKey(user.id);
  const { appliedRevision = "" } = snapshot.history.get(key) ?? {};
  return (
    !snapshot.history.has(objectKey(manifest.id)) &&
    appliedRevision !== "" &&
    appliedRevision === (commitOf(findLive(key, snapshot)) ?? appliedRevision)
  );
}

/** Lockstep applies a workload after its Secret. One that another tool installed counts only with data. */
function hasUsed(live: Referrer, target: ObjectId, { rules }: Snapshot): boolean {
  return (
    refersTo(live, target) &&
    (commitOf(live.body) !== undefined || hasClaims(live) || holdsData(live.body, rules))
  );
}

/** Whether the commit that a live workload came from had the manifest too. */
function findUseByCommit(user: Manifest, manifest: Manifest, snapshot: Snapshot): EarlierUse {
  const { id, apiVersion } = manifest;
  const commit = commitOf(findLive(objectKey(user.id), snapshot));
  if (commit === undefined) return NONE;
  if (commit === snapshot.desired.revision) return { kind: "found", ref: user };
  const earlier = snapshot.earlierManifests.get(manifestAtKey(objectKey(id), commit));
  if (earlier === undefined) {
    return { kind: "unread", queries: [{ type: "manifest-at", ref: { id, apiVersion }, commit }] };
  }
  if (earlier === "lost") return NONE;
  return { kind: earlier === "unreachable" ? "unreadable" : "found", ref: user };
}

/** Looks for a workload that the cache lacks, and then for its claims. */
function findRemains(user: Manifest, manifest: Manifest, snapshot: Snapshot): EarlierUse {
  if (!isCreatable(user, snapshot)) return NONE;
  const workload = findPresence(user, "object", snapshot);
  if (workload.kind !== "none") return workload;
  const keysInGit = snapshot.memos.call(keysOf, snapshot.desired.manifests);
  const mounted = podReferencesOf(user)
    .filter((id) => id.kind === CLAIM)
    .map((id) => ({ id, apiVersion: "v1" }))
    .filter((ref) => !ranWithout(ref, manifest, snapshot));
  return combine([
    ...mounted.map((ref) =>
      keysInGit.has(objectKey(ref.id))
        ? findPresence(ref, "object", snapshot)
        : findForeignData(ref, snapshot),
    ),
    ...listGeneratedClaims(user.body).map(({ name }) =>
      findPresence(claimRef(user.id.namespace, name), "object-via-list", snapshot),
    ),
  ]);
}

/** A claim that the stack does not make, such as an `existingClaim`, is there before a first install too. */
function findForeignData(ref: ObjectRef, snapshot: Snapshot): EarlierUse {
  const presence = findPresence(ref, "object-via-list", snapshot);
  const claim = findLive(objectKey(ref.id), snapshot);
  if (presence.kind !== "found" || claim === undefined) return presence;
  return isEmptyClaim(claim, snapshot.nowMs) ? NONE : { kind: "foreign-data", ref };
}

function findPresence(
  { id, apiVersion }: ObjectRef,
  type: "object" | "object-via-list",
  { freshlyRead, observations }: Snapshot,
): EarlierUse {
  const ref = { id, apiVersion };
  const unread: EarlierUse = { kind: "unread", queries: [{ type, ref }] };
  const observation = observations.get(objectKey(id));
  if (observation === undefined) return unread;
  const isFresh = freshlyRead.has(objectKey(id));
  switch (observation.kind) {
    case "present":
      return isTerminating(observation.object) ? NONE : { kind: "found", ref };
    case "absent":
      return isFresh ? NONE : unread;
    case "not-served":
      return NONE;
    case "unreadable":
      if (!isFresh) return unread;
      // The right to list claims is optional, and a first install must work without it.
      return observation.isForbidden === true ? NONE : { kind: "unreadable", ref };
  }
}
