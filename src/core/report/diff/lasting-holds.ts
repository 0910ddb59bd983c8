import { reasonInfo } from "../../rollout/reasons.ts";
import type {
  BlockerStatus,
  ObjectStatus,
  StackStatus,
} from "../../state/status/status-document.ts";
import { isDeadlocked } from "../../state/status/status-predicates.ts";
import { explainHeld } from "../messages/blockers.ts";

/** Something in a plan that waiting cannot end. `id` is empty if it concerns the whole stack. */
export interface LastingHold {
  readonly stack: string;
  readonly id: string;
  readonly code: string;
  readonly message: string;
}

/**
 * Finds the errors and holds that would remain after these plans were carried out together. Of a chain of
 * held objects, only the first is listed.
 * @param mayChange Whether an object that is in none of the plans may still change.
 */
export function findLastingHolds(
  plans: readonly StackStatus[],
  mayChange: (id: string) => boolean,
): readonly LastingHold[] {
  const objects = new Map(
    plans.flatMap((plan) => plan.objects.map((each) => [each.id, each] as const)),
  );
  const orphans = new Map(
    plans.flatMap((plan) => plan.orphans.map((each) => [each.id, each] as const)),
  );
  function isLasting(id: string, { to, reason, denied }: BlockerStatus): boolean {
    const { endsBy, failsPreview } = reasonInfo(reason);
    if (denied === true || ["VersionUnsatisfiable", "ProbableMove"].includes(reason)) return true;
    if (endsBy === "progress") return false;
    if (to === id) return endsBy === "user" || failsPreview !== "never";
    const target = objects.get(to);
    if (target !== undefined) return staysAsItIs(target);
    if (orphans.has(to)) return orphans.get(to)?.action === "keep";
    return !mayChange(to) && (endsBy !== "unknown" || failsPreview === "always");
  }
  return plans.flatMap((plan) => {
    const held = plan.objects
      .filter(({ mode }) => mode !== "observe")
      .flatMap((object) => {
        const { id, blockers } = object;
        const blocker = blockers.find((each) => isDeadlocked(object) || isLasting(id, each));
        return blocker ? { id, code: blocker.reason, message: explainHeld(blocker, String) } : [];
      });
    return [...listErrors(plan), ...held].map((each) => ({ stack: plan.name, ...each }));
  });
}

function staysAsItIs({ action, mode, phase }: ObjectStatus): boolean {
  return (
    phase !== "ApplyingChanges" && (action === "keep" || action === "skip" || mode === "observe")
  );
}

function listErrors({
  orphans,
  refusals,
  suspended,
}: StackStatus): readonly Omit<LastingHold, "stack">[] {
  const unconfirmed = orphans.find(({ confirm }) => confirm !== undefined);
  const isSuspended = suspended !== undefined && suspended.manual !== true;
  return [
    // An error of the whole stack, such as an outage of Git, has not prevented the plan.
    ...refusals.flatMap(({ id, code, message }) => (id === "" ? [] : { id, code, message })),
    ...(unconfirmed ? [{ id: "", code: "prune-limit", message: unconfirmed.reason }] : []),
    ...(isSuspended ? [{ id: "", code: "suspended", message: "the stack is suspended" }] : []),
  ];
}
