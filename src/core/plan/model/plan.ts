import type { Unadoptable } from "../../drift/adopt/adoption.ts";
import type { Drift, DriftAction, NonEnforcingMode } from "../../drift/drift.ts";
import type { ForeignChange } from "../../drift/fights/fight.ts";
import type { UnenforcedPaths } from "../../drift/fights/summary.ts";
import type { TransferOperation } from "../../drift/ownership/transfer.ts";
import type { GeneratedField } from "../../manifests/inputs/generated/generated-fields.ts";
import type { Warning } from "../../manifests/manifest.ts";
import type { Mode } from "../../model/base/mode.ts";
import type { JsonObject } from "../../model/object/json.ts";
import type { ObjectKey, ObjectRef } from "../../model/object/object-id.ts";
import type { CrashStatus, DisruptionStatus, OutageStatus } from "../../rollout/crashes/status.ts";
import type { Message } from "../../rollout/messages/message.ts";
import type { WarningEvent } from "../../rollout/owned/warning-event.ts";
import type { LostSource } from "../../rollout/restart/warnings.ts";
import type { Blocker, StallCause } from "../../rollout/verdict.ts";
import type { ExternalTarget } from "../../rollout/versions/external.ts";
import type { DataRecord } from "../../state/records/stored-data.ts";
import type { StandstillStatus } from "../../state/status/judgement.ts";
import type {
  ConditionStatus,
  ObjectAction,
  OrphanStatus,
  Phase,
  PlannedWrite,
} from "../../state/status/status-document.ts";
import type { VersionChange } from "./announcement.ts";
import type { AnnotatedRequest } from "./hotfix.ts";
import type { ChosenMode } from "./mode.ts";
import type { Skip } from "./skip.ts";
import type { JobResults, ObjectHistory, PodUser, WriteError } from "./snapshot.ts";

/** A read that the planner needs before it can finish the plan. Its result is stored under `key`, if it has one. */
export type Query =
  /** A fresh GET by name. */
  | { readonly type: "object"; readonly ref: ObjectRef }
  /** A fresh LIST by name, for a kind that the agent's generated roles let it list but not get. */
  | { readonly type: "object-via-list"; readonly ref: ObjectRef }
  /** Whether another stack of the configuration now has the object in Git. */
  | { readonly type: "other-stacks"; readonly ref: ObjectRef }
  /** Where the objects of the other stacks have had their data. */
  | { readonly type: "other-data"; readonly ref: ObjectRef }
  /** The records of the stacks that the object may have to wait for. */
  | { readonly type: "stacks"; readonly ref: ObjectRef }
  /** Fresh cluster-wide LISTs of the objects that may depend on `ref` through a `lockstep` gate. */
  | { readonly type: "dependents"; readonly ref: ObjectRef }
  /** A fresh GET of the object, and a fresh LIST of its pods. */
  | { readonly type: "rollout"; readonly ref: ObjectRef }
  /** A fresh LIST of the pods in the namespace `key`, and of their controllers. */
  | {
      readonly type: "pods";
      readonly ref: ObjectRef;
      readonly key: string;
      /** Lists this namespace instead, and no controllers. */
      readonly podsOnlyIn?: string;
    }
  /** A fresh LIST of the claims in the namespace `key`, and of the kinds that own them. */
  | { readonly type: "claims"; readonly ref: ObjectRef; readonly key: string }
  /** Fresh LISTs of what may hold data in the Namespace `ref`, or of the `kind` that the CRD `ref` defines. */
  | {
      readonly type: "contents";
      readonly ref: ObjectRef;
      readonly key: string;
      readonly kind?: string;
    }
  /** The last Warning Event about a stalled custom resource, or about a failing pod of `ref`. */
  | {
      readonly type: "warning";
      readonly ref: ObjectRef;
      readonly key: string;
      readonly uid: string;
      /** The default is the namespace of `ref`. */
      readonly namespace?: string;
    }
  /** A dry-run apply. */
  | {
      readonly type: "dry-run";
      readonly ref: ObjectRef;
      readonly key: string;
      readonly body: JsonObject;
    }
  /** A dry-run create under a generated name. */
  | {
      readonly type: "dry-run-create";
      readonly ref: ObjectRef;
      readonly key: string;
      readonly body: JsonObject;
    }
  /** A fresh GET at an API version other than the one at which the object is normally read. */
  | { readonly type: "at-version"; readonly ref: ObjectRef; readonly key: string }
  /** The version of a target outside the cluster. */
  | ({ readonly type: "external" } & ExternalTarget)
  /** A fresh GET of a Secret or ConfigMap that a workload uses. */
  | { readonly type: "config-source"; readonly ref: ObjectRef }
  /** The object's manifest at an earlier commit, rendered with the stored inputs that match `digest` if that is set. */
  | {
      readonly type: "manifest-at";
      readonly ref: ObjectRef;
      readonly commit: string;
      readonly digest?: string | undefined;
    };

