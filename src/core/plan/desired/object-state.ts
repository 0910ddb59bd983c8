import type { FoundDrift } from "../../drift/analysis.ts";
import { isOwnPath } from "../../drift/ownership/field-owners.ts";
import { metadataPath } from "../../drift/ownership/fields/path.ts";
import { wasReleased } from "../../drift/ownership/release.ts";
import { readDataWriters } from "../../drift/ownership/rules/controller-fields.ts";
import { findManualScaling } from "../../drift/scaling.ts";
import {
  findUnmanagedPaths,
  type UnmanagedPathInputs,
  type UnmanagedPaths,
} from "../../drift/unmanaged/detection.ts";
import { findFormerOperators } from "../../drift/unmanaged/operator-fields.ts";
import { findFilledPlaceholders } from "../../drift/unmanaged/placeholders.ts";
import { editsExplaining, type WatchedEdit } from "../../drift/watched-edits.ts";
import {
  appliedDigestOf,
  isAnyDigestSensitive,
  UNKNOWN_DIGEST,
} from "../../manifests/inputs/render-digest.ts";
import type { Manifest } from "../../manifests/manifest.ts";
import { CONTROL_KEYS } from "../../model/base/control-keys.ts";
import type { JobResult } from "../../model/object/job-result.ts";
import type { JsonObject } from "../../model/object/json.ts";
import { annotationOf, uidOf } from "../../model/object/live-object.ts";
import {
  type ObjectId,
  type ObjectKey,
  type ObjectRef,
  objectKey,
} from "../../model/object/object-id.ts";
import type { Observation } from "../../model/object/observation.ts";
import type { LostSource } from "../../rollout/restart/warnings.ts";
import { isMember } from "../../state/inventory/membership.ts";
import { findSharedCrd } from "../crds/sharing.ts";
import { type ChosenMode, LEFT_DELETED, modeOf } from "../model/mode.ts";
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
  findOwnerOfDeleted,
  findTakeOver,
  findUnlabelledOwner,
  type OwnedObject,
  type Owner,
  type TakeOver,
} from "../policy/owner.ts";
import { findRevertRequest, type RevertRequest } from "../policy/revert-request.ts";
import { findSharedNamespace, type Sharing } from "../policy/shared-namespace.ts";
import {
  type DesiredObject,
  findDataWriters,
  withDataWriters,
  withSharedMark,
} from "./desired-object.ts";
import { findFormerRules, isRevertibleInMove } from "./former-name.ts";
import type { HookProgress } from "./hook-progress.ts";
import { findDeletedJobOutcome, withDeletedJobResult } from "./job-result.ts";
import { withRaisedTtl } from "./job-ttl.ts";
import { wasAppliedFromOtherPath, withSourcePath } from "./source-path.ts";
import { type DesiredWithoutUnmanaged, withoutUnmanagedPaths } from "./unmanaged-paths.ts";
import {
  hasUnsetKeys,
  withApplicableBodies,
  withClaimBinding,
  withoutAbsentKeys,
} from "./unset-fields.ts";

/** What Lockstep last applied to the object. */
export type LastApplied =
  /** No apply is known, or it no longer counts, as after a release or during a reinstall. */
  | { readonly kind: "none" }
  | { readonly kind: "known"; readonly desired: DesiredObject }
  /**
   * The applied manifest is unavailable: its commit is gone, or it had another `source.path`, API
   * version or inputs.
   */
  | { readonly kind: "lost"; readonly revision: string }
  /** The repository is unreachable. The applied commit may be newer than the active revision. */
  | { readonly kind: "unreachable"; readonly revision: string };

