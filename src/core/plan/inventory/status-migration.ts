import type {
  BlockerStatus,
  OrphanStatus,
  PromotionStatus,
  StackStatus,
} from "../../report/documents/status-document.ts";
import { SOME_ORDINARY_WAIT } from "../../rollout/messages/prune.ts";
import type { StallCause } from "../../rollout/verdict.ts";

/**
 * Adds the fields that earlier releases did not store, by recognizing the wording that those
 * releases used. The phrases below are historical: do not update them when a message changes.
 */
export function migrateStatus(status: StackStatus): StackStatus {
  return {
    ...status,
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
