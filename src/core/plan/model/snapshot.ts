import { dequal } from "dequal";
import type { Profile } from "../../catalogue/profiles/profiles.ts";
import type { AutoscalerEntry, NeverRecreateEntry } from "../../catalogue/schema/integration.ts";
import type { TransferredAddition } from "../../drift/attribution.ts";
import { type FightRules, NO_FIGHTS, type ObjectFights } from "../../drift/fights/fight.ts";
import type { AllowRule, OwnershipRules } from "../../drift/ownership/rules/allow-rules.ts";
import type { IgnoreMarkScope } from "../../drift/unmanaged/ignore-mark.ts";
import type { OperatorResources } from "../../drift/unmanaged/operator-fields.ts";
import type { IgnoreRule } from "../../drift/unmanaged/unmanaged-path.ts";
import type { WatchedHistory } from "../../drift/watched-edits.ts";
import type { Manifest } from "../../manifests/manifest.ts";
import { CONTROL_KEYS } from "../../model/base/control-keys.ts";
import type { Digest } from "../../model/base/digest.ts";
import type { Memos } from "../../model/base/memoize.ts";
import type { Mode } from "../../model/base/mode.ts";
import type { JobResult } from "../../model/object/job-result.ts";
import type { JsonObject } from "../../model/object/json.ts";
import { idOf, labelOf } from "../../model/object/live-object.ts";
import { kindKey, type ObjectKey, objectKey, parseObjectId } from "../../model/object/object-id.ts";
import type { Observation } from "../../model/object/observation.ts";
import type { DesiredState } from "../../revisions/desired-state.ts";
import type { OutageStatus } from "../../rollout/crashes/status.ts";
import type { CrashLog } from "../../rollout/crashes/streak.ts";
import type { Association } from "../../rollout/graph/associations/association-index.ts";
import type { VersionPaths } from "../../rollout/graph/declared-version.ts";
import type { Edge } from "../../rollout/graph/model/edge.ts";
import type { HealthRule, HealthRules } from "../../rollout/health-rule.ts";
import type { Message } from "../../rollout/messages/message.ts";
import type { AwaitedReaction } from "../../rollout/owned/operator-reaction.ts";
import type { WarningEvent } from "../../rollout/owned/warning-event.ts";
import type { RestartMarks } from "../../rollout/restart/marks.ts";
import type { RestartRateLimit } from "../../rollout/restart/rate-limit.ts";
import type { SourceReads } from "../../rollout/restart/reads.ts";
import type { RestartRules } from "../../rollout/restart/rules.ts";
import type { ConfigSourceView } from "../../rollout/restart/source-view.ts";
import type { RolloutStatus } from "../../rollout/rollout-status.ts";
import type { Blocker, Verdict } from "../../rollout/verdict.ts";
import type { ExternalStatus } from "../../rollout/versions/external.ts";
import type { ImageHistory } from "../../rollout/versions/image-history.ts";
import type { Version } from "../../rollout/versions/version.ts";
import type { ReceiptCheck, Verification } from "../../state/records/receipts.ts";
import type { DataRecord } from "../../state/records/stored-data.ts";
import type { UndoneObjects } from "../../state/rollback/undone-objects.ts";
import type { PodChange } from "../../state/status/pod-change.ts";
import type { OtherAnnouncements } from "./announcement.ts";
import type { FamilyPrunes, PendingDeleteHooks } from "./family.ts";
import type { ForeignCalls } from "./foreign-calls.ts";
import type { HotfixView } from "./hotfix.ts";
import type { ModeRules } from "./mode.ts";
import type { SkipRules } from "./skip.ts";
import type { ToolRules } from "./tools.ts";