/** Everything that is known about one object in Git before the rules run. */
export interface ObjectState {
  readonly key: ObjectKey;
  readonly ref: ObjectRef;
  readonly manifest: Manifest;
  readonly tier: number;
  readonly hook?: HookProgress;
  /** Set by `withHookPause`, for the object's own decision only. */
  readonly hookPause?: ObjectPause;
  readonly mode: ChosenMode;
  /** `apply.selfHeal`. If `false`, drift is reported and not reverted. See `leavesDrift`. */
  readonly selfHeals?: boolean | undefined;
  readonly skipStatus: SkipFinding;
  /** A one-off revert, requested by an annotation on the live object. */
  readonly revertRequest: RevertRequest | undefined;
  readonly observation: Observation | undefined;
  readonly live: JsonObject | undefined;
  readonly owner: Owner;
  /** Our Apply entry shows that this stack applied the object. Labels alone can be copied. */
  readonly isMember: boolean;
  /** Another stack owns it, and no take-over is due. Never true for an implicit Namespace. */
  readonly isOwnedByOther: boolean;
  /** Flux or Argo CD may apply the same manifest. */
  readonly isSharedWithTool?: boolean;
  readonly takeOver: TakeOver;
  /** Set for a chart's CRD that someone else installed or changed, and for a shared Namespace. */
  readonly sharing: Sharing | undefined;
  /** The desired state, built from the manifest in the active revision. */
  readonly wanted: DesiredObject;
  readonly lastApplied: LastApplied;
  /** The fields that are left to a controller or ignored by a rule. */
  readonly unmanaged: UnmanagedPaths & { readonly scaling?: FoundDrift };
  /** Warnings about unmanaged paths and shared objects. */
  readonly warnings: DesiredWithoutUnmanaged["warnings"];
  /** Our Apply entry still owns unmanaged paths. */
  readonly ownsUnmanagedPaths: boolean;
  /** It is missing, or has a change from Git or a restart to apply, even in mode `observe`. */
  readonly isPending: boolean;
  /** Lockstep applied it before, and it has since been deleted or replaced. */
  readonly isRecreated: boolean;
  /** The object may hold data, so the active rollback does not recreate it. */
  readonly isProtectedInRollback?: true;
  /** The active rollback leaves the object unchanged, to protect its data. */
  readonly isKeptByRollback?: true;
  /** The active rollback applies the manifest with which it last ran well, in place of the target's. */
  readonly returnsToWellRun?: true;
  /**
   * Set if nothing is to be run or applied: for a deleted Job that ran this manifest, a Job that a
   * rollback skips, and a hook of any kind that has ended or is not due.
   */
  readonly jobOutcome: JobResult["outcome"] | undefined;
  readonly history: ObjectHistory;
  /** The edits that the watch observed, and our field manager. */
  readonly watchedEdits: { readonly edits: readonly WatchedEdit[]; readonly ownManager: string };
  /** Empty until `withRestartState` fills it in, just before the object is decided. */
  readonly restart: RestartState;
  /** Queries that must be answered before any object is decided. */
  readonly queries: readonly Query[];
}

/** What the pause for a stack's pre-hooks means for one object. */
interface ObjectPause {
  /**
   * - `hooks`: its drift is left in place.
   * - `apply`: the hooks are done, so it is applied once its gates open, even without a change in Git.
   * - `ended`: its drift is reverted, and is still not proposed.
   */
  readonly stage: "hooks" | "apply" | "ended";
  /** It was edited or deleted, or its drift is unknown. */
  readonly isDrifted: boolean;
  readonly endsAtMs: number | undefined;
}

