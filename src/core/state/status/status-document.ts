import { z } from "zod";
import { UNADOPTED_REASONS } from "../../drift/adopt/adoption.ts";
import { MODES } from "../../model/base/mode.ts";
import type { Json } from "../../model/object/json.ts";
import { type ReadonlyOutput, redactedValueSchema } from "../../model/values/schema-types.ts";
import { crashesSchema, disruptionsSchema, outageSchema } from "../../rollout/crashes/status.ts";
import { messageSchema } from "../../rollout/messages/arguments.ts";
import { childrenSchema } from "./children-status.ts";
import { healthCheckSchema } from "./health-check-status.ts";
import { incidentFields } from "./incident-status.ts";
import { checkSchema, standstillSchema } from "./judgement.ts";
import { podChangeSchema } from "./pod-change.ts";
import { promotionLogSchema } from "./promotion-log.ts";
import { changeFields } from "./stack-change.ts";
import { versionPromotionSchema } from "./version-promotion.ts";

/** How many reverted drifts `StackStatus.drift` keeps. */
export const DRIFTS_KEPT_MAX = 100;

const phase = z.enum([
  "Pending",
  /** It is held by a gate. */
  "DelayingChanges",
  "ApplyingChanges",
  "Ready",
  "Stalled",
  "Done",
  "Skipped",
  "Pruning",
]);
export type Phase = z.output<typeof phase>;

/**
 * What a pass does with an object. `recreate`: it is deleted, and created again once it is gone.
 */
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
 * The requests that change an object. `transfer` patches its `managedFields`, and `answer` removes
 * the annotation that requested a revert.
 */
const writes = z.array(z.enum(["create", "transfer", "apply", "delete", "answer"]));
export type PlannedWrite = z.output<typeof writes>[number];

const mode = z.enum(MODES);

/** A value in a diff. It is typed as plain JSON, because diffs do their own masking. */
const diffValue: z.ZodType<Json> = redactedValueSchema;

/** A field that changes. Secret values are masked. */
const fieldDiff = z.object({
  /** A pointer, as in `DriftStatus`. */
  path: z.string(),
  /** Absent if the field is added. */
  before: diffValue.exactOptional(),
  /** Absent if the field is removed. */
  after: diffValue.exactOptional(),
});
export type FieldDiff = ReadonlyOutput<typeof fieldDiff>;

const objectDiff = z.object({
  /** `server`: the live object against a dry run. `git`: one manifest against another. */
  source: z.enum(["server", "git"]),
  isNew: z.literal(true).exactOptional(),
  fields: z.array(fieldDiff),
});
export type ObjectDiff = ReadonlyOutput<typeof objectDiff>;

const condition = z.object({
  type: z.enum([
    "Drifted",
    /** A fight over one of its fields has used up the revert budget. */
    "Contested",
    "HealthUnknown",
    "HealthIgnored",
    "Suspended",
    /** What the rollout of a custom resource waits for. */
    "Waiting",
    /** It is scaled to zero. */
    "NothingRuns",
    "VersionOverridden",
    /** It runs a higher version than its `lockstep` target. */
    "VersionSkew",
    /** Git's last change is not live, because it is skipped or its stack is off. */
    "Deferred",
    /** Waiting will not end the hold, for example because held objects wait for each other. */
    "Deadlock",
    "Skipped",
    "SkipIgnored",
    "RevertRequested",
    /** A Lockstep label or annotation on the live object is invalid or has no effect. */
    "NotUnderstood",
    /** Flux or Argo CD still manages it. */
    "OtherAgent",
    /** A webhook removes Lockstep's labels, so it cannot be pruned. */
    "Unmarked",
    /** It is held and its last applied state is unknown, so edits are not reverted. */
    "Unprotected",
    "Hook",
    "RestartDue",
    "RestartsSlowed",
    /** A watched Secret or ConfigMap has lost its label and then changed. */
    "RestartMissed",
    /** Its pods keep an old value of a Secret or ConfigMap that is not opted in to restarts. */
    "OldValue",
    /** Nothing changes until a person takes the step in the message. */
    "ActionRequired",
  ]),
  since: z.string(),
  message: z.string(),
  /** Set on `Waiting` if the object's own spec leaves the next step to a person. */
  needsPerson: z.literal(true).exactOptional(),
});
export type ConditionStatus = ReadonlyOutput<typeof condition>;