/** The identity and settings of a stack. They change only with the configuration. */
export interface StackRules extends OwnershipRules, ModeRules, SkipRules {
  readonly name: string;
  /** Value of the part-of label: the id of the stack's ApplySet. */
  readonly applySetId: string;
  /** The ApplySet ids of the stack's earlier names. Objects that carry one are taken over. */
  readonly earlierApplySetIds: ReadonlySet<string>;
  /** Our field manager, and its earlier names. */
  readonly manager: string;
  readonly renamedFrom: readonly string[];
  /** Each change gets a server-side dry run before the first write of a revision. */
  readonly isPreflighted: boolean;
  /** Pull requests may also propose changes to RBAC objects and admission webhooks. */
  readonly proposesPermissions: boolean;
  readonly progressDeadlineMs: number;
  /** With `allowSkip: false`: the longest that pre-hooks may pause reverts, including their own run time. */
  readonly pauseMaxMs?: number | undefined;
  /** `helm.wait: false`: Helm's post hooks do not wait for the main objects to be ready. */
  readonly startsPostHooksAtOnce?: true | undefined;
  /** `helm.installRetries`. A negative number sets no limit. */
  readonly installRetries?: number | undefined;
  readonly unknownVersion: "hold" | "allow";
  readonly allow: readonly AllowRule[];
  /** Paths that are reverted although Lockstep ignores them by default. */
  readonly revertPaths: readonly string[];
  /** Paths that other clients may set, even if Git sets them too. */
  readonly ignore: readonly IgnoreRule[];
  /** Set if a manifest's annotation can name more such paths. */
  readonly ignoreMarks?: IgnoreMarkScope | undefined;
  readonly associations: readonly Association[];
  /** The configured health rules and version paths, by kind. */
  readonly health: HealthRules;
  readonly versionPaths: VersionPaths;
  readonly autoscalers?: readonly AutoscalerEntry[] | undefined;
  /** `apply.force`: every object may be recreated, as with `lockstep.dev/recreate: allowed`. */
  readonly isForced?: boolean | undefined;
  readonly writer?: Writer;
  /** `apply.selfHeal`. If `false`, drift is reported and not reverted. */
  readonly selfHeals?: boolean | undefined;
  /** `onFailure.deletePods`: a rollback deletes the pods that keep a StatefulSet from going back. */
  readonly deletesStuckPods?: true;
  readonly neverRecreate?: readonly NeverRecreateEntry[] | undefined;
  /** `helm.skipCrds`: the charts' CRDs are not rendered, so a CRD that is gone from Git is kept. */
  readonly skipsCrds?: boolean | undefined;
  /** `helm.takeOverCrds`: a chart's CRD is applied even if it narrows the CRD that someone else installed. */
  readonly takesOverCrds?: boolean | undefined;
  /** Whose rules the stack follows where Lockstep, Flux and Argo CD differ. */
  readonly profile: Profile;
  /** The rules for coexisting with Flux or Argo CD. Set for a stack with `flux` or `argocd` in `children.from`,
   * and for all its descendants. */
  readonly tools?: ToolRules;
  /** Set with `helm.record: true`: the release that Helm's annotations name. */
  readonly recordedRelease?: ToolRules["helmRelease"];
  /** Like `modeOverride.reason`, but not set if the stack's mode is `observe` anyway. */
  readonly observeOnlyReason?: string;
  /**
   * Set while the stack may only observe, because Flux or Argo CD still runs or one of their
   * objects suspends it. `configuredModes` apply again afterwards.
   */
  readonly modeOverride?: { readonly reason: string; readonly configuredModes: ModeRules };
  /** Names the setting of a Flux or Argo CD object that suspends the stack. */
  readonly suspendedInGit?: string | undefined;
  /** Names the setting of a Flux or Argo CD object that turns pruning off. */
  readonly pruneBan?: string | undefined;
  /** The agent's namespace, if the stack is a child that may not write there. */
  readonly closedNamespace?: string | undefined;
  readonly fights: FightRules;
  readonly restarts: RestartRules;
  readonly prune: {
    readonly isEnabled: boolean;
    /**
     * The prune limit. A prune needs confirmation if it exceeds both this count and this percentage
     * of the members.
     */
    readonly objectsMax: number;
    readonly percentMax: number;
    /** `prune.allowKinds`: protected kinds, such as `PersistentVolumeClaim`, that may be pruned. */
    readonly unprotected: ReadonlySet<string>;
  };
}

/** What is known of the identity that a stack writes with. */
export interface Writer {
  readonly agentNamespace: string;
  /** The agent uses a service account. A kubeconfig may name any user, in any group. */
  readonly isInCluster: boolean;
  /** The service account that the stack impersonates. */
  readonly account: { readonly namespace: string; readonly name: string } | undefined;
}

/** A wait for a stack of `dependsOn`. */
export interface StackWait {
  readonly blocker: Blocker;
  /** Our objects that do not wait, because they must change before that stack can continue. */
  readonly exempt?: ReadonlySet<string>;
}

