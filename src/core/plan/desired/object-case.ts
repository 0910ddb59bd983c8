import { CONTROL_KEYS } from "../../base/control-keys.ts";
import type { SeenEdit } from "../../drift/seen-edits.ts";
import { appliedDigestOf, isSensitive } from "../../inputs/render-digest.ts";
import { findOwners, isMember, metadataPath } from "../../inventory/membership.ts";
import type { Manifest } from "../../manifest/manifest.ts";
import type { JobEnd } from "../../object/job-end.ts";
import type { JsonObject } from "../../object/json.ts";
import { annotationOf, resourceVersionOf, uidOf } from "../../object/live-object.ts";
import {
  type ObjectId,
  type ObjectKey,
  type ObjectRef,
  objectKey,
} from "../../object/object-id.ts";
import type { Sighting } from "../../object/sighting.ts";
import { isOwnEntry } from "../../ownership/fields/manager-entry.ts";
import { isLetGo } from "../../ownership/release.ts";
import { readFillers } from "../../ownership/rules/controller-fields.ts";
import { findFilledPlaceholders } from "../../released/placeholders.ts";
import { findReleased, type Released, type ReleaseGrounds } from "../../released/releases.ts";
import {
  type Look,
  manifestAtKey,
  NO_MEMORY,
  type NotedSources,
  type ObjectMemory,
  type StackRules,
} from "../model/look.ts";
import { type ChosenMode, modeOf } from "../model/mode.ts";
import type { Question } from "../model/plan.ts";
import { findSkip, type SkipFinding } from "../model/skip.ts";
import {
  findOwner,
  findTakeOver,
  findUnmarkedOwner,
  type OwnedObject,
  type Owner,
  type TakeOver,
} from "../policy/owner.ts";
import { findRevertRequest, type RevertRequest } from "../policy/revert-request.ts";
import type { HookProgress } from "./hook-rollout.ts";
import { findFillers, type Intent, withFillers } from "./intent.ts";
import { endOfGoneJob, rememberGoneJob } from "./job-end.ts";
import { type ReleasedIntent, releaseIntent } from "./released-paths.ts";

/** The intent that the live object was last given. */
export type LastApplied =
  /** Never by us, or the object is absent and nobody remembers. */
  | { readonly kind: "none" }
  | { readonly kind: "known"; readonly intent: Intent }
  /** The commit that the object names cannot be had, or says it in another API version than the one that is read. */
  | { readonly kind: "lost"; readonly revision: string }
  /** The repository does not answer: the commit may be ahead of ours. */
  | { readonly kind: "unreachable"; readonly revision: string };

/** Everything that is known of one object in Git before its gates are looked at. */
export interface ObjectCase {
  readonly key: ObjectKey;
  readonly ref: ObjectRef;
  readonly manifest: Manifest;
  readonly tier: number;
  readonly hook?: HookProgress;
  readonly mode: ChosenMode;
  readonly skipping: SkipFinding;
  /** Somebody asks on the live object that it is reverted once. */
  readonly request: RevertRequest | undefined;
  readonly sighting: Sighting | undefined;
  readonly live: JsonObject | undefined;
  readonly owner: Owner;
  /** Our own entry shows that this stack applied it; labels alone can be copied. */
  readonly isMember: boolean;
  /** The owner is another stack and Git does not take the object over, or did so before. */
  readonly isOwnedByOther: boolean;
  readonly takeOver: TakeOver;
  readonly wanted: Intent;
  readonly lastApplied: LastApplied;
  readonly released: Released;
  /** What the author of the manifest should know of them. */
  readonly lints: ReleasedIntent["lints"];
  /** Our entry still owns released paths. */
  readonly hasOwnedReleases: boolean;
  /** Git differs from the last applied intent, and a write of ours is to follow. */
  readonly isPending: boolean;
  /** It was applied by us before and is another object now, or gone. */
  readonly isRecreated: boolean;
  /** How the Job that is gone ended at this very intent: it is not run again. */
  readonly ended: JobEnd["outcome"] | undefined;
  readonly memory: ObjectMemory;
  /** What single writes took away from it, and our field manager. */
  readonly seen: { readonly edits: readonly SeenEdit[]; readonly ownManager: string };
  /** What its sources mean for it; nothing before it is decided (`markCase`). */
  readonly restart: RestartCase;
  /** What has to be known before anything can be said. */
  readonly questions: readonly Question[];
}

