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
import type { HookProgress } from "./hook-progress.ts";
import { findDeletedJobOutcome, recordDeletedJob } from "./job-end.ts";
import { type ManagedObject, withoutUnmanagedPaths } from "./unmanaged-paths.ts";

/** What Lockstep last applied to the object. */
export type LastApplied =
  /** Lockstep never applied it, or it is absent and has no history. */
  | { readonly kind: "none" }
  | { readonly kind: "known"; readonly desired: DesiredObject }
  /** Its commit is not available, or has the object in another API version. */
  | { readonly kind: "lost"; readonly revision: string }
  /** The repository is unreachable, and the commit may be newer than ours. */
  | { readonly kind: "unreachable"; readonly revision: string };

/** Everything that is known about one object in Git before the rules run. */
export interface ObjectState {
  readonly key: ObjectKey;
  readonly ref: ObjectRef;
  readonly manifest: Manifest;
  readonly tier: number;
  readonly hook?: HookProgress;
  readonly mode: ChosenMode;
  readonly skipping: SkipFinding;
  /** A one-off revert, requested by an annotation on the live object. */
  readonly request: RevertRequest | undefined;
  readonly observation: Observation | undefined;
  readonly live: JsonObject | undefined;
  readonly owner: Owner;
  /** Our Apply entry shows that this stack applied the object. Labels alone can be copied. */
  readonly isMember: boolean;
  /** Another stack owns it, and Git has no unused take-over annotation for it. */
  readonly isOwnedByOther: boolean;
  readonly takeOver: TakeOver;
  readonly wanted: DesiredObject;
  readonly lastApplied: LastApplied;
  readonly unmanaged: UnmanagedPaths;
  /** Warnings about its unmanaged paths. */
  readonly warnings: ManagedObject["warnings"];
  /** Our Apply entry still owns unmanaged paths. */
  readonly ownsUnmanagedPaths: boolean;
  /** Git differs from the last applied state, and Lockstep is to apply the change. */
  readonly isPending: boolean;
  /** Lockstep applied it before, and it has since been deleted or replaced. */
  readonly isRecreated: boolean;
  /** The outcome of a deleted Job that ran this manifest. It is not run again. */
  readonly ended: JobEnd["outcome"] | undefined;
  readonly history: ObjectHistory;
  /** The edits that the watch observed, and our field manager. */
  readonly seen: { readonly edits: readonly WatchedEdit[]; readonly ownManager: string };
  /** Empty until the object's turn to be decided. */
  readonly restart: RestartState;
  /** Queries that must be answered before any object is decided. */
  readonly queries: readonly Query[];
}

