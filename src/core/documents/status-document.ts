import { z } from "zod";
import { MODES } from "../base/mode.ts";
import type { Json } from "../object/json.ts";
import { type Published, redacted, unadoptedReason } from "./published-schemas.ts";

/** Reverted drifts that stay in `StackStatus.drift` until newer ones take their place. */
export const DRIFTS_KEPT_MAX = 100;

const phase = z.enum([
  "Pending",
  "DelayingChanges",
  "ApplyingChanges",
  "Ready",
  "Stalled",
  "Done",
  "Skipped",
  "Pruning",
]);
export type Phase = z.output<typeof phase>;

/** `recreate`: it is deleted, and created once it is gone. */
const objectAction = z.enum([
  "apply",
  "recreate",
  "hold",
  "keep",
  "revert",
  "restart",
  "prune",
  "skip",
]);
export type ObjectAction = z.output<typeof objectAction>;

/**
 * A request that changes an object: the apply that makes it, the guarded patch of its `managedFields`, an apply to what is
 * there, a delete, the removal of an annotation that asks for a revert.
 */
const writes = z.array(z.enum(["create", "transfer", "apply", "delete", "answer"]));
export type PlannedWrite = z.output<typeof writes>[number];

const mode = z.enum(MODES);

/** A diff masks its values itself, so they are typed as plain JSON. */
const diffValue: z.ZodType<Json> = redacted;

/** A field that changes. Secret values are masked. */
const fieldDiff = z.object({
  /** A pointer, as in `DriftStatus`. */
  path: z.string(),
  /** Absent if the field is added. */
  before: diffValue.exactOptional(),
  /** Absent if the field is removed. */
  after: diffValue.exactOptional(),
});
export type FieldDiff = Published<typeof fieldDiff>;

const objectDiff = z.object({
  /** `server`: the live object against a dry run. `git`: one manifest against another. */
  source: z.enum(["server", "git"]),
  isNew: z.literal(true).exactOptional(),
  fields: z.array(fieldDiff),
});
export type ObjectDiff = Published<typeof objectDiff>;

const condition = z.object({
  type: z.enum([
    "Drifted",
    "Contested",
    "HealthUnknown",
    /** What the rollout of a custom resource waits for. */
    "Waiting",
    "NothingRuns",
    "VersionOverridden",
    /** Held objects wait for each other in a circle. */
    "Deadlock",
    "Skipped",
    "SkipIgnored",
    "RevertRequested",
    "NotUnderstood",
    "OtherAgent",
    "Unmarked",
    "Unprotected",
    "Hook",
    "RestartDue",
    "RestartsSlowed",
    /** Kubernetes does not continue until a person runs the command in the message. */
    "ActionRequired",
  ]),
  since: z.string(),
  message: z.string(),
});
export type ConditionStatus = Published<typeof condition>;

export const skipSchema = z.object({
  label: z.string(),
  /** The field manager that set it, and when (RFC 3339); empty where nobody recorded it. */
  by: z.string(),
  at: z.string(),
  /** RFC 3339, or what stands there instead; empty: until the label goes. */
  until: z.string(),
});
export type SkipStatus = Published<typeof skipSchema>;

export const blockerSchema = z.object({
  to: z.string(),
  gate: z.string(),
  origin: z.string(),
  reason: z.string(),
  want: z.string(),
  have: z.string(),
  /** Why Lockstep itself does nothing about it: the other object is left as it is. */
  note: z.string().exactOptional(),
  since: z.string(),
});
export type BlockerStatus = Published<typeof blockerSchema>;

const object = z.object({
  id: z.string(),
  tier: z.int(),
  phase,
  action: objectAction,
  /** Only in a plan: what the very next pass sends for it, in this order. Without the field it sends nothing. */
  writes: writes.exactOptional(),
  /** Only in a plan, of a workload that exists: whether its change replaces the pods. Without the field nobody knows. */
  restartsPods: z.boolean().exactOptional(),
  /** In a plan, and while a running agent holds a change. It is not stored. */
  diff: objectDiff.exactOptional(),
  conditions: z.array(condition),
  version: z.object({ declared: z.string().nullable(), running: z.array(z.string()) }),
  blockers: z.array(blockerSchema),
  /** The commit at which its intent was last applied; empty when never. */
  appliedRevision: z.string(),
  /** Left out: `enforce`. */
  mode: mode.exactOptional(),
  /** What says so, where the mode is said: its annotation, its kind or the stack. */
  modeFrom: z.enum(["object", "kind", "stack"]).exactOptional(),
  /** A mark against deletion that is in Git and not yet on the live object. */
  unappliedMark: z.string().exactOptional(),
  /** A person's label on the live object: nothing of it is written. */
  skip: skipSchema.exactOptional(),
  /** Managers that own it so far, when this sync takes it over. */
  takesOver: z.array(z.string()).exactOptional(),
  /** Paths that this sync gives up: an autoscaler sets them, or `ignore` names them. */
  releases: z.array(z.string()).exactOptional(),
  cause: z.object({ pod: z.string(), reason: z.string(), message: z.string() }).exactOptional(),
});
export type ObjectStatus = Published<typeof object>;

