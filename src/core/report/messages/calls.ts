import { CONTROL_KEYS } from "../../model/base/control-keys.ts";
import { parseObjectId } from "../../model/object/object-id.ts";
import { describeOrigin, isInferred } from "../../rollout/graph/model/origin.ts";
import type { BlockerStatus, ObjectStatus } from "../../state/status/status-document.ts";
import type { ObjectNamer } from "../../state/wording/objects.ts";

/** Where the order of a wait comes from, and how to drop it. `undefined` unless it is inferred. */
export function explainInferredWait(blocker: BlockerStatus): string | undefined {
  if (!isInferred(blocker)) return undefined;
  const { origin, reason, to } = blocker;
  // The annotation belongs on the caller, and a visitor may not learn the id of another team's callee.
  const annotation =
    reason === "DependentFirst" || parseObjectId(to) === undefined
      ? `${droppingAnnotation("<callee>")} on the caller`
      : droppingAnnotation(to);
  return `the order is ${describeOrigin(origin)}; ${annotation} drops it`;
}

export function droppingAnnotation(callee: string): string {
  return `${CONTROL_KEYS.after}: ${callee}@none`;
}

/** `Deployment/shop/cart (inferred from cart:7070 in CART_ADDR)`. */
export function nameCall(
  { origin, to }: Pick<BlockerStatus, "origin" | "to">,
  name: ObjectNamer,
): string {
  return `${name(to)} (${describeOrigin(origin)})`;
}

/** The calls of an object in a plan that go together with it, because the plan changes their target too. */
export function listCallsTogether(
  { calls = [] }: ObjectStatus,
  isChanged: (id: string) => boolean,
): NonNullable<ObjectStatus["calls"]> {
  return calls.filter(({ to, together }) => together === true && isChanged(to));
}
