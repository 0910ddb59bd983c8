import { type ObjectRef, objectKey } from "../../object/object-id.ts";
import type { Blocker } from "../../rollout/verdict.ts";
import { ask, type World } from "../context/world.ts";
import type { ObjectCase } from "../desired/object-case.ts";

/**
 * The stacks of `dependsOn` that hold an object's change or prune. They are read only once something is to be written.
 *
 * @returns `undefined` until the query is answered.
 */
export function findStackBlockers(ref: ObjectRef, world: World): readonly Blocker[] | undefined {
  const { stackWaits = [] } = world.look;
  if (stackWaits !== "unread") {
    return stackWaits
      .filter(({ exempt }) => exempt?.has(objectKey(ref.id)) !== true)
      .map(({ blocker }) => blocker);
  }
  ask(world, { ask: "stacks", ref });
  return undefined;
}

/** A restart is no change from Git, and does not wait for other stacks. */
export function findChangeBlockers(
  { ref, restart }: ObjectCase,
  world: World,
): readonly Blocker[] | undefined {
  return restart.isDue && restart.isAlone ? [] : findStackBlockers(ref, world);
}