/** Whether a workload has to restart for its sources: the Secrets and ConfigMaps that it uses. */
export interface RestartState {
  /** Sources whose content changed since the pods started. */
  readonly changedSources: readonly ObjectKey[];
  /** A commit has changed one of them. The rate limit is only for other changes. */
  readonly isFromCommit: boolean;
  /** Sources of which a pod keeps an old value, because they are not watched. */
  readonly missedSources: readonly { readonly id: ObjectId; readonly hasLostLabel: boolean }[];
  /** The changed sources whose new content is already in the cluster. */
  readonly changedLiveSources: readonly ObjectId[];
  /**
   * Sources that are recorded as absent, but may since have been created without the label that the
   * watch needs. They are read by name before the pods are replaced.
   */
  readonly missingSources: readonly ObjectId[];
  /** Sources whose content this pass changes. The restart follows in a later pass. */
  readonly predictedSources: readonly ObjectKey[];
  /**
   * When the rate limit or the wait for further changes ends, in epoch milliseconds; `undefined` if
   * nothing changed or the restart does not wait for a time.
   */
  readonly dueAtMs: number | undefined;
  /** The configuration makes the restart wait for the current rollout. */
  readonly waitsForRollout: boolean;
  /** The restart is rate-limited until this time, in epoch milliseconds. */
  readonly deferredUntilMs: number | undefined;
  /**
   * The restart is due, so the desired object carries restart marks (content digests) of the
   * changed sources.
   */
  readonly isDue: boolean;
  /** Git has no change for the workload, so a write would only restart it. */
  readonly isRestartOnly: boolean;
  /** The last applied state plus the restart marks to record; `undefined` if there are none. */
  readonly lastAppliedWithMarks: DesiredObject | undefined;
  /** Restart marks that are kept in the history, because the workload does not carry them. */
  readonly recordedSources: RecordedSources | undefined;
  /** The workload's change waits, because this pass writes a source with an unknown result. */
  readonly waitsForConfigWrite: boolean;
  readonly sourceReads?: ObjectHistory["sourceReads"];
  readonly lostSources?: readonly LostSource[] | undefined;
}

const NO_RESTART: RestartState = {
  changedSources: [],
  isFromCommit: false,
  missedSources: [],
  changedLiveSources: [],
  missingSources: [],
  predictedSources: [],
  dueAtMs: undefined,
  waitsForRollout: false,
  deferredUntilMs: undefined,
  isDue: false,
  isRestartOnly: false,
  lastAppliedWithMarks: undefined,
  recordedSources: undefined,
  waitsForConfigWrite: false,
};

/** Collects what the snapshot holds about one manifest. */
export function buildObjectState(
  manifest: Manifest,
  snapshot: Snapshot,
  inputs: UnmanagedPathInputs,
): ObjectState {
  const key = objectKey(manifest.id);
  const ref: ObjectRef = { id: manifest.id, apiVersion: manifest.apiVersion };
  const storedHistory = snapshot.history.get(key) ?? NO_HISTORY;
  const observation = snapshot.observations.get(key);
  const live = observation?.kind === "present" ? observation.object : undefined;
  const owner = ownerOf(manifest, { live, history: storedHistory }, snapshot);
  const chosenMode = modeOf(manifest, snapshot.rules);
  const takeOver = findTakeOver(manifest, { live, owner, history: storedHistory }, snapshot);
  const subject = { live, owner, history: storedHistory, takeOver };
  const { applied, revision, digest } = findLastApply(manifest, subject, snapshot);
  const sharing =
    findSharedCrd(manifest, { ...subject, applied: manifestOf(applied) }, snapshot) ??
    findSharedNamespace(manifest, subject, snapshot);
  const { wanted, lastApplied, unmanaged, warnings, ownsUnmanagedPaths } = buildDesiredObjects(
    { manifest, applied, live, sharing },
    snapshot,
    inputs,
  );
  const isGone = observation?.kind === "absent";
  const deletion = {
    isGone,
    isManifestUnchanged: equalsLastApplied(lastApplied, wanted),
    finalState: snapshot.deletedJobs.get(key),
  };
  const history = withDeletedJobResult(storedHistory, deletion, wanted.createdHash);
  const jobOutcome = findDeletedJobOutcome(wanted.createdHash, { isGone, history });
  const mode = modeUnderSelfHeal(chosenMode, { ...deletion, manifest, jobOutcome }, snapshot.rules);
  const commits = takeOver.kind === "needs-queries" ? takeOver.commits : [];
  return {
    key,
    ref,
    manifest,
    tier: snapshot.desired.graph.tiers.get(key) ?? 0,
    mode,
    selfHeals: snapshot.rules.selfHeals,
    skipStatus: findSkip(live, snapshot.rules, snapshot.nowMs, manifest.body),
    revertRequest: findRevertRequest(live, { mode, history, rules: snapshot.rules }),
    observation,
    live,
    owner,
    isMember: live !== undefined && snapshot.memos.call(isMember, live, snapshot.rules),
    isOwnedByOther:
      owner.kind === "other" && takeOver.kind !== "wanted" && manifest.isImplicit !== true,
    isSharedWithTool: snapshot.rules.tools !== undefined,
    takeOver,
    sharing,
    wanted,
    lastApplied: lastApplied ?? { kind: "none" },
    unmanaged,
    warnings,
    ownsUnmanagedPaths,
    jobOutcome,
    isPending:
      jobOutcome === undefined &&
      needsApply(wanted, { manifest, live, lastApplied, mode, sharing }),
    isRecreated: history.uid !== "" && (live === undefined || uidOf(live) !== history.uid),
    history,
    watchedEdits: findWatchedEdits(key, live, snapshot),
    restart: NO_RESTART,
    queries: [
      ...queryIf(observation === undefined, { type: "object", ref }),
      ...queryIf(lastApplied === undefined, { type: "manifest-at", ref, commit: revision, digest }),
      ...commits.map((commit) => ({ type: "manifest-at", ref, commit }) as const),
      ...queryIf(takeOver.kind === "needs-stack-check", { type: "other-stacks", ref }),
    ],
  };
}

