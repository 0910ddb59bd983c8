import { dequal } from "dequal";
import type { AutoscalerEntry, RecreateEntry } from "../../catalogue/schema/integration.ts";
import type { TransferredAddition } from "../../drift/attribution.ts";
import { type FightRules, NO_FIGHTS, type ObjectFights } from "../../drift/fights/fight.ts";
import type { AllowRule, OwnershipRules } from "../../drift/ownership/rules/allow-rules.ts";
import type { IgnoreRule } from "../../drift/unmanaged/unmanaged-path.ts";
import type { WatchedHistory } from "../../drift/watched-edits.ts";
import type { Manifest } from "../../manifests/manifest.ts";
import { CONTROL_KEYS } from "../../model/base/control-keys.ts";
import type { Digest } from "../../model/base/digest.ts";
import type { Memos } from "../../model/base/memoize.ts";
import type { Mode } from "../../model/base/mode.ts";
import type { JobEnd } from "../../model/object/job-end.ts";
import type { JsonObject } from "../../model/object/json.ts";
import { idOf, labelOf } from "../../model/object/live-object.ts";
import { kindKey, type ObjectKey, objectKey } from "../../model/object/object-id.ts";
import type { Observation } from "../../model/object/observation.ts";
import type { Association } from "../../rollout/graph/associations/association-index.ts";
import type { VersionPaths } from "../../rollout/graph/declared-version.ts";
import type { Graph } from "../../rollout/graph/model/edge.ts";
import type { HealthRule, HealthRules } from "../../rollout/health-rule.ts";
import type { AwaitedReaction } from "../../rollout/owned/reaction.ts";
import type { RestartMarks } from "../../rollout/restart/marks.ts";
import type { RestartRateLimit } from "../../rollout/restart/rate-limit.ts";
import type { RestartRules } from "../../rollout/restart/rules.ts";
import type { ConfigSourceView } from "../../rollout/restart/source-view.ts";
import type { RolloutStatus } from "../../rollout/rollout-status.ts";
import type { Blocker } from "../../rollout/verdict.ts";
import type { ExternalStatus } from "../../rollout/versions/external.ts";
import type { ReceiptCheck, Verification } from "../inventory/receipts.ts";
import type { ModeRules } from "./mode.ts";
import type { SkipRules } from "./skip.ts";

/** Who we are and how this stack is to be treated. The same for every pass until the config changes. */
export interface StackRules extends OwnershipRules, ModeRules, SkipRules {
  readonly name: string;
  /** Value of the part-of label: the id of the stack's ApplySet. */
  readonly applySetId: string;
  /** The ids under earlier names of the stack: what carries one of them becomes ours. */
  readonly earlierSets: ReadonlySet<string>;
  /** Our field manager, and its earlier names. */
  readonly manager: string;
  readonly renamedFrom: readonly string[];
  readonly isPreflighted: boolean;
  /** The pull request offers RBAC and admission webhooks, too. */
  readonly proposesPermissions: boolean;
  readonly progressDeadlineMs: number;
  readonly unknownVersion: "hold" | "allow";
  readonly allow: readonly AllowRule[];
  /** Paths that are reverted although the never-touched list names them. */
  readonly revertPaths: readonly string[];
  /** What others may set whatever Git says. */
  readonly ignore: readonly IgnoreRule[];
  readonly associations: readonly Association[];
  /** The health of kinds, and where they say their versions, as the config says it. */
  readonly health: HealthRules;
  readonly versionPaths: VersionPaths;
  readonly autoscalers?: readonly AutoscalerEntry[] | undefined;
  readonly neverRecreate?: readonly RecreateEntry[] | undefined;
  readonly fights: FightRules;
  readonly restarts: RestartRules;
  readonly prune: {
    readonly isEnabled: boolean;
    /** The brake: more than this many and more than this part of the members at once need a person's word. */
    readonly objectsMax: number;
    readonly percentMax: number;
    /** Protected kinds (`PersistentVolumeClaim`) that may be deleted all the same. */
    readonly unprotected: ReadonlySet<string>;
  };
}

export interface StackWait {
  readonly blocker: Blocker;
  /** Objects that must change before that stack can continue. */
  readonly exempt?: ReadonlySet<string>;
}

