import { isOwnEntry } from "../../drift/ownership/fields/manager-entry.ts";
import { wasReleased } from "../../drift/ownership/release.ts";
import { readDataWriters } from "../../drift/ownership/rules/controller-fields.ts";
import {
  findUnmanagedPaths,
  type UnmanagedPathInputs,
  type UnmanagedPaths,
} from "../../drift/unmanaged/detection.ts";
import { findFilledPlaceholders } from "../../drift/unmanaged/placeholders.ts";
import type { WatchedEdit } from "../../drift/watched-edits.ts";
import { appliedDigestOf, isSensitive } from "../../manifests/inputs/render-digest.ts";
import type { Manifest } from "../../manifests/manifest.ts";
import { CONTROL_KEYS } from "../../model/base/control-keys.ts";
import type { JobEnd } from "../../model/object/job-end.ts";
import type { JsonObject } from "../../model/object/json.ts";
import { annotationOf, resourceVersionOf, uidOf } from "../../model/object/live-object.ts";
import {
  type ObjectId,
  type ObjectKey,
  type ObjectRef,
  objectKey,
} from "../../model/object/object-id.ts";
import type { Observation } from "../../model/object/observation.ts";
import { findOwners, isMember, metadataPath } from "../inventory/membership.ts";
import { type ChosenMode, modeOf } from "../model/mode.ts";
import type { Query } from "../model/plan.ts";
import { findSkip, type SkipFinding } from "../model/skip.ts";
import {
  manifestAtKey,
  NO_HISTORY,
  type ObjectHistory,
  type RecordedSources,
  type Snapshot,
  type StackRules,
} from "../model/snapshot.ts";
import {
  findOwner,
  findTakeOver,
  findUnlabelledOwner,
  type OwnedObject,
  type Owner,
  type TakeOver,
} from "../policy/owner.ts";
import { findRevertRequest, type RevertRequest } from "../policy/revert-request.ts";
import { type DesiredObject, findDataWriters, withDataWriters } from "./desired-object.ts";
import type { HookProgress } from "./hook-rollout.ts";
import { findDeletedJobOutcome, recordDeletedJob } from "./job-end.ts";
import { type ManagedObject, withoutUnmanagedPaths } from "./unmanaged-paths.ts";

/** The intent that the live object was last given. */
export type LastApplied =
  /** Never by us, or the object is absent and nobody remembers. */
  | { readonly kind: "none" }
  | { readonly kind: "known"; readonly desired: DesiredObject }
  /** The commit that the object names cannot be had, or says it in another API version than the one that is read. */
  | { readonly kind: "lost"; readonly revision: string }
  /** The repository does not answer: the commit may be ahead of ours. */
  | { readonly kind: "unreachable"; readonly revision: string };

/** Everything that is known of one object in Git before its gates are looked at. */
export interface ObjectState {
  readonly key: ObjectKey;
  readonly ref: ObjectRef;
  readonly manifest: Manifest;
  readonly tier: number;
  readonly hook?: HookProgress;
  readonly mode: ChosenMode;
  readonly skipping: SkipFinding;
  /** Somebody asks on the live object that it is reverted once. */
  readonly request: RevertRequest | undefined;
  readonly observation: Observation | undefined;
  readonly live: JsonObject | undefined;
  readonly owner: Owner;
  /** Our own entry shows that this stack applied it; labels alone can be copied. */
  readonly isMember: boolean;
  /** The owner is another stack and Git does not take the object over, or did so before. */
  readonly isOwnedByOther: boolean;
  readonly takeOver: TakeOver;
  readonly wanted: DesiredObject;
  readonly lastApplied: LastApplied;
  readonly released: UnmanagedPaths;
  /** What the author of the manifest should know of them. */
  readonly lints: ManagedObject["lints"];
  /** Our entry still owns released paths. */
  readonly hasOwnedReleases: boolean;
  /** Git differs from the last applied intent, and a write of ours is to follow. */
  readonly isPending: boolean;
  /** It was applied by us before and is another object now, or gone. */
  readonly isRecreated: boolean;
  /** How the Job that is gone ended at this very intent: it is not run again. */
  readonly ended: JobEnd["outcome"] | undefined;
  readonly memory: ObjectHistory;
  /** What single writes took away from it, and our field manager. */
  readonly seen: { readonly edits: readonly WatchedEdit[]; readonly ownManager: string };
  /** What its sources mean for it; nothing before it is decided (`markCase`). */
  readonly restart: RestartState;
  /** What has to be known before anything can be said. */
  readonly queries: readonly Query[];
}