/** One planned write: the ownership transfer if there is one, then the apply. */
export interface WriteStep {
  readonly ref: ObjectRef;
  /**
   * - `create`: the object is absent.
   * - `change`: Git changed it.
   * - `revert`: back to the last applied state.
   * - `recreate`: a delete. A later pass creates the object.
   * - `release`: gives up ownership of fields that are left to others, without an apply.
   * - `restart`: a Secret or ConfigMap changed, and Git did not.
   * - `record`: stores the digests of a workload's Secrets and ConfigMaps, without a restart, or a Secret's own.
   */
  readonly why: "create" | "change" | "revert" | "recreate" | "release" | "restart" | "record";
  /** The create fails with a conflict if someone else has created the object in the meantime. */
  readonly isOnlyIfAbsent?: true;
  /** The body to apply, without uid and resourceVersion. */
  readonly desired: JsonObject;
  /** The expected result of the apply: `desired` plus the live values of fields left to others. */
  readonly expected: JsonObject;
  readonly desiredHash: string;
  readonly revision: string;
  /** The live object that the decision was made on; `undefined` for a create. */
  readonly live: JsonObject | undefined;
  /** Transfers paths from other field managers to Lockstep's Apply entry. Empty if there are none. */
  readonly transfer: readonly TransferOperation[];
  /** `transfer` takes fields that others may keep, so it is undone if the apply fails. */
  readonly isTransferTentative?: true;
  /** The paths whose ownership the step gives up, formatted by `formatPath`. */
  readonly releases: readonly string[];
  /** Fields that were removed from Git but stay, because allowed managers also own them. */
  readonly retainedFields: readonly Drift[];
  /** The objects whose steps in this plan must succeed before this step runs. */
  readonly after: readonly ObjectKey[];
  /** The Secrets and ConfigMaps for which this step restarts the pods. */
  readonly restartsFor: readonly ObjectKey[];
  /** The workload's spec keeps its pods, so `restartsFor` only marks them as outdated. */
  readonly defersRestart?: true;
  /** A commit has changed one of `restartsFor`. */
  readonly restartsForCommit?: true;
  /**
   * The write leaves some edits by others in place, so the object may still differ from the last
   * applied state afterwards.
   */
  readonly isPartial?: boolean;
  /** With `recreate`: the object's pods keep running, and the new object adopts them. */
  readonly keepsPods?: boolean;
  /** Set if other stacks must learn of the write before it is sent. */
  readonly versionChange?: VersionChange;
}

/** Removes a handled revert or hot-fix annotation. It runs after the object's write, if any. */
export interface AcknowledgeStep {
  readonly ref: ObjectRef;
  /** The live object that the decision was made on. */
  readonly live: JsonObject;
  readonly annotations: readonly string[];
}

/** The states that the diff of a pending change compares. Their values are not masked. */
export interface PendingChange {
  /** The write, even if it is held, with the body to dry-run. Set only in a one-off pass, such as a preview. */
  readonly step: WriteStep | undefined;
  readonly live: JsonObject | undefined;
  /** The last applied body, if it is known. */
  readonly applied: JsonObject | undefined;
  /** The body that Git declares now. */
  readonly wanted: JsonObject;
  readonly isSensitive: boolean;
  readonly generated: readonly GeneratedField[];
}

export type Condition = Pick<ConditionStatus, "type" | "message" | "needsPerson">;