/** Another stack of the same agent. */
export interface OtherStack {
  readonly name: string;
  readonly applySetId: string;
  /** The ids under its earlier names. */
  readonly earlierSets: ReadonlySet<string>;
  /** What Git has of it; `undefined` while nobody knows. */
  readonly keys: ReadonlySet<ObjectKey> | undefined;
  /** The same, whole. */
  readonly manifests: readonly Manifest[];
  readonly associations: readonly Association[];
  /** What its last look at the cluster saw: `undefined` before the first, empty where it is not open in this process. */
  readonly readings: ReadonlyMap<ObjectKey, RolloutStatus> | undefined;
  /** The keys of `readings` whose objects may refer to others. If undefined, all readings are searched. */
  readonly referring?: ReadonlySet<ObjectKey> | undefined;
  /** Its orphans that went at its last pass but for these objects; empty while a person holds it still. */
  readonly waiting: ReadonlyMap<ObjectKey, readonly ObjectKey[]>;
}

/** When the other stacks' repositories were asked about an object, and whether that was for this very decision. */
export interface StackCheck {
  readonly atMs: number;
  readonly isFromThisPass: boolean;
}

/** What Git says at one commit. */
export interface DesiredState {
  readonly revision: string;
  /** Sorted by object key; ids unique. */
  readonly manifests: readonly Manifest[];
  readonly graph: Graph;
  /** Objects with Argo CD's `Skip` hook, which are neither applied nor pruned. */
  readonly skipped?: ReadonlySet<ObjectKey>;
}

/** Everything that a decision may know. A pass asks for what is missing (`Question`) and decides again. */
export interface Snapshot {
  readonly nowMs: number;
  readonly rules: StackRules;
  readonly digest: Digest;
  /** Results of pure functions, kept from pass to pass. */
  readonly memos: Memos;
  readonly desired: DesiredState;
  /** From the state ConfigMap: the recorded hook runs, and the value of the retry annotation. */
  readonly hooks?: { readonly state: string; readonly retry: string | undefined };
  /** Objects in Git, members of the stack, and targets outside it; a missing key means "not looked at yet". */
  readonly observations: ReadonlyMap<ObjectKey, Observation>;
  /** How Jobs were when they were deleted, as far as that was seen. */
  readonly gone: ReadonlyMap<ObjectKey, JsonObject>;
  /** What single writes made of objects while they were watched; without the field nothing was seen. */
  readonly edits?: ReadonlyMap<ObjectKey, WatchedHistory>;
  /** Answers to `pods`, by namespace. Only pruning reads them. */
  readonly pods?: ReadonlyMap<string, ListedPods>;
  /** By orphan, the user that an earlier pass found and that is still there. */
  readonly podUsers?: ReadonlyMap<ObjectKey, PodUser>;
  /** Answers to `warning`, by its key: the quoted Event, or empty. Without the field no Events are read. */
  readonly warnings?: ReadonlyMap<string, string>;
  /** Keys of objects that carry our part-of label, owned by our own Apply entry. */
  readonly members: ReadonlySet<ObjectKey>;
  /** Kinds of the stack's members that cannot be listed now, with the reason. */
  readonly unlisted: ReadonlyMap<string, string>;
  /** Kinds that may have members, are not in Git, and that nobody lets us list, with the reason. */
  readonly listForbidden: ReadonlyMap<string, string>;
  /** Files of the revision that do not parse and look like no manifest: nobody knows what they are meant to hold. */
  readonly unparsed: readonly string[];
  /** Live autoscalers in the stack's namespaces, whoever made them. */
  readonly autoscalers: {
    readonly live: readonly JsonObject[];
    /** By kind key, the pointer behind the scale subresource of a CRD. */
    readonly replicasPaths?: ReadonlyMap<string, string>;
    /** Namespaces in which they cannot be listed, with the reason. */
    readonly unlisted: ReadonlyMap<string, string>;
  };
  /** Secrets and ConfigMaps that workloads of the stack use; without the field nothing is known of them. */
  readonly sources?: ConfigSourceView;
  /** No other look of this process follows: what comes together with a change is not waited for. */
  readonly isSinglePass?: boolean;
  /** A person holds the whole stack still: what is decided is told and not done. */
  readonly isSuspended?: boolean;
  /** The stacks of `dependsOn` that have not rolled out. */
  readonly stackWaits?: readonly StackWait[] | "unread";
  /** The other stacks of the config. */
  readonly siblings: readonly OtherStack[];
  /** Objects of which the other stacks' repositories were asked since this revision is in force. */
  readonly heard: ReadonlyMap<ObjectKey, StackCheck>;
  /** Who in the whole cluster may depend on an object whose version is about to go down, as far as this pass asked. */
  readonly dependents: ReadonlyMap<ObjectKey, FoundDependents>;
  /** The revision for which a person confirmed that much is deleted; empty: none. */
  readonly confirmedPrune: string;
  /** Readings of objects that were seen; fresh ones replace those from the cache. */
  readonly readings: ReadonlyMap<ObjectKey, RolloutStatus>;
  /** What targets outside the cluster answered, by `externalKey`. */
  readonly external: ReadonlyMap<string, ExternalStatus>;
  /** Objects whose sighting is a GET of this very pass. */
  readonly freshlyRead: ReadonlySet<ObjectKey>;
  /**
   * What earlier commits, named by live objects, said of them, by `manifestAtKey`; `"unreachable"` while the repository
   * does not answer, so that nobody knows whether the commit is ahead of ours; `"lost"` when the commit cannot be had
   * or does not have the object.
   */
  readonly earlier: Pick<ReadonlyMap<string, EarlierManifest>, "get" | "keys">;
  /** By `answerKey`. */
  readonly dryRuns: ReadonlyMap<string, DryRunResult>;
  /** By `answerKey`: what a clean object of that intent holds. */
  readonly probes: ReadonlyMap<string, ProbeResult>;
  /** By the key of the question: objects as they read at another API version than the one that is followed. */
  readonly versions: ReadonlyMap<string, Observation>;
  readonly memory: ReadonlyMap<ObjectKey, ObjectHistory>;
  /** Whether an earlier run of the agent verified an object with these very values. */
  readonly hasReceipt?: ReceiptCheck;
}

