import { type RolloutRecord, STACK_PREFIX } from "../state/status/rollout-record.ts";
import { type ChangeLog, listChangesUpTo, toDeclared } from "./log.ts";

interface RolloutObject {
  readonly id: string;
  readonly change: ReturnType<typeof toDeclared>;
}

/**
 * The stack's own objects that its newest rollout changed, as far as the log lists them.
 * @param records Newest first.
 */
export function listRolloutObjects(
  [newest, previous]: readonly RolloutRecord[],
  log: ChangeLog | undefined,
): readonly RolloutObject[] {
  if (newest === undefined || log === undefined) return [];
  const changes = listChangesUpTo(log, newest.commit);
  const earlierCount = previous ? listChangesUpTo(log, previous.commit).length : 0;
  // New inputs arrive without a commit, and the log may not go back to the previous rollout.
  const isOneChange = newest.trigger === "inputs" || earlierCount === 0;
  const objects = changes
    .slice(0, isOneChange ? 1 : Math.max(0, changes.length - earlierCount))
    .filter(({ only }) => only === undefined)
    .flatMap((each) => each.objects ?? [])
    .filter(({ id }) => !id.startsWith(STACK_PREFIX));
  return [...Map.groupBy(objects, ({ id }) => id)].flatMap(([id, steps]) => {
    const { before } = steps.at(-1) ?? {};
    const { after } = steps[0] ?? {};
    const net = { id, ...(before && { before }), ...(after && { after }) };
    return before === after ? [] : { id, change: toDeclared(net) };
  });
}
