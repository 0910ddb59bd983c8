import { type JsonObject, valueAt } from "../../model/object/json.ts";
import { SOME_ORDINARY_WAIT } from "../../rollout/messages/prune.ts";
import type { StallCause } from "../../rollout/verdict.ts";
import type { RolloutRecord } from "../status/rollout-record.ts";
import type {
  BlockerStatus,
  OrphanStatus,
  PromotionStatus,
  StackStatus,
} from "../status/status-document.ts";
import {
  mapOffers,
  mapRollouts,
  mapStatus,
  recordIn,
  rolloutsIn,
  type StateData,
  statusIn,
} from "./state-data.ts";

/** Lockstep 0.6.0 decides on codes, gives each doubt a deadline, and lets each child choose what it runs. */
export function toVersion7(earlier: StateData): StateData {
  const data = mapRollouts(
    mapOffers(mapStatus(earlier, withCodes), withEditNumbers),
    (record, index) =>
      withMigrations(withoutDoubts(index === 0 ? record : withoutOpenPeriod(record))),
  );
  const status = statusIn(data);
  const waits = status !== undefined && waitedForAncestor(status, recordIn(data, "child.json"));
  return {
    ...data,
    ...toOwnRollback(data, status?.rollback),
    ...(waits && { upgrade: JSON.stringify({ ...recordIn(data, "upgrade"), waiting: {} }) }),
  };
}

/** A parent's rollback took its child back to the parent's commit, and the child stored nothing. */
function toOwnRollback(data: StateData, inherited: StackStatus["rollback"]): StateData {
  const rollouts = rolloutsIn(data);
  const [to, from] = [rollouts[0], rollouts.find((each) => each.inheritedFrom === undefined)];
  const hasFollowed = inherited?.inheritedFrom !== undefined && to?.commit === inherited.to;
  if (data["rollback"] || !hasFollowed || from === undefined || from === to) return {};
  const { automatic, inheritedFrom, oneStep, reason, requestedBy, since } = inherited;
  const request = { automatic, inheritedFrom, oneStep, reason, requestedBy, since };
  const ends = { to: to.commit, toInputs: to.inputs, from: from.commit, fromInputs: from.inputs };
  return {
    rollback: JSON.stringify({ ...request, ...ends }),
    answeredRollback: `${since} ${to.commit}`,
  };
}

/** Single fields were tracked. Those that one pass reverted share its time, and a removal has no manager. */
function withEditNumbers(drifts: readonly JsonObject[]): readonly JsonObject[] {
  const byPass = Map.groupBy(drifts, ({ edit, foundAtMs, id, isDeclined, stack, state }) =>
    JSON.stringify([id, stack, edit ?? [state === "reverted" ? foundAtMs : isDeclined]]),
  );
  const edits = [...byPass.values()].flatMap((group) =>
    group.some(({ edit, manager }) => edit !== undefined || manager === "")
      ? [group]
      : [...Map.groupBy(group, ({ manager }) => manager).values()],
  );
  return edits.flatMap((group, edit) => group.map((each) => ({ ...each, edit })));
}

/** The next rollout did not always end the healthy period of the one before it. */
function withoutOpenPeriod({ healthy, ...record }: RolloutRecord): RolloutRecord {
  return healthy?.to === undefined ? record : { ...record, healthy };
}

/** An ancestor's invalid commit, manual sync, suspension or sync window used to hold all its descendants. */
function waitedForAncestor(status: StackStatus, settings: JsonObject): boolean {
  const { inSync, refusals, suspended, suspendedInGit, window } = status;
  if (refusals.some(({ code }) => code === "held-by-parent")) return true;
  if (valueAt(settings, "tool") === undefined || inSync) return false;
  // `lockstep suspend` hides that a stack is manual.
  const isManual = suspended?.manual ?? valueAt(settings, "declared", "apply", "manual") === true;
  return (
    (suspended !== undefined && isManual) || (suspendedInGit ?? window?.inheritedFrom) !== undefined
  );
}