export type EarlierManifest = Manifest | "lost" | "unreachable";

/** Key of `Look.earlier`. */
export function manifestAtKey(key: ObjectKey, commit: string, digest?: string): string {
  return `${key}\n${commit}${digest === undefined ? "" : `\n${digest}`}`;
}

export type DryRunResult =
  | { readonly kind: "accepted"; readonly object: JsonObject }
  | { readonly kind: "refused"; readonly refusal: WriteError };

export type ProbeResult =
  | { readonly kind: "clean"; readonly object: JsonObject }
  | {
      readonly kind: "impossible";
      readonly retry: WriteError["retry"];
      readonly message: string;
    };

/** How keys of dry runs begin that are made before a change is written. */
const PREFLIGHT_PREFIX = "preflight";

/** Key of `Look.dryRuns`: what the server makes of an intent before it is written. */
export function preflightKey(key: ObjectKey, desiredHash: string): string {
  return `${PREFLIGHT_PREFIX}\n${key}\n${desiredHash}`;
}

export function isPreflightKey(key: string): boolean {
  return key.startsWith(PREFLIGHT_PREFIX);
}

/** How keys of probes begin on whose answer a delete rests: they count for one pass. */
export const RECREATE_PROBE_PREFIX = "recreation";

/** A refusal of the API server as a value. `message` is redacted by the adapter. */
export interface WriteError {
  readonly code: string;
  readonly message: string;
  readonly retry: "after-wait" | "after-change" | "never";
  /** The object could be made anew, but the server would refuse the new one as well. */
  readonly isReplacementRejected?: true;
}

/** What is remembered of an object between passes. Losing it costs one dry run, never a wrong write. */
export interface ObjectHistory {
  /** Hash of the intent that the live object was last found to carry, and the digest of the owned values then. */
  readonly verified: { readonly desiredHash: string; readonly ownedDigest: string } | undefined;
  /** How `verified` may be stored. */
  readonly receipt?: Verification["receipt"];
  /** uid when last applied or verified. */
  readonly uid: string;
  /** The commit at which the intent was last applied, for an object that is gone meanwhile. */
  readonly appliedRevision: string;
  /** The digest of the manifest that was applied then, if it had one. */
  readonly appliedDigest?: string | undefined;
  /** Outcome of the preflight of an intent. `unverified`: a webhook did not answer the dry run. */
  readonly preflight:
    | { readonly desiredHash: string; readonly outcome: "passed" | "unverified" | WriteError }
    | undefined;
  /** The last refused write: not tried again before `retryAtMs`, nor counted once the intent changed. */
  readonly refused:
    | {
        readonly desiredHash: string;
        readonly refusal: WriteError;
        readonly attempts: number;
        readonly retryAtMs: number;
        /** Orphans that were still there. Each may hold a port, a name or a quota, so its removal ends the wait. */
        readonly orphans?: readonly ObjectKey[];
        /** A webhook configuration has changed since, so the next attempt may succeed. */
        readonly isOutdated?: true;
      }
    | undefined;
  /** Fingerprint of the rollout when it last moved, for the progress deadline. */
  readonly progress:
    | {
        readonly fingerprint: string;
        readonly sinceMs: number;
        /** When the failure that it reports counts, if it lasts. */
        readonly failsAtMs?: number;
        readonly reaction?: AwaitedReaction;
      }
    | undefined;
  /** Of a Job: how it ended at an intent. */
  readonly ended: JobEnd | undefined;
  /** What its annotation in Git said of its mode when Git last had it; `undefined`: nobody knows. */
  readonly ownMode: Mode | "none" | undefined;
  /** A mark against deletion that Git last had, and that had not reached the live object. */
  readonly unappliedMark?: string | undefined;
  /** Epoch milliseconds at which it was first seen that a source changed and the pods do not know it yet. */
  readonly sourcesChangedAtMs: number | undefined;
  /** What its sources held, where it is not written on it; a restart of the agent forgets it, and sees all for the first time. */
  readonly recordedSources: RecordedSources | undefined;
  /** Looks and writes in a row that came to nothing because somebody else wrote meanwhile. */
  readonly conflictCount: number;
  /** The manager whom a request for a revert named that was understood and stands still; empty: none. */
  readonly acceptedRevertManager: string;
  /** What a revert moved to our entry and did not take away yet, and from whom. */
  readonly transferred: readonly TransferredAddition[];
  /** Kept by the stack's parent as well: a restart forgets no fight. */
  readonly fights: ObjectFights;
  /** How often its sources restarted its pods; kept by the parent, too. */
  readonly restarts: RestartRateLimit;
}