/** Lazy lists of the other stacks. There may be thousands, so ordinary passes must avoid `all`. */
export interface OtherStackLists {
  readonly all: () => readonly OtherStack[];
  /** The stacks whose live objects may refer to other objects. It may include others too. */
  readonly referring: () => readonly OtherStack[];
}

/** Looks up single objects in the Git of the other stacks. It stays valid for one pass. */
export interface ForeignObjects {
  /** `undefined` unless the object belongs to exactly one stack that is loaded and may be seen. */
  readonly find: (key: ObjectKey) => ForeignObject | undefined;
  /** Why the stack `owner` does not count its object as rolled out, even while it looks ready. */
  readonly findInstability?: (key: ObjectKey, owner: string) => Verdict | undefined;
  /** Why `dependent` must wait for what the stack `owner` has in Git for its object. `unread` needs a `stacks` query. */
  readonly findPendingChange?: (
    key: ObjectKey,
    owner: string,
    dependent: ObjectKey,
  ) => Verdict | "unread" | undefined;
  /**
   * The wait for a stack that goes back before this one: one with it in `dependsOn`, or the owner of
   * one of these dependents. Empty if there is no wait, and `undefined` if there is no such stack.
   */
  readonly findReturnWaits?: (dependents: readonly ObjectKey[]) => readonly Blocker[] | undefined;
  /** Absent in a plan that another stack has asked for, and in that of a pull request. */
  readonly calls?: ForeignCalls | undefined;
  /** The other stacks are not loaded before an `other-stacks` query, as in a preview. */
  readonly needsCheck: boolean;
}

export interface ForeignObject {
  readonly stack: string;
  /** Whether its stack gets the same commits as this one, and so cannot have missed a fetch. */
  readonly sharesCommit: boolean;
  /** The edges that it waits for. */
  readonly edges: readonly Edge[];
  /** The version that it is going to run; `undefined` if that is unknown or secret. */
  readonly version: Version | undefined;
  /** What keeps its stack at an earlier revision. `edges` and `version` are then those of that revision. */
  readonly hold?: "rollback" | "window" | undefined;
  /** Why its stack does not get it to what Git declares. `rejected` includes a change that closes a cycle. */
  readonly fault?: "rejected" | "stalled" | undefined;
}

/** A service account that a removed child impersonates until its removal has finished. */
export interface LeavingAccount {
  readonly namespace: string;
  readonly name: string;
  readonly stack: string;
  /** Where Helm's records of the child are. They are deleted after its objects. */
  readonly recordNamespace: string;
  /** Whether the child is the planned stack, or is removed only after it. */
  readonly outlivesSelf: boolean;
}

/** The stack that a live object's labels name. */
export interface OwnerLabels {
  readonly name: string;
  readonly partOf: string;
}

/** Another stack of the same agent. */
export interface OtherStack {
  readonly name: string;
  readonly applySetId: string;
  /** The ApplySet ids of its earlier names. */
  readonly earlierApplySetIds: ReadonlySet<string>;
  /** The keys of the objects that it has in Git; `undefined` until they are loaded. */
  readonly keys: ReadonlySet<ObjectKey> | undefined;
  /** The Namespace of `createNamespace`, which it uses but never owns. */
  readonly implicitKey?: ObjectKey | undefined;
  /** Whether it is a removed child with the source of this one, as after a rename. */
  readonly isFormerName?: boolean;
  /** Whether it is known to be suspended. No object moves out of it meanwhile. */
  readonly isSuspended?: boolean;
  readonly manifests: readonly Manifest[];
  readonly associations: readonly Association[];
  /**
   * The rollout statuses from its last pass: `undefined` before the first, and empty if this
   * process does not run it.
   */
  readonly rollouts: ReadonlyMap<ObjectKey, RolloutStatus> | undefined;
  /**
   * The keys of `rollouts` whose objects may refer to other objects. `undefined` means that any of them may.
   */
  readonly referring?: ReadonlySet<ObjectKey> | undefined;
  /**
   * For each orphan, the objects that blocked its deletion in the last pass. Empty while suspended.
   */
  readonly pruneBlockersByOrphan: ReadonlyMap<ObjectKey, readonly ObjectKey[]>;
}

/**
 * When the other stacks' repositories were last checked for an object that may have moved to or from them.
 */
export interface StackCheck {
  readonly atMs: number;
  readonly isFromThisPass: boolean;
}