/** Whether a workload has to restart for its sources: the Secrets and ConfigMaps that it uses. */
export interface RestartState {
  /** Sources whose content changed since the pods started. */
  readonly changed: readonly ObjectKey[];
  /** The changed sources that were observed in the cluster, not predicted. */
  readonly live: readonly ObjectId[];
  /**
   * Sources that were absent and that a list by label would not show. They are read before the pods
   * are replaced.
   */
  readonly missing: readonly ObjectId[];
  /** Sources whose content this pass changes. The restart follows in a later pass. */
  readonly predicted: readonly ObjectKey[];
  /**
   * When the wait for further changes ends, in epoch milliseconds; `undefined` if nothing changed
   * or the restart does not wait for a time.
   */
  readonly dueAtMs: number | undefined;
  /** The restart waits for the current rollout, as the configuration asks. */
  readonly waitsForRollout: boolean;
  /** The restart is rate-limited until this time, in epoch milliseconds. */
  readonly deferredUntilMs: number | undefined;
  /** The desired object carries the marks of the new content. */
  readonly isDue: boolean;
  /** Git has no change for the workload, so a write would only restart it. */
  readonly isAlone: boolean;
  /** The last applied state plus the restart marks to record; `undefined` if there are none. */
  readonly record: DesiredObject | undefined;
  /** Restart marks that are kept in the history, because the workload does not carry them. */
  readonly noted: RecordedSources | undefined;
  /** This pass writes a source whose resulting content is not known yet. */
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

/** Collects what the snapshot holds about one manifest. */
export function buildObjectState(
  manifest: Manifest,
  snapshot: Snapshot,
  inputs: UnmanagedPathInputs,
): ObjectState {
  const key = objectKey(manifest.id);
  const ref: ObjectRef = { id: manifest.id, apiVersion: manifest.apiVersion };
  const stored = snapshot.history.get(key) ?? NO_HISTORY;
  const observation = snapshot.observations.get(key);
  const live = observation?.kind === "present" ? observation.object : undefined;
  const owner = ownerOf(key, { live, history: stored }, snapshot);
  const mode = modeOf(manifest, snapshot.rules);
  const takeOver = findTakeOver(manifest, { live, owner, history: stored }, snapshot);
  const revision = findAppliedRevision({ live, owner, history: stored }, snapshot);
  const digest = readAppliedDigest(live, stored, snapshot.rules);
  const applied = findAppliedManifest(manifest, { revision, digest }, snapshot);
  const { wanted, lastApplied, unmanaged, warnings, ownsUnmanagedPaths } = buildDesiredObjects(
    { manifest, applied, live },
    snapshot,
    inputs,
  );
  const isGone = observation?.kind === "absent";
  const gone = { isGone, isSame: wasApplied(lastApplied, wanted), last: snapshot.gone.get(key) };
  const history = recordDeletedJob(stored, gone, wanted.createdHash);
  const ended = findDeletedJobOutcome(wanted.createdHash, { isGone, history });
  const commits = takeOver.kind === "asking" ? takeOver.commits : [];
  return {
    key,
    ref,
    manifest,
    tier: snapshot.desired.graph.tiers.get(key) ?? 0,
    mode,
    skipping: findSkip(live, snapshot.rules, snapshot.nowMs, manifest.body),
    request: findRevertRequest(live, { mode, history, rules: snapshot.rules }),
    observation,
    live,
    owner,
    isMember: live !== undefined && snapshot.memos.call(isMember, live, snapshot.rules),
    isOwnedByOther: owner.kind === "other" && takeOver.kind !== "wanted",
    takeOver,
    wanted,
    lastApplied: lastApplied ?? { kind: "none" },
    unmanaged,
    warnings,
    ownsUnmanagedPaths,
    ended,
    isPending: ended === undefined && needsApply(wanted, { live, lastApplied, mode }),
    isRecreated: history.uid !== "" && (live === undefined || uidOf(live) !== history.uid),
    history,
    seen: findWatchedEdits(key, live, snapshot),
    restart: NO_RESTART,
    queries: [
      ...queryIf(observation === undefined, { type: "object", ref }),
      ...queryIf(lastApplied === undefined, { type: "manifest-at", ref, commit: revision, digest }),
      ...commits.map((commit) => ({ type: "manifest-at", ref, commit }) as const),
      ...queryIf(takeOver.kind === "unchecked", { type: "other-stacks", ref }),
    ],
  };
}

type AppliedManifest =
  | Exclude<LastApplied, { kind: "known" }>
  | { readonly kind: "known"; readonly manifest: Manifest; readonly revision: string };

interface DesiredObjects
  extends Pick<ObjectState, "wanted" | "unmanaged" | "warnings" | "ownsUnmanagedPaths"> {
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
  const unmanaged = findUnmanagedPaths(subject, inputs);
  const { desired, warnings, ownsUnmanagedPaths } = withoutUnmanagedPaths(
    manifest,
    { rules, revision, digest, memos },
    { live, unmanaged },
  );
  const current = {
    wanted: withDataWriters(desired, dataWriters),
    unmanaged,
    warnings,
    ownsUnmanagedPaths,
  };
  if (applied?.kind !== "known") return { ...current, lastApplied: applied };
  // A placeholder that Git now drops or replaces must not be blanked in the meantime.
  const filled = findFilledPlaceholders({ body: applied.manifest.body, live }, rules);
  const last = withoutUnmanagedPaths(
    applied.manifest,
    { rules, revision: applied.revision, digest, memos },
    { live, unmanaged: { ...unmanaged, paths: [...unmanaged.paths, ...filled] } },
  );
  return {
    ...current,
    lastApplied: { kind: "known", desired: withDataWriters(last.desired, readDataWriters(live)) },
  };
}

/**
 * The edits that the watch observed, if it delivered this resourceVersion. A fresh read may be
 * newer.
 */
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
  { live, history }: Omit<OwnedObject, "owner">,
  snapshot: Snapshot,
): Owner {
  if (live === undefined) return { kind: "nobody" };
  const owner = findOwner(live, snapshot.rules);
  if (owner.kind !== "nobody") return owner;
  return findUnlabelledOwner({ key, live, history }, snapshot) ?? owner;
}

/** Whether a change from Git or a restart is still to be applied. */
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
 * Whether a live object is treated like one outside the stack, because mode `create-only` or `off`
 * never updates it. Gates use its live state, and do not wait for its pending change.
 */
export function isTreatedAsExternal({ live, mode }: Pick<ObjectState, "live" | "mode">): boolean {
  return live !== undefined && (mode.mode === "create-only" || mode.mode === "off");
}

function queryIf(isMissing: boolean, query: Query): readonly Query[] {
  return isMissing ? [query] : [];
}

/**
 * The commit of the last apply, from the annotation of our live object. If the object is gone, or
 * the annotation was removed or overwritten, it comes from the history.
 */
function findAppliedRevision(seen: OwnedObject, { rules }: Snapshot): string {
  const { appliedRevision } = seen.history;
  if (seen.live === undefined) return appliedRevision;
  // An object that was released from the stack is taken over like a new one, because others may
  // have changed it since.
  if (seen.owner.kind === "nobody") return wasReleased(seen.live) ? "" : appliedRevision;
  if (seen.owner.kind === "other") return "";
  return readWrittenRevision(seen.live, appliedRevision, rules) ?? appliedRevision;
}

/** The manifest that was last applied; `undefined` until its commit has been queried. */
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
  // A manifest in another API version can be neither compared with the live object nor applied at
  // this version's URL.
  if (earlier === "lost" || earlier.apiVersion !== manifest.apiVersion) {
    return { kind: "lost", revision };
  }
  // The applied manifest was rendered from other inputs. Reverting to this one would take a change
  // past its gates.
  if (earlier.digest !== seen.digest) return { kind: "lost", revision };
  return { kind: "known", manifest: earlier, revision };
}

export function wasApplied(lastApplied: LastApplied | undefined, wanted: DesiredObject): boolean {
  return lastApplied?.kind === "known" && lastApplied.desired.hash === wanted.hash;
}

const REVISION_PATH = metadataPath("annotations", CONTROL_KEYS.revision);

/**
 * The commit in the revision annotation of our live object. `undefined` if there is none, or if it
 * differs from the history and our Apply entry does not own it: another client may have written any
 * commit there.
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
 * The digest of the last applied manifest. Like the revision, it is taken from the history if
 * another client has overwritten it: `kubectl rollout undo` restores the annotations of an earlier
 * ReplicaSet.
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
export function holdsSecrets({ manifest, live, history }: ObjectState): boolean {
  return isSensitive(manifest.digest, appliedDigestOf(live), history.appliedDigest);
}