/** The decision for one object. */
export interface ObjectPlan {
  readonly ref: ObjectRef;
  readonly tier: number;
  readonly phase: Phase;
  readonly action: ObjectAction;
  readonly blockers: readonly Blocker[];
  readonly conditions: readonly Condition[];
  readonly drifts: readonly PlannedDrift[];
  readonly version: {
    readonly declared: string | undefined;
    readonly running: readonly string[];
    readonly notStarted?: readonly string[];
  };
  readonly appliedRevision: string;
  /** Set if the apply at `appliedRevision` is known to equal what this revision declares. */
  readonly isAppliedAsDeclared?: true;
  /** It is no member yet, but already has the manifest's values. */
  readonly isAdoptable?: true;
  /** In mode `observe`: how the live object does, whatever Git has since. */
  readonly observed?: Pick<ObjectPlan, "cause" | "phase"> & { readonly matchesGit: boolean };
  /** The field managers from which the first apply takes the object over. */
  readonly takesOver: readonly string[];
  /** A hook that is `Done`, although Lockstep has not run it. */
  readonly isNotRun?: true;
  /** The live object is a hook Job or Pod that has not finished. */
  readonly isActiveHook?: true;
  /** It would be ready, but for `stableFor` or a check. */
  readonly isUnproven?: true;
  /** It is unproven because a container has restarted. */
  readonly isRecovering?: true;
  /** A commit takes it back to earlier images, and its targets wait until it is there. */
  readonly isGoingBack?: true;
  /** Whether the step replaces pods; `undefined` if that is unknown or the object has none. */
  readonly restartsPods?: boolean | undefined;
  readonly pending?: PendingChange | undefined;
  readonly error: WriteError | undefined;
  readonly cause: StallCause | undefined;
  readonly warning?: WarningEvent;
  readonly crashes?: CrashStatus;
  readonly outage?: OutageStatus;
  readonly disruptions?: DisruptionStatus;
  readonly standstill?: StandstillStatus;
  /** Set while it runs a higher version than a `lockstep` target or several builds of a tag, or a gate cannot see its version. */
  readonly skewWarnings?: readonly Warning[];
  /** `undefined` if there are none. */
  readonly lostSources?: readonly LostSource[] | undefined;
  readonly mode: ChosenMode;
  /** Set while a label or annotation on the live object stops all writes. */
  readonly skip: Skip | undefined;
  readonly step: WriteStep | undefined;
  readonly acknowledge: AcknowledgeStep | undefined;
  /** A hot-fix request from the object's annotation that is not in the state ConfigMap yet. */
  readonly hotfixRequest?: AnnotatedRequest | undefined;
  /**
   * Set if the pause for a pre-hook covers the object, whose drift is then not proposed. `pending`:
   * it has a change from Git, and no drift.
   */
  readonly hookPause?: "drifted" | "pending";
  /** The foreign changes that the step reverts. */
  readonly revertedChanges: readonly ForeignChange[];
  /** The fought-over paths that are no longer reverted. */
  readonly unenforced: UnenforcedPaths;
  /**
   * Another pass must follow at once. Either the object's write waits only for another step of this
   * plan, or other objects must learn from its history that a rollback cannot change it.
   */
  readonly waitsForNextPass: boolean;
  /** Another client wrote during the drift check, so the drift is unknown. */
  readonly isDriftUnknown: boolean;
  /** When to plan again, because this decision may change without any event. */
  readonly requeueAtMs: number | undefined;
  /** The object's history, updated with this pass's observations. */
  readonly nextHistory: ObjectHistory;
}

export interface PlannedDrift {
  readonly drift: Drift;
  /** What happens to the drift if the plan's steps succeed. */
  readonly action: DriftAction;
  /** For the action `observed`: the mode that leaves the drift unreverted. */
  readonly mode?: NonEnforcingMode;
  /** For the action `observed`: a person's change that Lockstep never reverts. The drift's `rule` says why. */
  readonly leftInPlace?: true;
  /** Reverting the drift changes the pod template, so the workload replaces its pods. */
  readonly rollsPods?: true;
  /**
   * Why the live value cannot be adopted into Git, as far as that is known without reading the
   * files.
   */
  readonly unadoptable?: Unadoptable;
}

/** Whether a difference may stay for good, so that nothing waits for it to end. */
export function isTolerated({ action, leftInPlace }: PlannedDrift): boolean {
  return action === "ignored" || leftInPlace === true;
}