/**
 * All inputs of the planner. If something is missing, the plan returns a query, and the agent adds
 * the result and plans again.
 */
export interface Snapshot {
  readonly nowMs: number;
  readonly rules: StackRules;
  readonly digest: Digest;
  /** Results of pure functions, kept from pass to pass. */
  readonly memos: Memos;
  readonly desired: DesiredState;
  /** The inferred edges that the stack had before its objects last changed, if this process has seen them. */
  readonly earlierCalls?: readonly Edge[] | undefined;
  /** From the state ConfigMap: the recorded hook runs, and the value of the retry annotation. */
  readonly hooks?: {
    readonly state: string;
    readonly retry: string | undefined;
    /** See `StoredState.untested`. */
    readonly isUntested?: boolean;
  };
  /** Set for a manual Application, unless `sync --prune` is running. */
  readonly awaitsPrune?: boolean;
  /** Until a HelmRelease is taken over: the objects in Helm's newest record, if that is deployed. */
  readonly helmObjects?: ReadonlyMap<ObjectKey, JsonObject> | undefined;
  /**
   * Objects in Git, members of the stack, and targets outside it. A missing key means that the
   * object was not read yet.
   */
  readonly observations: ReadonlyMap<ObjectKey, Observation>;
  /** The last state of each deleted Job, if the watch delivered that state. */
  readonly deletedJobs: ReadonlyMap<ObjectKey, JsonObject>;
  /** The individual edits that the watch observed. */
  readonly edits?: ReadonlyMap<ObjectKey, WatchedHistory>;
  /** Results of `pods` queries, by key. */
  readonly pods?: ReadonlyMap<string, ListedPods>;
  /** Results of `claims` queries, by namespace. Without this field no claims are listed. */
  readonly claims?: ReadonlyMap<string, ListedClaims>;
  /** Results of `contents` queries, by the key of the Namespace or CRD. Without this field nothing is listed. */
  readonly contents?: ReadonlyMap<string, ListedContents>;
  /** For each orphan, a pod or workload that used it in an earlier pass and still exists. */
  readonly podUsers?: ReadonlyMap<ObjectKey, PodUser>;
  /**
   * Results of `warning` queries, by key: the Event, or `null`. Without this field no Events
   * are read.
   */
  readonly warnings?: ReadonlyMap<string, WarningEvent | null>;
  /** Keys of objects that carry our part-of label, owned by our own Apply entry. Copies are left out. */
  readonly members: ReadonlySet<ObjectKey>;
  /** Orphans that may be copies. Only their commit can tell, and it has not been read yet. */
  readonly unprovenOrphans?: ReadonlySet<ObjectKey>;
  /**
   * Why the stored state, which chose the revision, may be older than the live objects, or would be after a
   * change (`StateRefused`).
   */
  readonly staleState?: Message | undefined;
  /** Kinds of the stack's members that cannot be listed now, with the reason. */
  readonly listFailed: ReadonlyMap<string, string>;
  /**
   * Kinds that the agent is forbidden to list, with the reason. They are not in Git, but may have
   * members.
   */
  readonly listForbidden: ReadonlyMap<string, string>;
  /**
   * Files of the revision that do not parse and do not look like manifests. They may still define
   * objects.
   */
  readonly unparsed: readonly string[];
  /** Whether this is the last good revision, and the tip is invalid or has not been read. */
  readonly isTipUnknown?: boolean;
  readonly operatorResources?: OperatorResources;
  /** All live autoscalers in the stack's namespaces, including those outside the stack. */
  readonly autoscalers: {
    readonly live: readonly JsonObject[];
    /**
     * For each kind key, the JSON Pointer of the replicas field that its CRD's scale subresource
     * sets.
     */
    readonly replicasPaths?: ReadonlyMap<string, string>;
    /** By namespace: the kinds of autoscaler that cannot be listed there, as `Kind.group`. */
    readonly listFailed: ReadonlyMap<string, readonly string[]>;
  };
  /** The Secrets and ConfigMaps that the stack's workloads use. */
  readonly sources?: ConfigSourceView;
  /**
   * The sources that a read in this pass found unchanged. Such a read is not in `sources.read`, so it
   * replans only the objects that asked for it, and not every consumer.
   */
  readonly confirmedSources?: ReadonlySet<ObjectKey>;
  /** No further pass follows in this process, so a restart does not wait for further changes. */
  readonly isSinglePass?: boolean;
  /** The stack is suspended: the plan is reported but not executed. */
  readonly isSuspended?: boolean;
  /** The revision is a rollback: it runs no hooks, and deletes nothing that holds data. */
  readonly isRollback?: boolean;
  /** The revision may not be the newest, which may have Jobs that this one lacks. */
  readonly mayBeBehind?: boolean;
  /** The rollouts that the rollback undoes. Empty unless `rules.deletesStuckPods` is set. */
  readonly undoneRollouts?: readonly { readonly commit: string; readonly start: string }[];
  /** Set for a rollback. */
  readonly undoneObjects?: UndoneObjects | undefined;
  /** A person has allowed the active rollback to downgrade a workload on its data. */
  readonly allowsDowngrade?: boolean;
  /** The commit that the stack ran when the agent was last upgraded. */
  readonly upgradedAt?: string | undefined;
  /** Set from an upgrade of the agent until no object differs any more. See `StoredUpgradeHold`. */
  readonly upgrade?:
    | {
        readonly holds: (key: ObjectKey) => boolean;
        /** The manifests that the `differing` objects run. */
        readonly applied: ReadonlyMap<string, Manifest | "lost">;
        readonly done: ReadonlySet<string>;
        readonly isAhead: boolean;
      }
    | undefined;
  /** The stack's first recorded path and its current one (`describeSourcePath`). */
  readonly sourcePaths?: { readonly first: string; readonly current: string };
  readonly hotfixes?: HotfixView;
  /** The workloads that `stableFor` or a check keeps from counting as rolled out. Absent if there are none. */
  readonly unproven?: ReadonlyMap<string, Verdict>;
  /** The stacks of `dependsOn` that have not rolled out. `unread` until a `stacks` query is answered. */
  readonly stackWaits?: readonly StackWait[] | "unread";
  /**
   * The Namespaces that the stack's ancestors would create. Set only in a preview in which a dry run failed on
   * a missing Namespace.
   */
  readonly ancestorNamespaces?: ReadonlySet<string>;
  /** The other stacks of the same agent. */
  readonly otherStacks: OtherStackLists;
  /** Whether an owner keeps its objects from this stack until it drops them, whatever their annotations say. */
  readonly isProtectedOwner?: (owner: OwnerLabels) => boolean;
  readonly foreign?: ForeignObjects;
  /** Set for a stack that has orphans. */
  readonly leavingAccounts?: readonly LeavingAccount[] | undefined;
  /** Read only by a leader, once a step of the plan has a `versionChange`. */
  readonly announcements?: OtherAnnouncements | undefined;
  /**
   * The objects for which the other stacks' repositories were checked since this revision became
   * active.
   */
  readonly stackChecks: ReadonlyMap<ObjectKey, StackCheck>;
  /**
   * Results of this pass's `dependents` queries: the objects that may depend on one that is about
   * to be downgraded.
   */
  readonly dependents: ReadonlyMap<ObjectKey, FoundDependents>;
  /** The revision for which a user confirmed the prune, or empty. */
  readonly confirmedPrune: string;
  /** The orphans that stay confirmed at later revisions (`listConfirmedOrphans`). */
  readonly confirmedOrphans?: ReadonlySet<string> | undefined;
  /**
   * The data that the stack has had, and an id for each confirmation that now stands at the stack or an
   * ancestor. `undefined` for the environment of a pull request, which is created and deleted without confirmations.
   */
  readonly data?:
    | { readonly record: DataRecord; readonly confirmations: readonly string[] }
    | undefined;
  /** By stack: the data that an object of this stack may leave behind there. `unread` needs an `other-data` query. */
  readonly otherData?: ReadonlyMap<string, DataRecord["uses"]> | "unread";
  /** The Secrets that the state ConfigMap records as kept, because they may hold the passwords of data. */
  readonly keptSecrets?: readonly string[] | undefined;
  /** Whether prunes wait until `keptSecrets` is stored. Not in a preview, which stores nothing. */
  readonly waitsUntilSecretsStored?: boolean;
  /** Set for a parent or a child that has orphans or is removed. */
  readonly family?: FamilyPrunes | undefined;
  /** Set for a removed child until its delete hooks are done, or known not to run. */
  readonly deleteHooks?: PendingDeleteHooks | undefined;
  /** The rollout status of observed objects. A fresh read replaces the cached one. */
  readonly rollouts: ReadonlyMap<ObjectKey, RolloutStatus>;
  /** The results of external targets, by `externalKey`. */
  readonly external: ReadonlyMap<string, ExternalStatus>;
  /** Objects that this pass read without the cache, or marked unreadable for a slow request. */
  readonly freshlyRead: ReadonlySet<ObjectKey>;
  /**
   * The manifests at the earlier commits from which live objects were applied, by `manifestAtKey`.
   * `"unreachable"`: the commit cannot be read for now, and may be newer than the active revision.
   * `"lost"`: the commit is not available, does not render or lacks the object.
   */
  readonly earlierManifests: Pick<ReadonlyMap<string, EarlierManifest>, "get" | "keys">;
  /** Results of `dry-run` queries, by key. */
  readonly dryRuns: ReadonlyMap<string, DryRunResult>;
  /** Results of `dry-run-create` queries, by key: what a newly created object would hold. */
  readonly dryRunCreates: ReadonlyMap<string, DryRunCreateResult>;
  /** Results of `at-version` queries, by key. */
  readonly versions: ReadonlyMap<string, Observation>;
  readonly history: ReadonlyMap<ObjectKey, ObjectHistory>;
  /** Whether a stored receipt matches the given values. If so, the drift check needs no dry run. */
  readonly hasReceipt?: ReceiptCheck;
}

