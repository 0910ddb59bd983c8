import { SourceError } from "../../core/model/base/errors.ts";
import { shortCommit } from "../../core/model/base/text.ts";
import { parseRollouts } from "../../core/plan/inventory/rollout-history.ts";
import type { StoredRollback } from "../../core/plan/inventory/stored-rollback.ts";
import type { StackSetup } from "../runtime/setup.ts";
import type { StateStore } from "../state/store.ts";
import { type Comparer, isChange, isSame, type Point } from "./comparer.ts";

interface Parts {
  readonly setup: Pick<StackSetup, "config" | "ports">;
  readonly state: Pick<StateStore, "read">;
  readonly comparer: Comparer;
}

/**
 * Whether a valid tip ends a rollback: it changes the stack since the rollback was requested, or it
 * has the content that the stack has returned to. In doubt the rollback stays.
 *
 * @throws {ClusterError}
 */
export async function isRollbackOver(
  rollback: StoredRollback,
  tip: Point,
  { setup, state, comparer }: Parts,
): Promise<boolean> {
  const from = { commit: rollback.from, inputs: rollback.fromInputs };
  const sinceFrom = await comparer.compare(from, tip);
  if (isSame(sinceFrom) || sinceFrom === "pending") return false;
  if (await mayLag(setup, tip.commit, from.commit)) return false;
  const { seen = from } = rollback;
  if (isChange(sinceFrom)) {
    const sinceSeen = await comparer.compare(seen, tip);
    // Inputs that were never applied are not stored.
    if (isChange(sinceSeen) || (sinceSeen === "unknown" && seen.inputs !== tip.inputs)) return true;
  }
  // Until the rollback has begun, a window would keep the stack at the rollout that it is leaving.
  const [newest] = parseRollouts((await state.read()).content.rollouts);
  if (newest !== undefined && newest.trigger !== "rollback") return false;
  return isSame(await comparer.compare({ commit: rollback.to, inputs: rollback.toInputs }, tip));
}

export function explainUncompared({ from }: StoredRollback, stack: string): string {
  return `the newest commit cannot be compared with ${shortCommit(from)}, which was rolled back, so it does not end the rollback; to apply it, run: lockstep resume ${stack}`;
}

/** Whether a mirror may have yet to receive the commit that was rolled back. */
async function mayLag(
  { config, ports }: Parts["setup"],
  tip: string,
  from: string,
): Promise<boolean> {
  if (config.source.mirror !== true || tip === from) return false;
  try {
    return (await ports.source.relate(from, tip)) !== "ancestor";
  } catch (error) {
    if (!(error instanceof SourceError)) throw error;
    return true;
  }
}