/**
 * Under `apply.selfHeal: false`, a deleted object is only observed until Git changes it. Hooks and
 * finished Jobs have their own rules for running again.
 */
function modeUnderSelfHeal(
  chosen: ChosenMode,
  object: Pick<ObjectState, "manifest" | "jobOutcome"> & {
    readonly isGone: boolean;
    readonly isManifestUnchanged: boolean;
  },
  { selfHeals }: StackRules,
): ChosenMode {
  if (selfHeals !== false || !object.isGone || !object.isManifestUnchanged) return chosen;
  if (chosen.mode === "off" || (object.manifest.hook ?? object.jobOutcome) !== undefined) {
    return chosen;
  }
  return LEFT_DELETED;
}

type AppliedManifest =
  | Exclude<LastApplied, { kind: "known" }>
  | {
      readonly kind: "known";
      readonly manifest: Manifest;
      readonly revision: string;
      readonly formerRules?: StackRules;
    };

function manifestOf(applied: AppliedManifest | undefined): Manifest | "lost" | undefined {
  if (applied === undefined || applied.kind === "none") return undefined;
  return applied.kind === "known" ? applied.manifest : "lost";
}

function findLastApply(
  manifest: Manifest,
  subject: OwnedObject,
  snapshot: Snapshot,
): { applied: AppliedManifest | undefined; revision: string; digest: string | undefined } {
  const { live, history } = subject;
  const formerRules = findFormerRules(manifest, subject.owner, snapshot);
  const owner: Owner = formerRules ? { kind: "ours" } : subject.owner;
  const revision = findAppliedRevision({ live, owner, history }, snapshot);
  const digest = readAppliedDigest(live, history, snapshot.rules);
  const applied = findAppliedManifest(manifest, { live, revision, digest }, snapshot);
  if (formerRules === undefined || applied === undefined) return { applied, revision, digest };
  // The move itself does not need the last applied state.
  const isUsable = applied.kind === "known" && isRevertibleInMove(applied.manifest);
  return { applied: isUsable ? { ...applied, formerRules } : { kind: "none" }, revision, digest };
}

interface DesiredObjects
  extends Pick<ObjectState, "wanted" | "unmanaged" | "warnings" | "ownsUnmanagedPaths"> {
  readonly lastApplied: LastApplied | undefined;
}