export type EarlierManifest = Manifest | "lost" | "unreachable";

/** The key of a manifest at an earlier commit. */
export function manifestAtKey(key: ObjectKey, commit: string, digest?: string): string {
  return `${key}\n${commit}${digest === undefined ? "" : `\n${digest}`}`;
}

export type DryRunResult =
  | { readonly kind: "accepted"; readonly object: JsonObject; readonly isCreated?: boolean }
  | { readonly kind: "refused"; readonly error: WriteError; readonly fields?: readonly string[] };

/** The result of a dry-run create under a generated name. */
export type DryRunCreateResult =
  | { readonly kind: "created"; readonly object: JsonObject }
  | {
      readonly kind: "rejected";
      readonly retry: WriteError["retry"];
      readonly message: string;
    };

/** The key prefix of the dry runs that precede a change. */
const PREFLIGHT_PREFIX = "preflight";

/** The key of the dry run that precedes a change. */
export function preflightKey(key: ObjectKey, desiredHash: string): string {
  return `${PREFLIGHT_PREFIX}\n${key}\n${desiredHash}`;
}

/** The object of a key from `preflightKey`; `undefined` for any other key. */
export function objectOfPreflightKey(key: string): ObjectKey | undefined {
  const id = isPreflightKey(key) ? parseObjectId(key.split("\n")[1] ?? "") : undefined;
  return id && objectKey(id);
}