/** A drift as every document has it. */
export const driftSchema = z.object({
  id: z.string(),
  class: z.string(),
  /** A pointer, empty for the whole object; `readablePath` is for people. */
  path: z.string(),
  /** `null`: Git does not set the path, or the whole object is `missing`. */
  desired: redacted,
  /** `null`: the cluster has nothing there. */
  live: redacted,
  manager: z.string(),
  operation: z.string(),
  /** RFC 3339, when the cluster recorded the change; empty where it records none, as of a removal. */
  at: z.string(),
  /** RFC 3339, when the agent first saw it. */
  seenAt: z.string().exactOptional(),
  attribution: z.string(),
  sharedWith: z.array(z.string()).exactOptional(),
  action: z.string(),
  /** The rule of the config that lets it be (`ignored`): `ignore /spec/replicas`. */
  rule: z.string().exactOptional(),
  /** The mode that left it as it is (`observed`). */
  mode: z.string().exactOptional(),
  /** Reverting it changed the pod template, and so replaced pods. */
  rollsPods: z.literal(true).exactOptional(),
  /** RFC 3339: when it is taken back, where somebody fights for it (`contested`). */
  nextRevertAt: z.string().exactOptional(),
  /** Why its live value is never in an adopt edit, so that no pull request offers it; left out where one may. */
  unadoptable: z.object({ reason: unadoptedReason, where: z.string() }).exactOptional(),
});
export type DriftStatus = Published<typeof driftSchema>;

/** A place that was taken again after a revert. */
export const fightSchema = z.object({
  id: z.string(),
  /** A pointer; empty: the object as a whole. */
  path: z.string(),
  /** Who took it, as far as the cluster recorded it; the first one first. */
  managers: z.array(z.string()),
  /** Reverts. */
  count: z.int(),
  /** RFC 3339: the first and the last revert. */
  first: z.string(),
  last: z.string(),
  /** The budget is spent, and it was not quiet for a window since: reverts go on more slowly. */
  contested: z.boolean(),
  /**
   * How it stands. `in-budget`: reverted each time at full speed; `contested`; `stopped`; `quiet`: contested earlier and not taken
   * since; `again`: contested earlier, and within the budget since; `left`: not reverted any more. An earlier version leaves it out.
   */
  state: z.enum(["in-budget", "contested", "stopped", "quiet", "again", "left"]).exactOptional(),
  /** Why it is not reverted any more, in words (`left`): a rule, the mode, a skip, an owner, or that Git has dropped it. */
  left: z.string().exactOptional(),
  /** RFC 3339: somebody holds it now, and then it is taken back. */
  nextRevertAt: z.string().exactOptional(),
  /** Reverts of it have ended until it was quiet for a window (`fights.onBudget: stop`). */
  stopped: z.boolean().exactOptional(),
  /** While contested: the `ownership.allow` entries that would end it, as YAML, one for each manager. */
  allow: z.array(z.string()).exactOptional(),
});
export type FightStatus = Published<typeof fightSchema>;

/** Workloads that one pass restarted for one source. */
export const restartSchema = z.object({
  /** The id of the Secret or ConfigMap. */
  source: z.string(),
  consumers: z.array(z.string()),
  /** RFC 3339. */
  at: z.string(),
});
export type RestartStatus = Published<typeof restartSchema>;

export const orphanSchema = z.object({
  id: z.string(),
  /** `prune`: deleted, or going; `hold`: it waits; `keep`: it stays. */
  action: z.string(),
  /** Only in a plan, as of an object: what goes already is not deleted again. */
  writes: writes.exactOptional(),
  reason: z.string(),
  /** A hook that is still in Git, and that its delete policy or TTL removes. */
  hook: z.literal(true).exactOptional(),
  /** Which data is deleted with it. Absent if it is kept, or if none is known to be. */
  dataLoss: z.string().exactOptional(),
  /** The revision that a person may confirm (`lockstep sync --confirm-prune`), where only that is missing. */
  confirm: z.string().exactOptional(),
  /** The pod that holds it is about to go, so `sync` waits. */
  endsByItself: z.literal(true).exactOptional(),
  /** The mark that keeps it, although it never reached the live object. */
  unappliedMark: z.string().exactOptional(),
  /** What its annotation said when Git last had it; left out: it had none. */
  mode: mode.exactOptional(),
});
export type OrphanStatus = Published<typeof orphanSchema>;

const problem = z.object({
  where: z.string(),
  what: z.string(),
  expected: z.string(),
});

const refusal = z.object({
  /** The object's id; empty for the whole. */
  id: z.string(),
  code: z.string(),
  message: z.string(),
  /** What failed, for an error of the whole stack. `reports` is the report branch. */
  service: z.enum(["cluster", "repository", "reports", "forge"]).exactOptional(),
});
export type RefusalStatus = Published<typeof refusal>;

const leftOut = z.object({
  count: z.int(),
  /** The first of them. `fault` says why a file was not read; else it is `null`. */
  files: z.array(z.object({ where: z.string(), fault: z.string().nullable() })),
});
export type LeftOutStatus = Published<typeof leftOut>;