export const skipSchema = z.object({
  label: z.string(),
  /** The field manager that set the label, and when (RFC 3339). Empty if not recorded. */
  by: z.string(),
  at: z.string(),
  /**
   * When the skip ends, as the user wrote it, normally RFC 3339. If empty, the skip lasts until the
   * label is removed.
   */
  until: z.string(),
});
export type SkipStatus = ReadonlyOutput<typeof skipSchema>;

export const blockerSchema = z.object({
  /** The id of the target. */
  to: z.string(),
  gate: z.string(),
  /** The rule or annotation that created the dependency. */
  origin: z.string(),
  reason: z.string(),
  /** What the gate requires. `have` is what was observed. */
  want: z.string(),
  have: z.string(),
  /** Why Lockstep does not change the target, for example because it is skipped. */
  note: z.string().exactOptional(),
  /** The commit that `--confirm-prune` must name to end the hold. `note` then has the command. */
  confirm: z.string().exactOptional(),
  /** With `Unreadable`: RBAC or the stack's access policy forbids the read. */
  denied: z.literal(true).exactOptional(),
  /** The gate accepts any known version, so `want` names none. */
  anyVersion: z.literal(true).exactOptional(),
  /**
   * With `VersionUnknown`: the target's status has no version yet. The value is `recreated` if the
   * target was recreated since it was applied.
   */
  unreportedVersion: z.enum(["pending", "recreated"]).exactOptional(),
  since: z.string(),
});
export type BlockerStatus = ReadonlyOutput<typeof blockerSchema>;

const object = z.object({
  id: z.string(),
  tier: z.int(),
  phase,
  /** A hook that is `Done` because it is not due, and that Lockstep has not run. */
  notRun: z.literal(true).exactOptional(),
  /** A hook Job or Pod that has not finished. In phase `Done`, it is left over from another commit. */
  activeHook: z.literal(true).exactOptional(),
  action: objectAction,
  /**
   * Only in a plan: the requests that the next pass sends for the object, in order. Absent if there
   * are none.
   */
  writes: writes.exactOptional(),
  /**
   * Only in a plan, for an existing workload: whether the change replaces its pods. Absent if
   * unknown.
   */
  restartsPods: z.boolean().exactOptional(),
  /** In a plan, and while a running agent holds a change. It is not stored. */
  diff: objectDiff.exactOptional(),
  conditions: z.array(condition),
  version: z.object({
    declared: z.string().nullable(),
    running: z.array(z.string()),
    /** The versions in `running` of which no pod has started yet. */
    notStarted: z.array(z.string()).exactOptional(),
  }),
  blockers: z.array(blockerSchema),
  /**
   * Only in a plan: the inferred edges to the workloads that it calls, whether or not they hold it. With
   * `together`, the call is part of a cycle, and neither waits for the other.
   */
  calls: z
    .array(
      z.object({ to: z.string(), origin: z.string(), together: z.literal(true).exactOptional() }),
    )
    .exactOptional(),
  /** Its pods are ready, but a container has restarted twice or more, and must still stay up. */
  recovering: z.literal(true).exactOptional(),
  crashes: crashesSchema.exactOptional(),
  outage: outageSchema.exactOptional(),
  disruptions: disruptionsSchema.exactOptional(),
  standstill: standstillSchema.exactOptional(),
  /** A commit takes it back to earlier images, and what it depends on waits until it is there. */
  goingBack: z.literal(true).exactOptional(),
  /** Set while Git changes the pods of a running workload that may call others, or be called. */
  podChange: podChangeSchema.exactOptional(),
  /** The commit that was last applied to the object; empty if none was. */
  appliedRevision: z.string(),
  /**
   * The `lockstep.dev/rendered` annotation of an object that is deleted, or whose change waits.
   * After a restart, it shows which manifest was last applied.
   */
  appliedDigest: z.string().exactOptional(),
  /** Absent for `enforce`. */
  mode: mode.exactOptional(),
  /** Where the mode is set: on the object, for its kind or for the stack. */
  modeFrom: z.enum(["object", "kind", "stack"]).exactOptional(),
  /** What sets the object's mode, if it is not Lockstep's annotation. For display. */
  modeSetBy: z.string().exactOptional(),
  /**
   * A protection against deletion (a label or annotation) that is in Git and not yet on the live
   * object.
   */
  unappliedMark: z.string().exactOptional(),
  /** A skip label on the live object, which stops all writes to it. */
  skip: skipSchema.exactOptional(),
  /** The current managers of an object that this sync takes over. */
  takesOver: z.array(z.string()).exactOptional(),
  /**
   * Paths that this sync stops managing, because an autoscaler sets them or `ignore` names them.
   */
  releases: z.array(z.string()).exactOptional(),
  cause: z
    .object({
      pod: z.string(),
      reason: z.string(),
      message: z.string(),
      container: z.string().exactOptional(),
      lastExit: z.object({ reason: z.string(), code: z.int() }).exactOptional(),
      /** With `CrashLoopBackOff`: how often the container has exited. */
      exits: z.int().exactOptional(),
      /** What `reason` does not tell apart, such as `MissingStorageClass`. */
      codes: z.array(z.string()).exactOptional(),
      /** For a failed hook: `message` without the advice on how to retry it. */
      finding: z.string().exactOptional(),
    })
    .exactOptional(),
  /**
   * The Warning Event that explains the pod that `cause` or the condition `Waiting` names. If Events
   * cannot be listed, `message` says so and the other fields are empty.
   */
  warning: z.object({ reason: z.string(), message: z.string(), at: z.string() }).exactOptional(),
});
export type ObjectStatus = ReadonlyOutput<typeof object>;