export function isPreflightKey(key: string): boolean {
  return key.startsWith(PREFLIGHT_PREFIX);
}

/**
 * The key prefix of the dry-run creates that precede the delete of a recreate. They are valid for one
 * pass.
 */
export const RECREATE_KEY_PREFIX = "recreation";

/** An API error as a value. The adapter has redacted `message`. */
export interface WriteError {
  readonly code: string;
  readonly message: string;
  /** When a retry may succeed: after some time, after something has changed, or never. */
  readonly retry: "after-wait" | "after-change" | "never";
  /** The object may be recreated, but the API server would reject the replacement too. */
  readonly isReplacementRejected?: true;
}

/**
 * What is kept in memory about an object between passes. Some fields, such as Job outcomes and
 * fights, are restored from the state ConfigMap after a restart.
 */
export interface ObjectHistory {
  /**
   * The hash of the desired object that the live one last matched, and the digest of our owned
   * values at that time.
   */
  readonly verified: { readonly desiredHash: string; readonly ownedDigest: string } | undefined;
  /** Whether `verified` may be stored as a receipt, and in which form. See `Verification`. */
  readonly receipt?: Verification["receipt"];
  /** The object's uid when it was last applied or verified. */
  readonly uid: string;
  /** The commit of the last apply, for when the object is gone. */
  readonly appliedRevision: string;
  /** The digest of the manifest that was applied then, if it had one. */
  readonly appliedDigest?: string | undefined;
  /** The outcome of the dry run before a change. `unverified`: the dry run was inconclusive. */
  readonly preflight:
    | { readonly desiredHash: string; readonly outcome: "passed" | "unverified" | WriteError }
    | undefined;
  /**
   * The last rejected write. It is not retried before `retryAtMs`, unless the desired object
   * changes.
   */
  readonly refused:
    | {
        readonly desiredHash: string;
        readonly error: WriteError;
        readonly attempts: number;
        readonly retryAtMs: number;
        /**
         * The orphans that existed at the rejection. Each may hold a port, a name or a quota, so
         * its removal makes the retry due at once.
         */
        readonly orphans?: readonly ObjectKey[];
        /** A webhook configuration has changed since, so the next attempt may succeed. */
        readonly isOutdated?: true;
      }
    | undefined;
  /**
   * The fingerprint of the rollout at its last progress, for the progress deadline. `reaction` is
   * set until the operator has reacted to our write.
   */
  readonly progress:
    | {
        readonly fingerprint: string;
        readonly sinceMs: number;
        /** When the object becomes `Stalled`, unless its reported failure ends first. */
        readonly failsAtMs?: number;
        readonly reaction?: AwaitedReaction;
        /** It was read from the stored status, which has only a digest of the fingerprint. */
        readonly isRestored?: true;
        /** Its health is unknown, and it counts as ready. The search that decides this is not repeated. */
        readonly isAssumedReady?: true;
      }
    | undefined;
  /** The exits of its containers since their pods were first Ready. Restored from the status. */
  readonly crashes?: CrashLog | undefined;
  /** Restored from the status. */
  readonly outage?: OutageStatus | undefined;
  /** Also stored in the state ConfigMap, before the write that it describes. */
  readonly images?: ImageHistory | undefined;
  /** Also stored in the state ConfigMap, before the write that it describes. */
  readonly podChange?: PodChange | undefined;
  /** Digests of its pod templates, ConfigMaps and Secrets, oldest first. They may cover secret values, so they are not stored. */
  readonly settingsOrder?: readonly string[] | undefined;
  /** The change that takes the object back cannot be applied, so its targets do not wait for it. */
  readonly isRollbackStuck?: true;
  /** A change that the active rollback has given up. `id` has the object's uid, revision and digest. */
  readonly droppedChange?: {
    readonly id: string;
    readonly reason: string;
    readonly isRefusedDowngrade?: true;
  };
  /** How a Job ended, and for which manifest. */
  readonly ended: JobResult | undefined;
  /** How the Job ended before a rollback returned to another manifest of it. */
  readonly undone?: JobResult | undefined;
  /**
   * The mode annotation of its last manifest in Git. `none`: it had no such annotation.
   * `undefined`: unknown.
   */
  readonly ownMode: Mode | "none" | undefined;
  /** A label or annotation that forbids deletion. The last manifest had it, but it is not live. */
  readonly unappliedMark?: string | undefined;
  /**
   * When a changed Secret or ConfigMap was first observed, until the pods restart. In epoch
   * milliseconds.
   */
  readonly sourcesChangedAtMs: number | undefined;
  /**
   * Restart marks that are not written to the workload. A restarted agent has lost them, and takes
   * the current content of the Secrets and ConfigMaps as its baseline.
   */
  readonly recordedSources: RecordedSources | undefined;
  /** What its pods have read from each Secret or ConfigMap, by slot. Also stored in the state ConfigMap. */
  readonly sourceReads?: ReadonlyMap<string, SourceReads> | undefined;
  /**
   * Consecutive drift checks and writes that failed because another client wrote at the same time.
   */
  readonly conflictCount: number;
  /** The protected owner for which the object is held. It stays the owner if the object is deleted. */
  readonly awaitedOwner?: OwnerLabels | undefined;
  /** The field manager named by an accepted revert annotation still on the object, or empty. */
  readonly acceptedRevertManager: string;
  /**
   * The fields that a revert transferred to us and has not removed yet, with their previous owners.
   */
  readonly transferred: readonly TransferredAddition[];
  /** Also stored in the state ConfigMap, so that fights survive a restart. */
  readonly fights: ObjectFights;
  /** How often Secrets and ConfigMaps restarted its pods. Also stored in the state ConfigMap. */
  readonly restarts: RestartRateLimit;
}