/** Races lost in a row from which on they are told: one is nothing, controllers write, too. */
export const CONFLICTS_MAX = 3;

export const NO_HISTORY: ObjectHistory = {
  verified: undefined,
  receipt: undefined,
  uid: "",
  appliedRevision: "",
  appliedDigest: undefined,
  preflight: undefined,
  refused: undefined,
  progress: undefined,
  ended: undefined,
  ownMode: undefined,
  unappliedMark: undefined,
  sourcesChangedAtMs: undefined,
  recordedSources: undefined,
  conflictCount: 0,
  acceptedRevertManager: "",
  transferred: [],
  fights: NO_FIGHTS,
  restarts: NO_FIGHTS,
};

/** What fresh lists of the whole cluster show of those that may depend on one object, whoever made them. */
export interface FoundDependents {
  readonly objects: readonly JsonObject[];
  readonly unseen: readonly UnlistedKind[];
}

/** A kind whose objects may depend on it, and that could not be listed. */
export interface UnlistedKind {
  readonly group: string;
  readonly kind: string;
  readonly reason: string;
  /** The server lets us not: only a person ends that. */
  readonly isForbidden: boolean;
}

/** Whether a live object carries the label of another stack, under its present name or an earlier one. */
export function belongsToStack(
  object: JsonObject,
  { applySetId, earlierSets }: OtherStack,
): boolean {
  const partOf = labelOf(object, CONTROL_KEYS.partOf) ?? "";
  return partOf === applySetId || earlierSets.has(partOf);
}

/** An object's rollout status, with the configured health rule of its kind. */
export function findStatusWithHealthRule(
  key: ObjectKey,
  { readings, rules, memos }: Snapshot,
): RolloutStatus | undefined {
  const rollout = readings.get(key);
  if (rollout === undefined || rules.health.size === 0) return rollout;
  const rule = rules.health.get(kindKey(idOf(rollout.object)));
  return rule === undefined ? rollout : memos.call(withRule, rollout, rule);
}

function withRule(rollout: RolloutStatus, rule: HealthRule): RolloutStatus {
  return { ...rollout, rule };
}

/** A repeated preflight counts as news even with the same outcome, because a refusal extends the backoff. */
export function isSameHistory(a: ObjectHistory | undefined, b: ObjectHistory): boolean {
  return a?.preflight === b.preflight && dequal(a, b);
}

/** Whether an orphan has been removed since the write was rejected. */
export function isOrphanGone(
  { orphans = [] }: NonNullable<ObjectHistory["refused"]>,
  snapshot: Snapshot,
): boolean {
  return orphans.some((key) => snapshot.observations.get(key)?.kind !== "present");
}

/** The pods of a namespace, followed by the workloads that create pods there. */
export type ListedPods = readonly JsonObject[] | "unreadable" | "forbidden";

/** A pod that uses an orphan, or a workload whose next pod will. */
export interface PodUser {
  readonly key: ObjectKey;
  readonly uid: string;
  readonly isTerminating: boolean;
}

/** What is known of a workload's sources and stands nowhere in the cluster, because nothing of the workload is written. */
export interface RecordedSources {
  /** The text of what the workload carried then: once that is another one, it counts. */
  readonly carried: string;
  readonly marks: RestartMarks;
}

/** The live object, if the snapshot shows one. */
export function findLive(key: ObjectKey, { observations }: Snapshot): JsonObject | undefined {
  const observation = observations.get(key);
  return observation?.kind === "present" ? observation.object : undefined;
}

export function keysOf(manifests: readonly Manifest[]): ReadonlySet<ObjectKey> {
  return new Set(manifests.map(({ id }) => objectKey(id)));
}