/** What the Secrets and ConfigMaps that one workload uses mean for it now. */
export interface RestartCase {
  /** Sources with another content than its pods know. */
  readonly changed: readonly ObjectKey[];
  /** Those of them that were seen in the cluster, and not foreseen. */
  readonly live: readonly ObjectId[];
  /** Sources that were not there, and no list would show: asked for before its pods are replaced, which read what is there then. */
  readonly missing: readonly ObjectId[];
  /** Sources that this very pass writes with another content: the restart follows. */
  readonly foreseen: readonly ObjectKey[];
  /** Epoch milliseconds at which changes that come together are over; `undefined`: nothing changed, or more than time is waited for. */
  readonly dueAtMs: number | undefined;
  /** It would be due, but the workload rolls out, and the config says that this comes first. */
  readonly waitsForRollout: boolean;
  /** It would be due, but sources of it change too often: epoch milliseconds before which its pods do not restart. */
  readonly putOffUntilMs: number | undefined;
  /** The intent that it wants carries the new contents. */
  readonly isDue: boolean;
  /** Git changes nothing of it: the write is for the sources alone. */
  readonly isAlone: boolean;
  /** The last applied intent with what is to be noted about the sources; `undefined`: all is noted. */
  readonly record: Intent | undefined;
  /** What is known of the sources and the workload does not carry. */
  readonly noted: NotedSources | undefined;
  /** A source is written in this pass, and nobody knows yet what it will hold. */
  readonly waitsForSource: boolean;
}

const NO_RESTART: RestartCase = {
  changed: [],
  live: [],
  missing: [],
  foreseen: [],
  dueAtMs: undefined,
  waitsForRollout: false,
  putOffUntilMs: undefined,
  isDue: false,
  isAlone: false,
  record: undefined,
  noted: undefined,
  waitsForSource: false,
};

/** Puts together what one look knows of one manifest. */
export function describeCase(manifest: Manifest, look: Look, grounds: ReleaseGrounds): ObjectCase {
  const key = objectKey(manifest.id);
  const ref: ObjectRef = { id: manifest.id, apiVersion: manifest.apiVersion };
  const remembered = look.memory.get(key) ?? NO_MEMORY;
  const sighting = look.sightings.get(key);
  const live = sighting?.kind === "present" ? sighting.object : undefined;
  const owner = ownerOf(key, { live, memory: remembered }, look);
  const mode = modeOf(manifest, look.rules);
  const takeOver = findTakeOver(manifest, { live, owner, memory: remembered }, look);
  const revision = findAppliedRevision({ live, owner, memory: remembered }, look);
  const digest = readAppliedDigest(live, remembered, look.rules);
  const applied = findAppliedManifest(manifest, { revision, digest }, look);
  const { wanted, lastApplied, released, lints, hasOwnedReleases } = buildIntents(
    { manifest, applied, live },
    look,
    grounds,
  );
  const isGone = sighting?.kind === "absent";
  const gone = { isGone, isSame: isCarrying(lastApplied, wanted), last: look.gone.get(key) };
  const memory = rememberGoneJob(remembered, gone, wanted.createdHash);
  const ended = endOfGoneJob(wanted.createdHash, { isGone, memory });
  const commits = takeOver.kind === "asking" ? takeOver.commits : [];
  return {
    key,
    ref,
    manifest,
    tier: look.desired.graph.tiers.get(key) ?? 0,
    mode,
    skipping: findSkip(live, look.rules, look.nowMs, manifest.body),
    request: findRevertRequest(live, { mode, memory, rules: look.rules }),
    sighting,
    live,
    owner,
    isMember: live !== undefined && look.memos.call(isMember, live, look.rules),
    isOwnedByOther: owner.kind === "other" && takeOver.kind !== "wanted",
    takeOver,
    wanted,
    lastApplied: lastApplied ?? { kind: "none" },
    released,
    lints,
    hasOwnedReleases,
    ended,
    isPending: ended === undefined && isOtherThan(wanted, { live, lastApplied, mode }),
    isRecreated: memory.uid !== "" && (live === undefined || uidOf(live) !== memory.uid),
    memory,
    seen: findSeen(key, live, look),
    restart: NO_RESTART,
    questions: [
      ...askIf(sighting === undefined, { ask: "object", ref }),
      ...askIf(lastApplied === undefined, { ask: "manifest-at", ref, commit: revision, digest }),
      ...commits.map((commit) => ({ ask: "manifest-at", ref, commit }) as const),
      ...askIf(takeOver.kind === "unheard", { ask: "siblings", ref }),
    ],
  };
}

type AppliedManifest =
  | Exclude<LastApplied, { kind: "known" }>
  | { readonly kind: "known"; readonly manifest: Manifest; readonly revision: string };

interface Intents extends Pick<ObjectCase, "wanted" | "released" | "lints" | "hasOwnedReleases"> {
  readonly lastApplied: LastApplied | undefined;
}