export type JobResults = Pick<ObjectHistory, "ended" | "undone">;

/**
 * Conflicts are reported once this many have happened in a row. Single ones are normal, because
 * controllers write too.
 */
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
  crashes: undefined,
  ended: undefined,
  undone: undefined,
  ownMode: undefined,
  unappliedMark: undefined,
  sourcesChangedAtMs: undefined,
  recordedSources: undefined,
  sourceReads: undefined,
  conflictCount: 0,
  awaitedOwner: undefined,
  acceptedRevertManager: "",
  transferred: [],
  fights: NO_FIGHTS,
  restarts: NO_FIGHTS,
};

/** The objects that may depend on a given object, from fresh cluster-wide lists. */
export interface FoundDependents {
  readonly objects: readonly JsonObject[];
  readonly listFailed: readonly UnlistedKind[];
}

/** A kind that may have dependents and could not be listed. */
export interface UnlistedKind {
  readonly group: string;
  readonly kind: string;
  readonly reason: string;
  /** The agent lacks permission, which only a user can fix. */
  readonly isForbidden: boolean;
  /** The stack's access policy forbids the list. */
  readonly isPolicyDenial?: true;
}

/** Whether a live object carries the label of another stack, under its present name or an earlier one. */
export function belongsToStack(
  object: JsonObject,
  { applySetId, earlierApplySetIds }: OtherStack,
): boolean {
  const partOf = labelOf(object, CONTROL_KEYS.partOf) ?? "";
  return partOf === applySetId || earlierApplySetIds.has(partOf);
}