/** The plan of one pass. While it has queries, nothing else in it may be acted on. */
export interface Plan {
  /** The Secrets and ConfigMaps to watch by name, because no list by label shows them any more. */
  readonly lostSourceRefs: readonly ObjectRef[];
  readonly revision: string;
  readonly queries: readonly Query[];
  /** Sorted by tier, then by object key. */
  readonly objects: readonly ObjectPlan[];
  /**
   * The entries of `objects` that satisfy `hasWorkOrReport`, have queries or have a history update, in the same
   * order.
   */
  readonly active: readonly ObjectPlan[];
  readonly orphans: readonly OrphanPlan[];
  /** The stack's own dependency cycles, and those through other stacks that hold one of its objects. */
  readonly cycles: readonly (readonly ObjectKey[])[];
  /** Keys in the history that are neither in Git nor orphans. */
  readonly forgotten: readonly ObjectKey[];
  /** The hook state to record before any step is executed; `undefined` keeps the recorded one. */
  readonly hookState?: string | undefined;
  /** What the live members show of their data. */
  readonly dataUses?: DataRecord["uses"];
  /** The external targets that the plan depends on. */
  readonly externalTargets: readonly ExternalTarget[];
  /** Warnings about manifests and configuration. */
  readonly warnings: readonly Warning[];
  /**
   * When to plan again even without an event, in epoch milliseconds. `undefined`: only an event can change the
   * plan.
   */
  readonly requeueAtMs: number | undefined;
}

/**
 * One planned delete. Its uid and resourceVersion are preconditions, so an object that changed in
 * the meantime is planned again.
 */
export interface DeleteStep {
  readonly ref: ObjectRef;
  readonly uid: string;
  readonly resourceVersion: string;
  /** What the object owns is deleted once the object is gone, instead of before it. */
  readonly isBackground?: true;
  /** What the object owns stays. */
  readonly keepsDependents?: true;
  /** The live claims that are first made to outlive the object, or deleted. */
  readonly claims?: Readonly<Record<"keep" | "delete", readonly JsonObject[]>>;
  /** Deletes of this plan that must succeed first. */
  readonly after: readonly ObjectKey[];
}

/** The decision for one orphan: a member of the stack that Git no longer has. */
export interface OrphanPlan {
  readonly ref: ObjectRef;
  /** `prune`: it is deleted, or is already terminating. `hold`: it waits. `keep`: it stays. */
  readonly action: "prune" | "hold" | "keep";
  /** One sentence: what it waits for, why it stays, or why it is deleted. */
  readonly reason: string;
  /** For a held or terminating orphan: `reason` as a code with arguments. */
  readonly why?: Message;
  /**
   * The stack that a kept orphan is moving to. The orphan is pruned after all if that stack removes it from Git
   * before taking it over.
   */
  readonly movingTo?: string;
  /** A kept orphan is pruned once its skip or hot-fix ends. */
  readonly isDeferred?: true;
  /**
   * Why the orphan stays, in the cases that need special handling:
   *
   * - `possible-password`: a Secret that may hold the password of retained data. The agent records it.
   * - `flux-or-argo-cd-object`: it belongs to Flux, Argo CD or an operator, so the agent releases it instead.
   * - `held`: it stays only until the stack is enforced again, or its mode can be read.
   */
  readonly keptAs?: "possible-password" | "released" | "held";
  /** The kept orphan for whose sake this one is kept. */
  readonly neededBy?: ObjectKey;
  /** It may be a copy. See `Snapshot.unprovenOrphans`. */
  readonly unproven?: true;
  /** The revision to confirm, if it waits for confirmation. */
  readonly confirm?: string;
  /**
   * Set with `confirm`: the part of `reason` that asks for a confirming commit trailer, without the
   * hint to run `lockstep sync --confirm-prune`.
   */
  readonly trailerRequest?: string;
  /** The orphan has a deletion timestamp. */
  readonly terminating?: true;
  /** Git has not removed the object. Without `cleanup`, it is a hook that its delete policy or TTL removes. */
  readonly hook?: true;
  readonly cleanup?: NonNullable<OrphanStatus["cleanup"]>;
  /** The outcomes of a Job that must outlive it. They are stored before the delete. */
  readonly jobResults?: JobResults;
  /** Describes the data that deleting the orphan destroys. Not set if the orphan is kept. */
  readonly dataLoss?: string;
  /**
   * The mode annotation of its last manifest in Git, if that manifest is known. `none`: it had no
   * such annotation.
   */
  readonly ownMode?: Mode | "none";
  /** A label or annotation that forbids deletion. The last manifest had it, but it is not live. */
  readonly unappliedMark?: string;
  /** The other stacks of the configuration that block this prune. */
  readonly blockingStacks: readonly string[];
  /** The objects that block this prune, if nothing else is known to hold it. */
  readonly waits?: readonly ObjectKey[];
  /** The objects whose rollout or deletion ends the hold, if it needs no further commit and no other stack. */
  readonly after?: readonly ObjectKey[];
  /** The pod or workload that still uses the orphan, and so holds the prune. */
  readonly user?: PodUser;
  /** The hold ends without user action, for example when a terminating pod or a running Job is gone. */
  readonly endsByItself?: boolean;
  /** Nothing holds it but delete hooks that have yet to start. */
  readonly startsDeleteHooks?: true;
  /** The orphan is kept, and is a hook Job or Pod that has not finished. */
  readonly isActiveHook?: boolean;
  /** Set if the orphan waits for an object (`with`) that cannot become ready while the orphan exists. */
  readonly deadlock?: { readonly with: ObjectKey; readonly message: string } | undefined;
  /** When to plan again, because this decision may change without any event. */
  readonly requeueAtMs: number | undefined;
  /** The delete. It is `undefined` if the orphan is held, kept or already terminating. */
  readonly step: DeleteStep | undefined;
}