/** An upgrade must not end a doubt with a rollback, so the workload is no longer watched. */
function withoutDoubts({ watch, ...record }: RolloutRecord): RolloutRecord {
  if (watch === undefined) return record;
  const { faults = [], ...others } = watch;
  const doubts = faults.filter(({ blame, rollout }) => blame !== "commit" && rollout !== undefined);
  const workloads = watch.workloads.filter(({ id }) => !doubts.some((each) => each.id === id));
  const kept = faults.filter((each) => !doubts.includes(each));
  return { ...record, watch: { ...others, workloads, ...(kept.length > 0 && { faults: kept }) } };
}

/** Any hook or Job may have changed data, and stopped a remediation too. */
function withMigrations(record: RolloutRecord): RolloutRecord {
  const migration = record.startedJob ?? (record.startedHooks && "a hook");
  return migration ? { ...record, migrations: [migration], stopsRemediation: true } : record;
}

/** Recognizes the wording of the earlier releases. Do not update the phrases below when a message changes. */
function withCodes(status: StackStatus): StackStatus {
  return {
    ...status,
    ...(status.inSync && { rollout: status.rollout ?? "complete" }),
    objects: status.objects.map((object) => ({
      ...object,
      blockers: object.blockers.map(migrateBlocker),
      ...(object.cause && { cause: migrateCause(object.cause) }),
    })),
    orphans: status.orphans.map(migrateOrphan),
    ...(status.promotion && { promotion: migratePromotion(status.promotion) }),
    problems: status.problems.map((problem) =>
      problem.expected.startsWith("did you mean") ? { ...problem, isSuggestion: true } : problem,
    ),
  };
}

const CAUSE_TEXTS = [
  ["MissingStorageClass", /StorageClass \S+ does not exist/],
  ["Paused", /it is paused \(spec\.paused\)/],
  ["UnreplacedPod", /kubectl delete pod /],
  ["RunsUnready", /runs, but is not ready/],
  ["NotStarted", /waits \((?:ContainerCreating|PodInitializing)\)/],
] as const;

export function migrateCause(cause: StallCause): StallCause {
  const [finding, advice] = cause.message.split(". To retry, ");
  const codes = CAUSE_TEXTS.flatMap(([code, text]) => (text.test(cause.message) ? code : []));
  return { ...(finding && advice && { finding }), ...(codes.length > 0 && { codes }), ...cause };
}

/** A wait for a pod, a rollout, a hook, another prune or `resume`. A text that is not recognized keeps the object. */
const ORDINARY_WAIT =
  /^(?!.*which is kept)(?:waits for (?!stack )|.*seems to replace it|.*is suspended$)/;

function migrateOrphan(orphan: OrphanStatus): OrphanStatus {
  const { action, reason, why } = orphan;
  if (why !== undefined) return orphan;
  if (action === "hold" && ORDINARY_WAIT.test(reason)) {
    return { ...orphan, why: { code: SOME_ORDINARY_WAIT } };
  }
  if (action !== "prune" || !reason.startsWith("it is being deleted")) return orphan;
  const [, name] = reason.split("waits for finalizers: ");
  return { ...orphan, terminating: true, ...(name && { why: { code: "Finalizers", name } }) };
}

function migratePromotion(promotion: PromotionStatus): PromotionStatus {
  const [, stack, pruning] =
    /^stack (\S+) (?:is not rolled out and healthy|(has not finished pruning))$/.exec(
      promotion.reason ?? "",
    ) ?? [];
  const code = pruning ? "StackPruning" : "StackIncomplete";
  return stack === undefined ? promotion : { why: { code, stack }, ...promotion };
}

function migrateBlocker(blocker: BlockerStatus): BlockerStatus {
  // `want` describes what the gate requires, and `have` what was found.
  const { reason, want, have } = blocker;
  const isDenied = /denied by the configuration|cannot \w+ resource "[^"]+" in API group/.test(
    have,
  );
  const isUnreported = reason === "VersionUnknown" && have.startsWith("status reports no version");
  const isRecreated = have.endsWith("(recreated since it was applied)");
  return {
    ...blocker,
    ...(reason === "Unreadable" && isDenied && { denied: true }),
    ...(want === "a version" && { anyVersion: true }),
    ...(isUnreported && { unreportedVersion: isRecreated ? "recreated" : "pending" }),
  };
}