/** An object's rollout status, with the configured health rule of its kind. */
export function findStatusWithHealthRule(
  key: ObjectKey,
  { rollouts, rules, memos }: Snapshot,
): RolloutStatus | undefined {
  const rollout = rollouts.get(key);
  if (rollout === undefined || rules.health.size === 0) return rollout;
  const rule = rules.health.get(kindKey(idOf(rollout.object)));
  return rule === undefined ? rollout : memos.call(withRule, rollout, rule);
}

function withRule(rollout: RolloutStatus, rule: HealthRule): RolloutStatus {
  return { ...rollout, rule };
}

/**
 * Whether two histories are equal. A repeated dry run counts as a change even with the same
 * outcome, because each rejection extends the backoff.
 */
export function isSameHistory(a: ObjectHistory | undefined, b: ObjectHistory): boolean {
  return a?.preflight === b.preflight && dequal(a, b);
}

/** Whether an orphan has been removed since the write was rejected. */
export function wasOrphanRemovedSince(
  { orphans = [] }: NonNullable<ObjectHistory["refused"]>,
  snapshot: Snapshot,
): boolean {
  return orphans.some((key) => snapshot.observations.get(key)?.kind !== "present");
}

/** The pods of a namespace, followed by the workloads that create pods there. */
export type ListedPods = readonly JsonObject[] | "unreadable" | "forbidden";

/** The claims of a namespace, and those of their direct and indirect owners that could be listed, by uid. */
export type ListedClaims =
  | { readonly claims: readonly JsonObject[]; readonly owners: ReadonlyMap<string, JsonObject> }
  | "unreadable"
  | "forbidden";

/** The claims and custom resources that would be deleted with a Namespace or CRD. */
export interface ListedContents {
  readonly objects: readonly JsonObject[];
  /** Names what could not be listed. `objects` is then incomplete. */
  readonly unlisted?: string;
}

/** A pod that uses an orphan, or a workload whose next pod will. */
export interface PodUser {
  readonly key: ObjectKey;
  readonly uid: string;
  readonly isTerminating: boolean;
}

/** Restart marks that are kept in memory, because the workload is not written. */
export interface RecordedSources {
  /**
   * The live workload's own marks when `marks` was recorded, serialized. If the live marks change, they
   * replace `marks`.
   */
  readonly liveMarksText: string;
  readonly marks: RestartMarks;
}

/** The live object, if the snapshot shows one. */
export function findLive(
  key: ObjectKey,
  { observations }: Pick<Snapshot, "observations">,
): JsonObject | undefined {
  const observation = observations.get(key);
  return observation?.kind === "present" ? observation.object : undefined;
}

/** The other stack that has the object in Git. */
export function findStackWithKey(
  key: ObjectKey,
  { otherStacks }: Pick<Snapshot, "otherStacks">,
): OtherStack | undefined {
  return otherStacks.all().find(({ keys }) => keys?.has(key) === true);
}

export function keysOf(manifests: readonly Manifest[]): ReadonlySet<ObjectKey> {
  return new Set(manifests.map(({ id }) => objectKey(id)));
}