/** Why a live value cannot be adopted. */
export const unadoptedReason = z.enum(UNADOPTED_REASONS);

/** A drift entry, shared by all documents. */
export const driftSchema = z.object({
  id: z.string(),
  /** The kind of difference; see `DriftClass`. */
  class: z.string(),
  /** A pointer; empty for the whole object. `readablePath` formats it for display. */
  path: z.string(),
  /** `null`: Git does not set the path, or the whole object is `missing` or `created`. */
  desired: redactedValueSchema,
  /** `null`: the cluster has nothing there. For `created`, the object's manifest. */
  live: redactedValueSchema,
  /**
   * The lines that differ, marked `-` (Git), `+` (cluster) or with a space. At most 2 KiB. Present
   * only if `desired` or `live` is cut.
   */
  diff: z.array(z.string()).exactOptional(),
  /** With `diff`: values that are not known to be harmless were withheld before the cut. */
  judged: z.literal(true).exactOptional(),
  /** For a value that is not shown: the id that `lockstep adopt --edit` takes, until `reports.offer` ends. */
  edit: z.string().exactOptional(),
  manager: z.string(),
  /** The Kubernetes user who made the write. Absent unless an admission policy recorded it. */
  user: z.string().exactOptional(),
  operation: z.string(),
  /** RFC 3339: when the cluster recorded the change. Empty if it did not, as for a removal. */
  at: z.string(),
  /** RFC 3339, when the agent first saw it. */
  seenAt: z.string().exactOptional(),
  /** How certain `manager` is: `recorded`, `shared` or `unknown`. */
  attribution: z.string(),
  sharedWith: z.array(z.string()).exactOptional(),
  /** What was done about it; see `DriftAction`. */
  action: z.string(),
  /** With `ignored` or `observed`: the configuration rule, such as `ignore /spec/replicas`. */
  rule: z.string().exactOptional(),
  /** With `observed`: the mode that prevented a revert. */
  mode: z.string().exactOptional(),
  /** Reverting it changed the pod template, and so replaced any pods that had the edit. */
  rollsPods: z.literal(true).exactOptional(),
  /** For drift that has ended: Git has got this value since. */
  adopted: z.literal(true).exactOptional(),
  /** With `contested`: when the next revert is due (RFC 3339). */
  nextRevertAt: z.string().exactOptional(),
  /** With `contested`: the value is no longer live, and how that came. The entry stays while the fight lasts. */
  ended: z.enum(["reverted", "gone"]).exactOptional(),
  /** With `observed`: a person's change that Lockstep never reverts. `rule` says why. */
  leftInPlace: z.literal(true).exactOptional(),
  /** With `leftInPlace`: the workload was scaled to zero, which keeps its stack out of sync. */
  leftAtZero: z.literal(true).exactOptional(),
  /** Why the live value cannot be adopted or proposed in a pull request. Absent if it can. */
  unadoptable: z.object({ reason: unadoptedReason, where: z.string() }).exactOptional(),
});
export type DriftStatus = ReadonlyOutput<typeof driftSchema>;

