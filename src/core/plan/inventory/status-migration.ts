import type { BlockerStatus, StackStatus } from "../../report/documents/status-document.ts";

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
    })),
    orphans: status.orphans.map((orphan) =>
      orphan.action === "prune" && orphan.reason.startsWith("it is being deleted")
        ? { ...orphan, terminating: true }
        : orphan,
    ),
    problems: status.problems.map((problem) =>
      problem.expected.startsWith("did you mean") ? { ...problem, isSuggestion: true } : problem,
    ),
  };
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