function buildDesiredObjects(
  object: Pick<ObjectState, "manifest" | "live" | "sharing"> & {
    readonly applied: AppliedManifest | undefined;
  },
  snapshot: Snapshot,
  inputs: UnmanagedPathInputs,
): DesiredObjects {
  const { rules, digest, memos } = snapshot;
  const { revision } = snapshot.desired;
  const { manifest, applied, live, sharing } = object;
  const appliedBody = applied?.kind === "known" ? applied.manifest.body : undefined;
  const dataWriters = findDataWriters(
    { live, manifestBody: manifest.body, applied: appliedBody },
    rules,
  );
  const subject = { id: manifest.id, body: manifest.body, appliedBody, live, dataWriters };
  const formerOperators = findFormerOperators(live, snapshot);
  const unmanaged = findUnmanagedPaths({ ...subject, formerOperators }, inputs, memos);
  function withMarks(
    desired: DesiredObject,
    of: Manifest,
    writers: readonly string[],
  ): DesiredObject {
    const pruned = memos.call(withApplicableBodies, desired);
    const applicable = withClaimBinding(
      live && memos.call(hasUnsetKeys, pruned) ? withoutAbsentKeys(pruned, live) : pruned,
      live,
      rules.manager,
    );
    const withPath = withSourcePath(withRaisedTtl(applicable, of, live), of, snapshot);
    return withSharedMark(withDataWriters(withPath, writers), sharing?.isMarked === true);
  }
  const current = { rules, revision, digest, memos };
  const { desired, warnings, ownsUnmanagedPaths } = withoutUnmanagedPaths(
    manifest,
    current,
    live,
    unmanaged,
  );
  const scaling = findManualScaling(subject, unmanaged, inputs);
  const fromGit = {
    wanted: withMarks(desired, manifest, dataWriters),
    unmanaged: scaling === undefined ? unmanaged : { ...unmanaged, scaling },
    warnings: sharing === undefined ? warnings : [...warnings, ...sharing.warnings],
    ownsUnmanagedPaths,
  };
  if (applied?.kind !== "known") return { lastApplied: applied, ...fromGit };
  // Placeholders (empty values in Git) that a controller has filled stay unmanaged in the last
  // applied state. Otherwise a revert would blank them while Git's change is held.
  const filledPlaceholders = findFilledPlaceholders({ body: applied.manifest.body, live }, rules);
  const earlier = { ...current, rules: applied.formerRules ?? rules, revision: applied.revision };
  const unmanagedBefore = { ...unmanaged, paths: [...unmanaged.paths, ...filledPlaceholders] };
  const lastAppliedObject = withoutUnmanagedPaths(applied.manifest, earlier, live, unmanagedBefore);
  const marked = withMarks(lastAppliedObject.desired, applied.manifest, readDataWriters(live));
  return { lastApplied: { kind: "known", desired: marked }, ...fromGit };
}

function findWatchedEdits(
  key: ObjectKey,
  live: JsonObject | undefined,
  { edits, rules }: Snapshot,
): ObjectState["watchedEdits"] {
  const history = edits?.get(key);
  return {
    edits: live && history ? editsExplaining(live, history) : [],
    ownManager: rules.manager,
  };
}

function ownerOf(
  manifest: Manifest,
  { live, history }: Omit<OwnedObject, "owner">,
  snapshot: Snapshot,
): Owner {
  if (live === undefined) {
    return findOwnerOfDeleted(manifest, history, snapshot) ?? { kind: "nobody" };
  }
  const owner = findOwner(live, snapshot.rules);
  if (owner.kind !== "nobody") return owner;
  return findUnlabelledOwner({ key: objectKey(manifest.id), live, history }, snapshot) ?? owner;
}

type ObjectPolicy = Pick<ObjectState, "manifest" | "live" | "mode" | "sharing">;

/** Whether the object is missing, or a change from Git or a restart is still to be applied. */
export function needsApply(
  wanted: DesiredObject,
  item: ObjectPolicy & Pick<DesiredObjects, "lastApplied">,
): boolean {
  return (
    item.live === undefined ||
    (!isTreatedAsExternal(item) && !equalsLastApplied(item.lastApplied, wanted))
  );
}

/**
 * Whether a live object is treated like one outside the stack, because Lockstep never updates it.
 * That applies in mode `create-only` or `off`, to a read-only shared object, and to the Namespace of
 * `createNamespace`. Gates use its live state, and do not wait for its pending change.
 */