/** A field that other managers keep changing after reverts. */
export const fightSchema = z.object({
  id: z.string(),
  /** A pointer; empty for the whole object. */
  path: z.string(),
  /** The managers that changed it, as far as the cluster recorded them, in order of appearance. */
  managers: z.array(z.string()),
  /** The number of reverts. */
  count: z.int(),
  /** RFC 3339: the first and the last revert. */
  first: z.string(),
  last: z.string(),
  /**
   * True if the revert budget is spent and the field has not stayed unchanged for a whole rate-limit window
   * since. Reverts are then rate-limited.
   */
  contested: z.boolean(),
  /**
   * Absent in a status from an older Lockstep version.
   *
   * - `in-budget`: every change is reverted at once.
   * - `contested`, `stopped`: see the fields of those names.
   * - `quiet`: contested earlier, and unchanged since.
   * - `again`: contested earlier, and within the budget since.
   * - `left`: no longer reverted.
   */
  state: z.enum(["in-budget", "contested", "stopped", "quiet", "again", "left"]).exactOptional(),
  /**
   * With state `left`: why it is no longer reverted, such as a rule, the mode, a skip, another
   * owner or its removal from Git.
   */
  left: z.string().exactOptional(),
  /** RFC 3339: when the current change will be reverted. */
  nextRevertAt: z.string().exactOptional(),
  /** True if reverts are paused until the field stays unchanged for a whole window (`fights.onBudget: stop`). */
  stopped: z.boolean().exactOptional(),
  /** While contested: the `ownership.allow` entries that would end it, as YAML, one for each manager. */
  allow: z.array(z.string()).exactOptional(),
});
export type FightStatus = ReadonlyOutput<typeof fightSchema>;

/** The workloads that one pass restarted for one Secret or ConfigMap. */
export const restartSchema = z.object({
  /** The id of the Secret or ConfigMap. */
  source: z.string(),
  consumers: z.array(z.string()),
  /** RFC 3339. */
  at: z.string(),
});
export type RestartStatus = ReadonlyOutput<typeof restartSchema>;

export const orphanSchema = z.object({
  id: z.string(),
  /** `prune`: deleted or terminating. `hold`: the prune waits. `keep`: it is not pruned. */
  action: z.string(),
  /** Only in a plan. Absent for a terminating orphan, which is not deleted again. */
  writes: writes.exactOptional(),
  reason: z.string(),
  /** For a held or terminating orphan: `reason` as a code with arguments. */
  why: messageSchema.exactOptional(),
  /** Only in a plan: the objects of the stack whose rollout or deletion a held prune waits for. */
  after: z.array(z.string()).exactOptional(),
  /** It has a deletion timestamp. */
  terminating: z.literal(true).exactOptional(),
  /** Set for a hook that is still in Git, but is deleted because of its delete policy or TTL. Also set with `cleanup`. */
  hook: z.literal(true).exactOptional(),
  /** It is deleted although Git has not removed it: a Job for its TTL, or a pod for `onFailure.deletePods`. */
  cleanup: z.enum(["expired-job", "stuck-pod"]).exactOptional(),
  /** The data that a prune deletes. Absent if the orphan is kept, or no loss is known. */
  dataLoss: z.string().exactOptional(),
  /**
   * The revision to pass to `lockstep sync --confirm-prune`, if only the confirmation is missing.
   */
  confirm: z.string().exactOptional(),
  /** It may be a copy. Only its commit can tell, and that cannot be read at present. */
  unproven: z.literal(true).exactOptional(),
  /** It is kept only until its skip or hot-fix ends. */
  deferred: z.literal(true).exactOptional(),
  /** It is kept because this other stack has it in Git. */
  movingTo: z.string().exactOptional(),
  /** The pod that blocks the prune is about to end, so `sync` waits. */
  endsByItself: z.literal(true).exactOptional(),
  /** The orphan is kept, and is a hook Job or Pod that has not finished. */
  activeHook: z.literal(true).exactOptional(),
  /**
   * The protection (a label or annotation) that keeps the orphan, although it was never applied to
   * the live object.
   */
  unappliedMark: z.string().exactOptional(),
  /** The mode annotation in its last manifest; absent if it had none. */
  mode: mode.exactOptional(),
});
export type OrphanStatus = ReadonlyOutput<typeof orphanSchema>;

