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
import type {
  ConditionStatus,
  ObjectAction,
  Phase,
  PlannedWrite,
} from "../../report/documents/status-document.ts";
import type { Blocker, StallCause } from "../../rollout/verdict.ts";
import type { ExternalTarget } from "../../rollout/versions/external.ts";
import type { ChosenMode } from "./mode.ts";
import type { Skip } from "./skip.ts";
import type { ObjectHistory, PodUser, WriteError } from "./snapshot.ts";

/** What a decision needs to know before it can be made. */
export type Query =
  /** A fresh GET by name. */
  | { readonly ask: "object"; readonly ref: ObjectRef }
  /** Whether another stack of the config has it in Git by now. */
  | { readonly ask: "siblings"; readonly ref: ObjectRef }
  /** Whether the stacks of `dependsOn` have rolled out. */
  | { readonly ask: "stacks"; readonly ref: ObjectRef }
  /** Who in the whole cluster may depend on it in lockstep: fresh LISTs. */
  | { readonly ask: "dependents"; readonly ref: ObjectRef }
  /** A fresh GET and a fresh LIST of its pods. */
  | { readonly ask: "rollout"; readonly ref: ObjectRef }
  /** A fresh LIST of the pods in the namespace `key`, and of their controllers. */
  | { readonly ask: "pods"; readonly ref: ObjectRef; readonly key: string }
  /** The last Warning Event about a stalled custom resource. */
  | { readonly ask: "warning"; readonly ref: ObjectRef; readonly key: string; readonly uid: string }
  /** A dry-run apply of the intent onto what is live. */
  | {
      readonly ask: "dry-run";
      readonly ref: ObjectRef;
      readonly key: string;
      readonly body: JsonObject;
    }
  /** A dry-run create of the intent under another name. */
  | {
      readonly ask: "probe";
      readonly ref: ObjectRef;
      readonly key: string;
      readonly body: JsonObject;
    }
  /** A fresh GET at another API version than the one that is read. */
  | { readonly ask: "at-version"; readonly ref: ObjectRef; readonly key: string }
  /** The version of a target outside the cluster. */
  | ({ readonly ask: "external" } & ExternalTarget)
  /** A fresh GET of a Secret or ConfigMap that a workload uses. */
  | { readonly ask: "source"; readonly ref: ObjectRef }
  /** The object's manifest at an earlier commit; with `digest`, as the inputs of that time rendered it. */
  | {
      readonly ask: "manifest-at";
      readonly ref: ObjectRef;
      readonly commit: string;
      readonly digest?: string | undefined;
    };

/** One intended write: first the transfer when there is one, then the apply. */
export interface WriteStep {
  readonly ref: ObjectRef;
  /**
   * `create`: nothing is there; `change`: Git moved on; `revert`: back to the last applied intent; `recreate`: it is deleted, and
   * created by a later pass; `release`: paths that we own are given up, without an apply; `restart`: a source changed, and Git did
   * not; `record`: what is known of the sources is noted, which the pods do not see.
   */
  readonly why: "create" | "change" | "revert" | "recreate" | "release" | "restart" | "record";
  /** The intent, without uid and resourceVersion. */
  readonly desired: JsonObject;
  /** What the object sets once the step is done, with what is live at released paths. */
  readonly expected: JsonObject;
  readonly desiredHash: string;
  readonly revision: string;
  /** The live object that the decision was made on; `undefined` for a create. */
  readonly live: JsonObject | undefined;
  /** Moves foreign paths into our entry; empty when nothing has to move. */
  readonly transfer: readonly TransferOperation[];
  /** Paths (text of `formatPath`) that it gives up. */
  readonly releases: readonly string[];
  /** What the intent drops and the cluster keeps: allowed managers own it as well. */
  readonly stays: readonly Drift[];
  /** Steps of this plan that must have succeeded before. */
  readonly after: readonly ObjectKey[];
  /** Sources whose change restarts the pods with this step. */
  readonly restartsFor: readonly ObjectKey[];
  /** It leaves out what others changed: afterwards the object is not known to carry the intent. */
  readonly isPartial?: boolean;
  /** With `recreate`: its pods keep running, and the new object adopts them. */
  readonly keepsPods?: boolean;
}

