import { ClusterError, tolerate } from "../../core/model/base/errors.ts";
import type { Slots } from "../../core/model/base/slots.ts";
import { parseTime } from "../../core/model/base/time.ts";
import { type JsonObject, listAt, textAt } from "../../core/model/object/json.ts";
import { findWriteTime } from "../../core/rollout/write-times.ts";
import { countReceipts } from "../../core/state/records/receipts.ts";
import type { Reconciler } from "../reconcile/reconciler.ts";

/** How long a stack waits for the lists of its objects before it queues up like any other. */
const LIST_WAIT_MS = 3_000;

/**
 * Takes a slot ahead of the other stacks if objects seem to have been edited or deleted since the
 * stack last stored its state. Otherwise it waits for the stacks that did so. This only orders the
 * first passes after a restart, each of which compares every object anyway.
 * @returns the function that releases the slot, if it took one.
 */
export async function acquireSlotIfEdited(
  stack: Reconciler,
  slots: Slots | undefined,
): Promise<(() => void) | undefined> {
  if (slots === undefined) return undefined;
  // The first pass reports API errors.
  const isEdited = await findMissedEdits(stack).catch(tolerate(ClusterError));
  if (isEdited === undefined) return undefined;
  if (isEdited) return slots.acquire("urgent");
  // Stacks that share their lists get here together, and an edited one may be the last. Let it ask
  // for its slot, and wait for it: it has priority only briefly, and parsing a stored status is slow.
  await stack.setup.ports.clock.takeTurn?.();
  await slots.yieldToUrgent();
  return undefined;
}

/**
 * Starts the watches of the recorded kinds, which the first pass takes over.
 * @returns `undefined` for a new stack. @throws {ClusterError}
 */
async function findMissedEdits({ cache, setup, state }: Reconciler): Promise<boolean | undefined> {
  const { content, live } = await state.read();
  const storedAtMs = live && findWriteTime(live);
  if (storedAtMs === undefined) return undefined;
  await setup.ports.clock.takeTurn?.();
  setup.ports.cluster.setRecordedNamespaces(content.scope.namespaces);
  cache.watches.set(await cache.kinds.select({ kinds: [], testKinds: new Set() }, []));
  await cache.watches.waitForInitialLists(LIST_WAIT_MS);
  const lists = cache.watches.all.map((each) => each.state());
  const members = lists.flatMap(({ objects }) => [...objects.values()]);
  const isComplete = lists.every(({ kind }) => kind === "synced");
  return (
    (isComplete && members.length < countReceipts(content.receipts)) ||
    members.some((each) => wasEditedSince(each, storedAtMs, setup.rules.manager))
  );
}

function wasEditedSince(object: JsonObject, sinceMs: number, ownManager: string): boolean {
  return listAt(object, "metadata", "managedFields").some(
    (entry) =>
      textAt(entry, "manager") !== ownManager &&
      textAt(entry, "subresource") !== "status" &&
      (parseTime(textAt(entry, "time") ?? "") ?? 0) >= sinceMs,
  );
}