const validationError = z.object({
  where: z.string(),
  what: z.string(),
  expected: z.string(),
  /** `expected` is a complete question that suggests a spelling. */
  isSuggestion: z.literal(true).exactOptional(),
  /** `expected` names a change of the agent's configuration. */
  needsConfiguration: z.literal(true).exactOptional(),
});

const apiError = z.object({
  /** The object's id; empty for an error of the whole stack. */
  id: z.string(),
  code: z.string(),
  message: z.string(),
  /**
   * What failed, for an error of the whole stack. `reports` is the report branch, and `chart` the
   * repository that `helm.chart` names.
   */
  service: z.enum(["cluster", "repository", "reports", "forge", "chart"]).exactOptional(),
  /** Set if RBAC denied the stack's `serviceAccount`, to which `lockstep install` grants nothing. */
  tenant: z.literal(true).exactOptional(),
});
export type ErrorStatus = ReadonlyOutput<typeof apiError>;

/** Files that were skipped. */
const leftOut = z.object({
  count: z.int(),
  /**
   * The first few files. `fault` is the reason why a file was not read, or `null` if it holds no
   * objects.
   */
  files: z.array(z.object({ where: z.string(), fault: z.string().nullable() })),
});
export type LeftOutStatus = ReadonlyOutput<typeof leftOut>;

/** The chart that `helm.chart` fetches from a Helm or OCI repository. */
const chart = z.object({
  repository: z.string(),
  name: z.string(),
  /** The version that the active revision is rendered with; empty before the first one. */
  version: z.string(),
  /** The configured range. Absent for an exact version. */
  range: z.string().exactOptional(),
  /** A version that is chosen but not active, because it is being fetched or has errors. */
  pending: z.string().exactOptional(),
});
export type ChartStatus = ReadonlyOutput<typeof chart>;

const promotion = z.object({
  branch: z.string(),
  commit: z.string(),
  state: z.enum(["held", "waiting", "proposed", "promoted", "failed"]),
  /** With `held` and `failed`, and with `proposed` while the commit does not qualify. */
  reason: z.string().exactOptional(),
  /** With `waiting`: what last started the healthy time again. */
  interruption: z.string().exactOptional(),
  /** `reason` or `interruption` as a code with arguments. */
  why: messageSchema.exactOptional(),
  /** RFC 3339, with `waiting`. */
  dueAt: z.string().exactOptional(),
  /** The pull request, with `proposed`. */
  url: z.string().exactOptional(),
  /** The branches of `promote.clusters` that have had a report. One that vanishes holds the wave. */
  reportBranches: z.array(z.string()).exactOptional(),
  /** A failure was notified, and no commit has passed since. */
  failureNotified: z.literal(true).exactOptional(),
  /** The commit of the pull request that is not merged yet, and what it moves. */
  proposal: z
    .object({
      commit: z.string(),
      changes: z.array(z.string()),
      /** Why the pull request is about to be closed. */
      withdrawn: z.string().exactOptional(),
    })
    .exactOptional(),
});
export type PromotionStatus = ReadonlyOutput<typeof promotion>;

/** A pull request that Lockstep opened. */
const pullRequest = z.object({
  number: z.int(),
  /** The web page. */
  url: z.string(),
  /** The number of values that it proposes to adopt. */
  offered: z.int(),
  /** Set if it was retargeted away from the synced branch. Lockstep then stops updating it. */
  base: z.string().exactOptional(),
});
export type PullRequestStatus = ReadonlyOutput<typeof pullRequest>;

/** A drift whose pull request was closed without a merge, or merged into another branch. */
const declined = z.object({
  id: z.string(),
  path: z.string(),
  /** `null` if the field was removed. A different value is proposed again. */
  live: redactedValueSchema,
  manager: z.string(),
  /** The number of the pull request. Reopening it proposes the change again. */
  pullRequest: z.int(),
  /**
   * RFC 3339, for reverted drift: the same change is proposed again if it is made after this time.
   */
  until: z.string().exactOptional(),
});
export type DeclinedStatus = ReadonlyOutput<typeof declined>;