/** A request on the live object is answered: its annotation goes, after the object's step where there is one. */
export interface AcknowledgeStep {
  readonly ref: ObjectRef;
  /** The live object that the decision was made on. */
  readonly live: JsonObject;
}

/** What a field diff is made from. Its values are not masked. */
export interface PendingChange {
  /** Only in a single pass such as a preview: the write, also if it is held, with the body to dry-run. */
  readonly step: WriteStep | undefined;
  readonly live: JsonObject | undefined;
  /** The last applied intent, if it is known. */
  readonly applied: JsonObject | undefined;
  readonly wanted: JsonObject;
  readonly isSensitive: boolean;
  readonly generated: readonly GeneratedField[];
}

export type Condition = Pick<ConditionStatus, "type" | "message">;

/** The decision for one object. */
export interface ObjectPlan {
  readonly ref: ObjectRef;
  readonly tier: number;
  readonly phase: Phase;
  readonly action: ObjectAction;
  readonly blockers: readonly Blocker[];
  readonly conditions: readonly Condition[];
  readonly drifts: readonly PlannedDrift[];
  readonly version: { readonly declared: string | undefined; readonly running: readonly string[] };
  readonly appliedRevision: string;
  readonly takesOver: readonly string[];
  /** The step changes the pod template; left out where that is not known, or nothing of it runs. */
  readonly restartsPods?: boolean | undefined;
  readonly pending?: PendingChange | undefined;
  readonly refusal: WriteError | undefined;
  readonly cause: StallCause | undefined;
  readonly mode: ChosenMode;
  /** A person's word on the live object that nobody writes it. */
  readonly skip: Skip | undefined;
  readonly step: WriteStep | undefined;
  readonly answer: AcknowledgeStep | undefined;
  /** What the step takes back from others. */
  readonly revertedChanges: readonly ForeignChange[];
  /** What is fought for and nobody takes back any more. */
  readonly left: UnenforcedPaths;
  /** It has no step only because its target is made again in this pass: the next look, at once, plans it. */
  readonly waitsForNextPass: boolean;
  /** Somebody writes it faster than it can be judged: it may differ, and nobody knows how. */
  readonly isDriftUnknown: boolean;
  /** When time alone may change this decision. */
  readonly requeueAtMs: number | undefined;
  /** What this look taught; to be kept for the next pass. */
  readonly nextHistory: ObjectHistory;
}

export interface PlannedDrift {
  readonly drift: Drift;
  /** What becomes of it when the plan's steps succeed. */
  readonly action: DriftAction;
  /** The mode that leaves it as it is (`observed`). */
  readonly mode?: NonEnforcingMode;
  /** Its revert changes the pod template, so that the workload rolls. */
  readonly rollsPods?: true;
  /** Why no edit of Git can say the live value, as far as it can be told without its files. */
  readonly unadoptable?: Unadoptable;
}

/** The decision of a pass. While `questions` is not empty nothing else of it may be acted on. */
export interface Plan {
  readonly revision: string;
  readonly queries: readonly Query[];
  /** Sorted by tier, then by object key. */
  readonly objects: readonly ObjectPlan[];
  /** Those of `objects` that are not at rest (`isActive`), ask something, or learned something new; in the same order. */
  readonly active: readonly ObjectPlan[];
  readonly orphans: readonly OrphanPlan[];
  /** Keys of `Look.memory` that are neither in Git nor orphans. */
  readonly forgotten: readonly ObjectKey[];
  /** The hook state to record before any step is executed; `undefined` keeps the recorded one. */
  readonly hookState?: string | undefined;
  /** Targets outside the cluster on whose answers the decision rests. */
  readonly outside: readonly ExternalTarget[];
  /** What authors should know of released paths. */
  readonly lints: readonly Warning[];
  /** Epoch milliseconds at which time alone may change the decision; `undefined`: only events can. */
  readonly requeueAtMs: number | undefined;
}