function buildIntents(
  object: Pick<ObjectCase, "manifest" | "live"> & { readonly applied: AppliedManifest | undefined },
  { rules, desired: { revision }, digest, memos }: Look,
  grounds: ReleaseGrounds,
): Intents {
  const { manifest, applied, live } = object;
  const before = applied?.kind === "known" ? applied.manifest.body : undefined;
  const fillers = findFillers({ live, git: manifest.body, applied: before }, rules);
  const subject = { id: manifest.id, body: manifest.body, live, fillers };
  const released = findReleased(subject, grounds);
  const { intent, lints, hasOwnedReleases } = releaseIntent(
    manifest,
    { rules, revision, digest, memos },
    { live, released },
  );
  const current = { wanted: withFillers(intent, fillers), released, lints, hasOwnedReleases };
  if (applied?.kind !== "known") return { ...current, lastApplied: applied };
  // A placeholder that Git now drops or replaces must not be blanked in the meantime.
  const filled = findFilledPlaceholders({ body: applied.manifest.body, live }, rules);
  const last = releaseIntent(
    applied.manifest,
    { rules, revision: applied.revision, digest, memos },
    { live, released: { ...released, paths: [...released.paths, ...filled] } },
  );
  return {
    ...current,
    lastApplied: { kind: "known", intent: withFillers(last.intent, readFillers(live)) },
  };
}

/** The live object may have been read since, and is then newer than what was watched. */
function findSeen(
  key: ObjectKey,
  live: JsonObject | undefined,
  { edits, rules }: Look,
): ObjectCase["seen"] {
  const known = edits?.get(key);
  const isOfThis = live !== undefined && known?.resourceVersion === resourceVersionOf(live);
  return { edits: isOfThis ? known.edits : [], ownManager: rules.manager };
}

function ownerOf(key: ObjectKey, { live, memory }: Omit<OwnedObject, "owner">, look: Look): Owner {
  if (live === undefined) return { kind: "nobody" };
  const owner = findOwner(live, look.rules);
  if (owner.kind !== "nobody") return owner;
  return findUnmarkedOwner({ key, live, memory }, look) ?? owner;
}

/** Whether Git, or what a source holds by now, is still to be written. */
export function isOtherThan(
  wanted: Intent,
  { live, lastApplied, mode }: Pick<ObjectCase, "live" | "mode"> & Pick<Intents, "lastApplied">,
): boolean {
  return (
    live === undefined || (!isLeftToOthers({ live, mode }) && !isCarrying(lastApplied, wanted))
  );
}

/**
 * Whether a live object is treated like one outside of the stack: in `create-only` what exists is never written again, and what
 * is `off` is not looked at. Nothing waits for a change of it; gates are judged on what it really runs.
 */
export function isLeftToOthers({ live, mode }: Pick<ObjectCase, "live" | "mode">): boolean {
  return live !== undefined && (mode.mode === "create-only" || mode.mode === "off");
}

function askIf(isMissing: boolean, question: Question): readonly Question[] {
  return isMissing ? [question] : [];
}

/**
 * The commit at which the intent was last applied: what the live object says when it is ours. An object that is gone, or
 * whose annotation somebody removed or wrote over, is known from memory.
 */
function findAppliedRevision(seen: OwnedObject, { rules }: Look): string {
  const { appliedRevision } = seen.memory;
  if (seen.live === undefined) return appliedRevision;
  // What was let go is taken over like anything else: what it was given once may be anybody's by now.
  if (seen.owner.kind === "nobody") return isLetGo(seen.live) ? "" : appliedRevision;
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
  look: Look,
): AppliedManifest | undefined {
  const { revision } = seen;
  if (revision === "") return { kind: "none" };
  const key = objectKey(manifest.id);
  const isCurrent =
    seen.digest === undefined
      ? revision === look.desired.revision
      : seen.digest === manifest.digest;
  const earlier = isCurrent
    ? manifest
    : look.earlier.get(manifestAtKey(key, revision, seen.digest));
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

export function isCarrying(lastApplied: LastApplied | undefined, wanted: Intent): boolean {
  return lastApplied?.kind === "known" && lastApplied.intent.hash === wanted.hash;
}

const REVISION_PATH = metadataPath("annotations", CONTROL_KEYS.revision);

/**
 * The commit that a live object of ours names as that of its last applied intent. `undefined`: it names none, or another
 * one than we remember, which our Apply entry does not own: then somebody else wrote it, and it may lead to any commit.
 */
export function readWrittenRevision(
  live: JsonObject,
  remembered: string,
  rules: StackRules,
): string | undefined {
  const written = annotationOf(live, CONTROL_KEYS.revision);
  if (written === undefined || remembered === "" || written === remembered) return written;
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
  { appliedDigest, appliedRevision }: ObjectMemory,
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
export function holdsSecrets({ manifest, live, memory }: ObjectCase): boolean {
  return isSensitive(manifest.digest, appliedDigestOf(live), memory.appliedDigest);
}