/** What the Secrets and ConfigMaps that one workload uses mean for it now. */
export interface RestartState {
  /** Sources with another content than its pods know. */
  readonly changed: readonly ObjectKey[];
  /** Those of them that were seen in the cluster, and not foreseen. */
  readonly live: readonly ObjectId[];
  /** Sources that were not there, and no list would show: asked for before its pods are replaced, which read what is there then. */
  readonly missing: readonly ObjectId[];
  /** Sources that this very pass writes with another content: the restart follows. */
  readonly predicted: readonly ObjectKey[];
  /** Epoch milliseconds at which changes that come together are over; `undefined`: nothing changed, or more than time is waited for. */
  readonly dueAtMs: number | undefined;
  /** It would be due, but the workload rolls out, and the config says that this comes first. */
  readonly waitsForRollout: boolean;
  /** It would be due, but sources of it change too often: epoch milliseconds before which its pods do not restart. */
  readonly deferredUntilMs: number | undefined;
  /** The intent that it wants carries the new contents. */
  readonly isDue: boolean;
  /** Git changes nothing of it: the write is for the sources alone. */
  readonly isAlone: boolean;
  /** The last applied intent with what is to be noted about the sources; `undefined`: all is noted. */
  readonly record: DesiredObject | undefined;
  /** What is known of the sources and the workload does not carry. */
  readonly noted: RecordedSources | undefined;
  /** A source is written in this pass, and nobody knows yet what it will hold. */
  readonly waitsForSource: boolean;
}

const NO_RESTART: RestartState = {
  changed: [],
  live: [],
  missing: [],
  predicted: [],
  dueAtMs: undefined,
  waitsForRollout: false,
  deferredUntilMs: undefined,
  isDue: false,
  isAlone: false,
  record: undefined,
  noted: undefined,
  waitsForSource: false,
};

/** Puts together what one look knows of one manifest. */
export function buildObjectState(
  manifest: Manifest,
  snapshot: Snapshot,
  inputs: UnmanagedPathInputs,
): ObjectState {
  const key = objectKey(manifest.id);
  const ref: ObjectRef = { id: manifest.id, apiVersion: manifest.apiVersion };
  const stored = snapshot.memory.get(key) ?? NO_HISTORY;
  const observation = snapshot.observations.get(key);
  const live = observation?.kind === "present" ? observation.object : undefined;
  const owner = ownerOf(key, { live, memory: stored }, snapshot);
  const mode = modeOf(manifest, snapshot.rules);
  const takeOver = findTakeOver(manifest, { live, owner, memory: stored }, snapshot);
  const revision = findAppliedRevision({ live, owner, memory: stored }, snapshot);
  const digest = readAppliedDigest(live, stored, snapshot.rules);
  const applied = findAppliedManifest(manifest, { revision, digest }, snapshot);
  const {
    wanted,
    lastApplied,
    released,
    lints: warnings,
    hasOwnedReleases,
  } = buildDesiredObjects({ manifest, applied, live }, snapshot, inputs);
  const isGone = observation?.kind === "absent";
  const gone = { isGone, isSame: wasApplied(lastApplied, wanted), last: snapshot.gone.get(key) };
  const history = recordDeletedJob(stored, gone, wanted.createdHash);
  const ended = findDeletedJobOutcome(wanted.createdHash, { isGone, memory: history });
  const commits = takeOver.kind === "asking" ? takeOver.commits : [];
  return {
    key,
    ref,
    manifest,
    tier: snapshot.desired.graph.tiers.get(key) ?? 0,
    mode,
    skipping: findSkip(live, snapshot.rules, snapshot.nowMs, manifest.body),
    request: findRevertRequest(live, { mode, memory: history, rules: snapshot.rules }),
    observation,
    live,
    owner,
    isMember: live !== undefined && snapshot.memos.call(isMember, live, snapshot.rules),
    isOwnedByOther: owner.kind === "other" && takeOver.kind !== "wanted",
    takeOver,
    wanted,
    lastApplied: lastApplied ?? { kind: "none" },
    released,
    lints: warnings,
    hasOwnedReleases,
    ended,
    isPending: ended === undefined && needsApply(wanted, { live, lastApplied, mode }),
    isRecreated: history.uid !== "" && (live === undefined || uidOf(live) !== history.uid),
    memory: history,
    seen: findWatchedEdits(key, live, snapshot),
    restart: NO_RESTART,
    queries: [
      ...queryIf(observation === undefined, { ask: "object", ref }),
      ...queryIf(lastApplied === undefined, { ask: "manifest-at", ref, commit: revision, digest }),
      ...commits.map((commit) => ({ ask: "manifest-at", ref, commit }) as const),
      ...queryIf(takeOver.kind === "unheard", { ask: "siblings", ref }),
    ],
  };
}

