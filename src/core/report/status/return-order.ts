import { objectKey } from "../../model/object/object-id.ts";
import type { OutgoingEdge } from "../../plan/stacks/graph/stack-order.ts";
import { isReversible } from "../../rollout/graph/model/edge.ts";
import { STACK_ORIGIN } from "../../rollout/verdict.ts";
import { STACK_PREFIX } from "../../state/status/rollout-record.ts";
import type {
  BlockerStatus,
  ObjectStatus,
  StackStatus,
} from "../../state/status/status-document.ts";

/**
 * Reverses the waits between stacks that go back together. In a sync they learn that from each other, but
 * each plan is made alone.
 */
export function withReturnOrder(
  plans: readonly StackStatus[],
  edges: readonly OutgoingEdge[],
): readonly StackStatus[] {
  const returning = plans.flatMap(({ name, objects }) =>
    objects.filter(({ goingBack }) => goingBack).map((object) => ({ stack: name, object })),
  );
  if (returning.length < 2) return plans;
  const gated = new Set(
    edges
      .filter(({ edge }) => isReversible(edge))
      .map(({ edge }) => `${objectKey(edge.dependent)} ${objectKey(edge.target)}`),
  );
  const pairs = returning.flatMap((target) =>
    returning
      .filter(
        ({ object: { blockers, id } }) =>
          gated.has(`${id} ${target.object.id}`) ||
          blockers.some(({ to }) => to === STACK_PREFIX + target.stack),
      )
      .map((dependent) => ({ dependent, target })),
  );
  function reorder(object: ObjectStatus, stack: string): ObjectStatus {
    const followers = pairs.flatMap(({ dependent, target }) =>
      dependent.stack === stack ? STACK_PREFIX + target.stack : [],
    );
    const blockers = [
      ...object.blockers.filter(({ to }) => !followers.includes(to)),
      ...pairs.flatMap(({ dependent, target }) =>
        target.object === object ? waitFor(dependent.object) : [],
      ),
    ];
    const isFreed = object.blockers.length > 0 && blockers.length === 0 && object.action === "hold";
    return { ...object, blockers, action: isFreed ? "apply" : object.action };
  }
  return plans.map((plan) => ({
    ...plan,
    objects: plan.objects.map((each) => reorder(each, plan.name)),
  }));
}

function waitFor({ id, blockers }: ObjectStatus): BlockerStatus {
  const wait = { gate: "rolled-out", origin: STACK_ORIGIN, reason: "DependentFirst" } as const;
  return { ...wait, to: id, want: "rolled back", have: "", since: blockers[0]?.since ?? "" };
}