/** One intended delete. It is guarded by uid and resourceVersion: what somebody changed meanwhile is looked at again. */
export interface DeleteStep {
  readonly ref: ObjectRef;
  readonly uid: string;
  readonly resourceVersion: string;
  /** Deletes of this plan that must have succeeded before. */
  readonly after: readonly ObjectKey[];
}

/** The decision for one orphan: a member of the stack that Git no longer has. */
export interface OrphanPlan {
  readonly ref: ObjectRef;
  /** `prune`: it is deleted, or goes already; `hold`: it waits; `keep`: it stays as it is. */
  readonly action: "prune" | "hold" | "keep";
  /** One sentence: what it waits for, why it stays, or that it goes. */
  readonly reason: string;
  /** The revision that a person may confirm, where only that is missing. */
  readonly confirm?: string;
  /** A hook that is still in Git, and that its delete policy or TTL removes. */
  readonly hook?: true;
  /** Which data is deleted with it, unless it is kept. */
  readonly dataLoss?: string;
  /** What its annotation said when Git last had it, as far as that is remembered. */
  readonly ownMode?: Mode | "none";
  readonly unappliedMark?: string;
  /** Other stacks of the config for which it waits. */
  readonly behind: readonly string[];
  /** The objects for which it waits, where nothing else is known to hold it. */
  readonly waits?: readonly ObjectKey[];
  /** The pod or controller that holds it. */
  readonly user?: PodUser;
  /** That pod is terminating, or its operator keeps it for a limited time. */
  readonly endsByItself?: boolean;
  /** Set if the object that it waits for cannot become ready while it exists. */
  readonly deadlock?: { readonly with: ObjectKey; readonly message: string } | undefined;
  /** When time alone may change this decision. */
  readonly requeueAtMs: number | undefined;
  /** `undefined` also for what goes already. */
  readonly step: DeleteStep | undefined;
}

/** In place of an intent's hash, where a refused delete is remembered: there is only one way to delete. */
export const DELETE_HASH = "delete";

/** A step that neither changes nor takes back anything of the object: paths are given up, or sources noted. */
export function isBookkeeping({ why }: Pick<WriteStep, "why">): boolean {
  return why === "release" || why === "record";
}

/** A step after which the object wants what it wanted before: nothing of Git is rolled out by it. */
export function keepsDesiredState({ why }: Pick<WriteStep, "why">): boolean {
  return why === "revert" || isBookkeeping({ why });
}

export function isBlocked({ blockers }: ObjectPlan): boolean {
  return blockers.length > 0;
}

/** Whether there is anything to do, wait for or report beyond the object's status. */
export function isActive(plan: ObjectPlan): boolean {
  const { step, answer, refusal, requeueAtMs, nextHistory: learned } = plan;
  return (
    (plan.action !== "keep" && plan.action !== "skip") ||
    (step ?? answer ?? refusal ?? requeueAtMs ?? learned.refused ?? learned.fights.whole) !==
      undefined ||
    plan.blockers.length + plan.drifts.length + plan.left.size + learned.conflictCount > 0 ||
    plan.isDriftUnknown ||
    plan.waitsForNextPass
  );
}

/** The requests of a step, in their order. What is deleted to be made anew is created by a later pass. */
export function listWrites(step: WriteStep | DeleteStep): readonly PlannedWrite[] {
  if (!("why" in step)) return ["delete"];
  if (step.live === undefined) return ["create"];
  if (step.why === "recreate") return ["delete"];
  if (step.why === "release") return ["transfer"];
  return step.transfer.length > 0 ? ["transfer", "apply"] : ["apply"];
}

/** The first of the times that are known. */
export function earliest(timesMs: readonly (number | undefined)[]): number | undefined {
  const known = timesMs.filter((each) => each !== undefined);
  return known.length === 0 ? undefined : known.reduce((a, b) => Math.min(a, b));
}