type AppliedManifest =
  | Exclude<LastApplied, { kind: "known" }>
  | { readonly kind: "known"; readonly manifest: Manifest; readonly revision: string };

interface DesiredObjects
  extends Pick<ObjectState, "wanted" | "released" | "lints" | "hasOwnedReleases"> {
  readonly lastApplied: LastApplied | undefined;
}

function buildDesiredObjects(
  object: Pick<ObjectState, "manifest" | "live"> & {
    readonly applied: AppliedManifest | undefined;
  },
  { rules, desired: { revision }, digest, memos }: Snapshot,
  inputs: UnmanagedPathInputs,
): DesiredObjects {
  const { manifest, applied, live } = object;
  const before = applied?.kind === "known" ? applied.manifest.body : undefined;
  const dataWriters = findDataWriters({ live, git: manifest.body, applied: before }, rules);
  const subject = { id: manifest.id, body: manifest.body, live, dataWriters };
  const released = findUnmanagedPaths(subject, inputs);
  const {
    desired,
    lints: warnings,
    hasOwnedReleases,
  } = withoutUnmanagedPaths(manifest, { rules, revision, digest, memos }, { live, released });
  const current = {
    wanted: withDataWriters(desired, dataWriters),
    released,
    lints: warnings,
    hasOwnedReleases,
  };
  if (applied?.kind !== "known") return { ...current, lastApplied: applied };
  // A placeholder that Git now drops or replaces must not be blanked in the meantime.
  const filled = findFilledPlaceholders({ body: applied.manifest.body, live }, rules);
  const last = withoutUnmanagedPaths(
    applied.manifest,
    { rules, revision: applied.revision, digest, memos },
    { live, released: { ...released, paths: [...released.paths, ...filled] } },
  );
  return {
    ...current,
    lastApplied: { kind: "known", desired: withDataWriters(last.desired, readDataWriters(live)) },
  };
}

/** The live object may have been read since, and is then newer than what was watched. */
function findWatchedEdits(
  key: ObjectKey,
  live: JsonObject | undefined,
  { edits, rules }: Snapshot,
): ObjectState["seen"] {
  const known = edits?.get(key);
  const isCurrent = live !== undefined && known?.resourceVersion === resourceVersionOf(live);
  return { edits: isCurrent ? known.edits : [], ownManager: rules.manager };
}

function ownerOf(
  key: ObjectKey,
  { live, memory: history }: Omit<OwnedObject, "owner">,
  snapshot: Snapshot,
): Owner {
  if (live === undefined) return { kind: "nobody" };
  const owner = findOwner(live, snapshot.rules);
  if (owner.kind !== "nobody") return owner;
  return findUnlabelledOwner({ key, live, memory: history }, snapshot) ?? owner;
}

/** Whether Git, or what a source holds by now, is still to be written. */
export function needsApply(
  wanted: DesiredObject,
  {
    live,
    lastApplied,
    mode,
  }: Pick<ObjectState, "live" | "mode"> & Pick<DesiredObjects, "lastApplied">,
): boolean {
  return (
    live === undefined || (!isTreatedAsExternal({ live, mode }) && !wasApplied(lastApplied, wanted))
  );
}

/**
 * Whether a live object is treated like one outside of the stack: in `create-only` what exists is never written again, and what
 * is `off` is not looked at. Nothing waits for a change of it; gates are judged on what it really runs.
 */