const suspension = z.object({
  reason: z.string(),
  /** RFC 3339; empty for a suspension that lasts until `lockstep resume`. */
  until: z.string(),
  since: z.string(),
  /** Set if the stack only waits for `lockstep sync`, because of `apply.manual`. */
  manual: z.literal(true).exactOptional(),
  /** For a child that follows the suspension of an ancestor, the ancestor's name. */
  inheritedFrom: z.string().exactOptional(),
});
export type SuspensionStatus = ReadonlyOutput<typeof suspension>;

const otherAgent = z.object({
  /** `unknown`: its controllers or objects cannot be read. */
  state: z.enum(["running", "unknown"]),
  message: z.string(),
  /** Set while `lockstep switch` leaves the stack to the tool: the mode that the agent has for it. */
  modeAfterSwitch: mode.exactOptional(),
});
export type OtherAgentStatus = ReadonlyOutput<typeof otherAgent>;

/** Whether an agent is running for the stack, and when one was last active. */
const watch = z.object({
  /**
   * `watched`: an agent holds the stack's Lease. `unwatched`: the Lease is not held. `unknown`: it
   * cannot be read.
   */
  state: z.enum(["watched", "unwatched", "unknown"]),
  /** RFC 3339: the last Lease renewal or status write. Empty if none is known. */
  asOf: z.string(),
  /** The holder of the Lease; empty if there is none or it is unknown. */
  holder: z.string(),
  /** With `unwatched`, for a child: the agent that holds the Lease of an ancestor. */
  ancestorHolder: z.string().exactOptional(),
});
export type WatchStatus = ReadonlyOutput<typeof watch>;