export function isTreatedAsExternal(item: ObjectPolicy): boolean {
  const { manifest, live, mode, sharing } = item;
  if (sharing?.isReadOnly === true) return true;
  const isNeverUpdated =
    manifest.isImplicit === true || mode.mode === "create-only" || mode.mode === "off";
  return live !== undefined && isNeverUpdated;
}

function queryIf(isNeeded: boolean, query: Query): readonly Query[] {
  return isNeeded ? [query] : [];
}

/**
 * The commit of the last apply, from the annotation of our live object. If the object is gone, or
 * the annotation was removed or overwritten, it comes from the history.
 */
function findAppliedRevision(observed: OwnedObject, { rules }: Snapshot): string {
  const { appliedRevision } = observed.history;
  if (observed.live === undefined) return appliedRevision;
  // An object that was released from the stack is taken over like a new one, because others may
  // have changed it since.
  if (observed.owner.kind === "nobody") return wasReleased(observed.live) ? "" : appliedRevision;
  if (observed.owner.kind === "other") return "";
  return readWrittenRevision(observed.live, appliedRevision, rules) ?? appliedRevision;
}

/** The manifest that was last applied; `undefined` until its commit has been queried. */
function findAppliedManifest(
  manifest: Manifest,
  observed: { live: JsonObject | undefined; revision: string; digest: string | undefined },
  snapshot: Snapshot,
): AppliedManifest | undefined {
  const { revision } = observed;
  if (revision === "") return { kind: "none" };
  // No commit has such a manifest, so an outage of Git must not hold the object.
  if (observed.digest === UNKNOWN_DIGEST) return { kind: "lost", revision };
  if (observed.digest === undefined && wasAppliedFromOtherPath(observed.live, snapshot)) {
    return { kind: "lost", revision };
  }
  const key = objectKey(manifest.id);
  const isCurrent =
    observed.digest === undefined
      ? revision === snapshot.desired.revision
      : observed.digest === manifest.digest;
  const appliedManifest =
    snapshot.upgrade?.applied.get(key) ??
    (isCurrent
      ? (manifest.asApplied ?? manifest)
      : snapshot.earlierManifests.get(manifestAtKey(key, revision, observed.digest)));
  if (appliedManifest === undefined) return undefined;
  if (appliedManifest === "unreachable") return { kind: "unreachable", revision };
  // A manifest in another API version can be neither compared with the live object nor applied at
  // this version's URL.
  if (appliedManifest === "lost" || appliedManifest.apiVersion !== manifest.apiVersion) {
    return { kind: "lost", revision };
  }
  // This manifest was rendered from other inputs than the last apply. Reverting to it would apply a
  // change without checking its gates.
  if (appliedManifest.digest !== observed.digest) return { kind: "lost", revision };
  return { kind: "known", manifest: appliedManifest, revision };
}

export function equalsLastApplied(
  lastApplied: LastApplied | undefined,
  wanted: DesiredObject,
): boolean {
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
  storedRevision: string,
  rules: StackRules,
): string | undefined {
  const annotatedValue = annotationOf(live, CONTROL_KEYS.revision);
  if (annotatedValue === undefined || storedRevision === "" || annotatedValue === storedRevision) {
    return annotatedValue;
  }
  const isOurs = isOwnPath(live, REVISION_PATH, rules.manager);
  return isOurs ? annotatedValue : undefined;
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
  const annotatedValue = appliedDigestOf(live);
  if (live === undefined || annotatedValue === undefined || annotatedValue === appliedDigest) {
    return appliedDigest;
  }
  const isTrusted =
    isOwnPath(live, RENDERED_PATH, rules.manager) ||
    (appliedDigest === undefined &&
      readWrittenRevision(live, appliedRevision, rules) !== undefined);
  return isTrusted ? annotatedValue : appliedDigest;
}

/** Whether the desired or the applied manifest was rendered from secret values. */
export function holdsSecrets({ manifest, live, history }: ObjectState): boolean {
  return isAnyDigestSensitive(manifest.digest, appliedDigestOf(live), history.appliedDigest);
}