export function isTreatedAsExternal({ live, mode }: Pick<ObjectState, "live" | "mode">): boolean {
  return live !== undefined && (mode.mode === "create-only" || mode.mode === "off");
}

function queryIf(isMissing: boolean, query: Query): readonly Query[] {
  return isMissing ? [query] : [];
}

/**
 * The commit at which the intent was last applied: what the live object says when it is ours. An object that is gone, or
 * whose annotation somebody removed or wrote over, is known from memory.
 */
function findAppliedRevision(seen: OwnedObject, { rules }: Snapshot): string {
  const { appliedRevision } = seen.memory;
  if (seen.live === undefined) return appliedRevision;
  // What was let go is taken over like anything else: what it was given once may be anybody's by now.
  if (seen.owner.kind === "nobody") return wasReleased(seen.live) ? "" : appliedRevision;
  if (seen.owner.kind === "other") return "";
  return readWrittenRevision(seen.live, appliedRevision, rules) ?? appliedRevision;
}

/** `undefined`: the commit has not been asked yet. */
function findAppliedManifest(
  manifest: Manifest,
  seen: {
    readonly revision: string;
    readonly digest: string | undefined;
  },
  snapshot: Snapshot,
): AppliedManifest | undefined {
  const { revision } = seen;
  if (revision === "") return { kind: "none" };
  const key = objectKey(manifest.id);
  const isCurrent =
    seen.digest === undefined
      ? revision === snapshot.desired.revision
      : seen.digest === manifest.digest;
  const earlier = isCurrent
    ? manifest
    : snapshot.earlier.get(manifestAtKey(key, revision, seen.digest));
  if (earlier === undefined) return undefined;
  if (earlier === "unreachable") return { kind: "unreachable", revision };
  // In another API version it can neither be compared with what is live nor be applied at this one's path.
  if (earlier === "lost" || earlier.apiVersion !== manifest.apiVersion) {
    return { kind: "lost", revision };
  }
  // Other inputs rendered what was applied. Reverting to this manifest would take a change past its gates.
  if (earlier.digest !== seen.digest) return { kind: "lost", revision };
  return { kind: "known", manifest: earlier, revision };
}

export function wasApplied(lastApplied: LastApplied | undefined, wanted: DesiredObject): boolean {
  return lastApplied?.kind === "known" && lastApplied.desired.hash === wanted.hash;
}

const REVISION_PATH = metadataPath("annotations", CONTROL_KEYS.revision);

/**
 * The commit that a live object of ours names as that of its last applied intent. `undefined`: it names none, or another
 * one than we remember, which our Apply entry does not own: then somebody else wrote it, and it may lead to any commit.
 */
export function readWrittenRevision(
  live: JsonObject,
  stored: string,
  rules: StackRules,
): string | undefined {
  const written = annotationOf(live, CONTROL_KEYS.revision);
  if (written === undefined || stored === "" || written === stored) return written;
  const isOurs = findOwners(live, REVISION_PATH).some((entry) => isOwnEntry(entry, rules.manager));
  return isOurs ? written : undefined;
}

const RENDERED_PATH = metadataPath("annotations", CONTROL_KEYS.rendered);

/**
 * The digest of the last applied manifest. Like the revision, it is taken from memory if another client has overwritten it:
 * `kubectl rollout undo` restores the annotations of an earlier ReplicaSet.
 */
export function readAppliedDigest(
  live: JsonObject | undefined,
  { appliedDigest, appliedRevision }: ObjectHistory,
  rules: StackRules,
): string | undefined {
  const written = appliedDigestOf(live);
  if (live === undefined || written === undefined || written === appliedDigest) {
    return appliedDigest;
  }
  const isTrusted =
    findOwners(live, RENDERED_PATH).some((entry) => isOwnEntry(entry, rules.manager)) ||
    (appliedDigest === undefined &&
      readWrittenRevision(live, appliedRevision, rules) !== undefined);
  return isTrusted ? written : appliedDigest;
}

/** Whether the desired or the applied manifest was rendered from secret values. */
export function holdsSecrets({ manifest, live, memory: history }: ObjectState): boolean {
  return isSensitive(manifest.digest, appliedDigestOf(live), history.appliedDigest);
}