const promotion = z.object({
  branch: z.string(),
  commit: z.string(),
  state: z.enum(["held", "waiting", "proposed", "promoted", "failed"]),
  /** With `held` and `failed`. */
  reason: z.string().exactOptional(),
  /** RFC 3339, with `waiting`. */
  dueAt: z.string().exactOptional(),
  /** The pull request, with `proposed`. */
  url: z.string().exactOptional(),
});
export type PromotionStatus = Published<typeof promotion>;

/** A pull request of ours. */
const pullRequest = z.object({
  number: z.int(),
  /** For people. */
  url: z.string(),
  /** Values that its edit takes into Git. */
  offered: z.int(),
  /** The branch that it goes into, where that is not the one that is synced: it is left as it is. */
  base: z.string().exactOptional(),
});
export type PullRequestStatus = Published<typeof pullRequest>;

/** A drift that a pull request of ours offered which was closed without it, or went into another branch. */
const declined = z.object({
  id: z.string(),
  path: z.string(),
  /** `null`: the cluster has nothing there. Another value is offered anew. */
  live: redacted,
  manager: z.string(),
  /** Its number: opened again, it offers this again. */
  pullRequest: z.int(),
  /** RFC 3339, of one that was taken back: the same change made after that is offered anew. */
  until: z.string().exactOptional(),
});
export type DeclinedStatus = Published<typeof declined>;

const suspension = z.object({
  reason: z.string(),
  /** RFC 3339; empty: until somebody resumes it. */
  until: z.string(),
  since: z.string(),
});
export type SuspensionStatus = Published<typeof suspension>;

/** Whether an agent looks after a stack, and since when nobody is known to do so. */
const watch = z.object({
  /** `watched`: an agent holds the Lease of the stack. `unwatched`: nobody does. `unknown`: the Lease cannot be read. */
  state: z.enum(["watched", "unwatched", "unknown"]),
  /** RFC 3339: the last known sign of an agent, the renewal of the Lease or a write of the status. Empty: none is known. */
  asOf: z.string(),
  /** The process that holds the Lease; empty: nobody, or that is not known. */
  holder: z.string(),
});
export type WatchStatus = Published<typeof watch>;

export const stackSchema = z.object({
  name: z.string(),
  /** The commit in force; empty before the first one. */
  revision: z.string(),
  /** The branch's tip when it is another one than `revision` (its problems are below); else equal to it. */
  tip: z.string(),
  inSync: z.boolean(),
  /** How far `revision` is. `pruning`: all objects are ready, but orphans remain. Absent while that is unknown. */
  rollout: z.enum(["incomplete", "pruning", "complete"]).exactOptional(),
  /** A slow or incomplete pass has not assessed a known change yet, so `inSync: false` is provisional. */
  reconciling: z.literal(true).exactOptional(),
  /** The agent cannot compare the cluster with Git. Objects, drift and orphans are as of `lastSeenAt` (RFC 3339, or empty). */
  notEnforcing: z.object({ lastSeenAt: z.string() }).exactOptional(),
  /** Only from `sync` and `wait`: the timeout passed before the stack came to rest. */
  timedOut: z.literal(true).exactOptional(),
  promotion: promotion.exactOptional(),
  /** Requests that changed objects of the stack since this run began; in a plan zero. */
  writes: z.int(),
  objects: z.array(object),
  /** What is there first, then what was reverted before, the newest first; bounded. */
  drift: z.array(driftSchema),
  /** Contested ones first, then the newest; bounded. Those of the past stay. */
  fights: z.array(fightSchema),
  orphans: z.array(orphanSchema),
  cycles: z.array(z.array(z.string())),
  problems: z.array(problem),
  lints: z.array(z.object({ where: z.string(), what: z.string() })),
  /** Files of the revision in force that hold no Kubernetes object; without the field there are none. */
  leftOut: leftOut.exactOptional(),
  refusals: z.array(refusal),
  /** Restarts because a Secret or ConfigMap changed, the newest first; bounded. Without the field there were none. */
  restarts: z.array(restartSchema).exactOptional(),
  /** The open pull request that offers to take changes of the cluster into Git; without the field there is none. */
  pullRequest: pullRequest.exactOptional(),
  /** What people do not want in Git: not offered again while it is the same; bounded. Without the field there is nothing. */
  declined: z.array(declined).exactOptional(),
  /** A person holds the stack still (`lockstep suspend`): nothing of it is written. */
  suspended: suspension.exactOptional(),
  /** Only from `lockstep status`: how old the rest may be. */
  watch: watch.exactOptional(),
});
export type StackStatus = Published<typeof stackSchema>;

/** What `--output json`, `/status.json` and the parent object's `status.json` hold. Redacted already. */
// What `status-document.schema.json` is made from; a test keeps the two equal. Unknown fields pass: fields are added, never changed.
export const statusDocumentSchema = z.object({
  stacks: z.array(stackSchema),
});
export type StatusDocument = Published<typeof statusDocumentSchema>;