export const stackSchema = z.object({
  name: z.string(),
  /** The parent of a child stack. A child's `revision` is the last commit that touched it. */
  parent: z.string().exactOptional(),
  /** Those of the document that declares it, and its `commonMetadata.labels`. Bounded. */
  labels: z.record(z.string(), z.string()).exactOptional(),
  /** For a stack of an environment: its pull request, as `owner/name#number`. */
  environment: z.string().exactOptional(),
  /** Set for a child that its parent no longer declares, until its objects and its state are gone. */
  removed: z.literal(true).exactOptional(),
  /** For a child: the commit of its parent that last changed it, and a digest of the result. */
  lastChange: z
    .object({
      commit: z.string(),
      digest: z.string(),
      /** RFC 3339: when the agent first saw that change. */
      seenAt: z.string().exactOptional(),
    })
    .exactOptional(),
  /** For a parent: the same for its own objects. Absent while it is not allowed to apply a change of them. */
  lastOwnChange: z.object({ commit: z.string(), digest: z.string() }).exactOptional(),
  /**
   * For a Flux child with `dependsOn`: the newest commit at which none of its changes waited for a
   * dependency. The digests stand for its declaration then, and for those in other sources.
   */
  cleared: z
    .object({
      commit: z.string(),
      declaration: z.string().exactOptional(),
      origin: z.string().exactOptional(),
    })
    .exactOptional(),
  /** For a parent. Its `inSync` and `rollout` include the children. */
  children: childrenSchema.exactOptional(),
  /** The active commit; empty before the first one. */
  revision: z.string(),
  /**
   * The newest commit of the source. If it was rejected, it differs from `revision` and `problems`
   * lists its errors.
   */
  tip: z.string(),
  ...changeFields,
  inSync: z.boolean(),
  /**
   * The progress of `revision`. `pruning`: all objects are ready, but orphans remain. Absent while
   * unknown.
   */
  rollout: z.enum(["incomplete", "pruning", "complete"]).exactOptional(),
  /** A slow or incomplete pass has not assessed a known change yet, so `inSync: false` is provisional. */
  reconciling: z.literal(true).exactOptional(),
  /** The agent cannot compare the cluster with Git. Objects, drift and orphans are as of `lastSeenAt` (RFC 3339, or empty). */
  notEnforcing: z.object({ lastSeenAt: z.string() }).exactOptional(),
  /** Only in a status read from the cluster: no running agent has checked it, so it is not in sync. */
  unobserved: z.literal(true).exactOptional(),
  /** Only from `sync` and `wait`: the timeout passed while the stack was still making progress. */
  timedOut: z.literal(true).exactOptional(),
  promotion: promotion.exactOptional(),
  /** With `promote.to`. */
  versionPromotion: versionPromotionSchema.exactOptional(),
  /** With `promote` or `reports.status`: the recent commits, which a new leader goes on with. */
  promotionLog: promotionLogSchema.exactOptional(),
  /** With `promote` or `reports.status`: the last commits that were rolled back. None is promoted. */
  rolledBackCommits: z.array(z.string()).exactOptional(),
  chart: chart.exactOptional(),
  /**
   * What the inputs that need `source.allowUnpinned` resolved to. A remote base is named `base` and has a
   * commit as its version; a file is named `file` and has a digest.
   */
  unpinned: z.array(chart).exactOptional(),
  /** `.Release.Revision`, for a stack with charts. */
  helmRevision: z.int().exactOptional(),
  /** The pods of its workloads, without those of Jobs and hooks. Absent in a plan, and if there are none. */
  pods: z.object({ ready: z.int(), total: z.int() }).exactOptional(),
  /** The number of writes since the process started; zero in a plan. */
  writes: z.int(),
  objects: z.array(object),
  /** Present drift, then a bounded history of reverted drift, newest first. */
  drift: z.array(driftSchema),
  /** How many more reverted fields the log of edits has. `lockstep drift` lists them. */
  earlierDriftCount: z.int().exactOptional(),
  /** Contested fights first, then newest first, including ended ones. Bounded. */
  fights: z.array(fightSchema),
  orphans: z.array(orphanSchema),
  /** The dependency cycles, each as a list of object ids. */
  cycles: z.array(z.array(z.string())),
  /** Validation errors. */
  problems: z.array(validationError),
  /** Warnings, which block nothing. */
  lints: z.array(
    z.object({
      where: z.string(),
      what: z.string(),
      /** A commit or rollback downgrades an object with data (`Downgrade`), or a rollback spares it (`VersionKept`). */
      code: z.string().exactOptional(),
      /** For a downgrade, or a gate that cannot see a version: the objects whose changes it concerns. */
      objects: z.array(z.string()).exactOptional(),
    }),
  ),
  /** Files of the active revision that yield no Kubernetes objects. Absent if there are none. */
  leftOut: leftOut.exactOptional(),
  /** Errors from the API server, Git or the forge. */
  refusals: z.array(apiError),
  /**
   * Restarts for a changed Secret or ConfigMap, newest first. Bounded, and absent if there were
   * none.
   */
  restarts: z.array(restartSchema).exactOptional(),
  /** The open pull request that proposes to adopt drift, if there is one. */
  pullRequest: pullRequest.exactOptional(),
  /**
   * Changes that users declined, which are not proposed again. Bounded, and absent if there are
   * none.
   */
  declined: z.array(declined).exactOptional(),
  /** The entries of `gates.healthChecks` that keep the stack from counting as rolled out. */
  healthChecks: z.array(healthCheckSchema).exactOptional(),
  /** The entries of `gates.analysis` that judge the newest rollout. Absent once they have stopped. */
  checks: z.array(checkSchema).exactOptional(),
  /** Set while `lockstep suspend` stops all writes, or a manual stack has changes to apply. */
  suspended: suspension.exactOptional(),
  /** The Flux or Argo CD field in Git that suspends the stack, which is then only observed. */
  suspendedInGit: z.string().exactOptional(),
  ...incidentFields,
  /**
   * The objects that users edited or skipped during a rollout. The rollout does not count as succeeded
   * while they remain. The list is truncated.
   */
  manualRepairs: z.array(z.string()).exactOptional(),
  /** Set while Flux or Argo CD may still reconcile the stack. It is then only observed. */
  otherAgent: otherAgent.exactOptional(),
  /** Only from `lockstep status`: how stale the other fields may be. */
  watch: watch.exactOptional(),
});
export type StackStatus = ReadonlyOutput<typeof stackSchema>;

/**
 * The redacted document in `--output json`, `/status.json` and the state ConfigMap's `status.json`.
 */
// This schema generates `status-document.schema.json`. It accepts unknown fields, because later
// releases may add some.
export const statusDocumentSchema = z.object({
  stacks: z.array(stackSchema),
});
export type StatusDocument = ReadonlyOutput<typeof statusDocumentSchema>;