export type KeepReason = Pick<
  OrphanPlan,
  "reason" | "movingTo" | "keptAs" | "neededBy" | "isDeferred"
> &
  Partial<Pick<OrphanPlan, "blockingStacks">>;

/** Stored as `desiredHash` in the history of a rejected delete, which has no desired object. */
export const DELETE_HASH = "delete";

/** Whether the step only gives up ownership of fields, or stores digests of Secrets and ConfigMaps. */
export function isBookkeeping({ why }: Pick<WriteStep, "why">): boolean {
  return why === "release" || why === "record";
}

/** Whether the step rolls out no change from Git and no restart. */
export function isRevertOrBookkeeping({ why }: Pick<WriteStep, "why">): boolean {
  return why === "revert" || isBookkeeping({ why });
}

export function isBlocked({ blockers }: { readonly blockers: readonly unknown[] }): boolean {
  return blockers.length > 0;
}

/** Whether there is anything to do, wait for or report beyond the object's status. */
export function hasWorkOrReport(plan: ObjectPlan): boolean {
  const { step, acknowledge, error, requeueAtMs, nextHistory } = plan;
  return (
    (plan.action !== "keep" && plan.action !== "skip") ||
    (step ??
      acknowledge ??
      plan.hotfixRequest ??
      error ??
      requeueAtMs ??
      nextHistory.refused ??
      nextHistory.fights.whole) !== undefined ||
    plan.blockers.length + plan.drifts.length + plan.unenforced.size + nextHistory.conflictCount >
      0 ||
    plan.isDriftUnknown ||
    plan.waitsForNextPass
  );
}

/** The API writes of a step, in order. A recreate only deletes; a later pass creates the object. */
export function listWrites(step: WriteStep | DeleteStep): readonly PlannedWrite[] {
  if (!("why" in step)) return ["delete"];
  if (step.live === undefined) return ["create"];
  if (step.why === "recreate") return ["delete"];
  if (step.why === "release") return ["transfer"];
  return step.transfer.length > 0 ? ["transfer", "apply"] : ["apply"];
}

/** The earliest of the defined times. */
export function earliest(timesMs: readonly (number | undefined)[]): number | undefined {
  const definedTimes = timesMs.filter((each) => each !== undefined);
  return definedTimes.length === 0 ? undefined : definedTimes.reduce((a, b) => Math.min(a, b));
}

/** The orphans whose kinds belong in the inventory. A StatefulSet's pod is no member of the stack. */
export function listMemberOrphans({ orphans }: Pick<Plan, "orphans">): readonly OrphanPlan[] {
  return orphans.filter(({ cleanup }) => cleanup !== "stuck-pod");
}
