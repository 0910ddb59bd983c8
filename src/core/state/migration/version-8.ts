import { z } from "zod";
import { numberAt } from "../../model/object/json.ts";
import { FULL_HOLD, type StoredUpgradeHold } from "../holds/upgrade-record.ts";
import { withEditLog } from "./edit-log.ts";
import { recordIn, type StateData } from "./state-data.ts";

const keys = z.array(z.string()).default([]);

/** What the key `upgrade` had up to version 7. */
const earlierSchema = z.object({
  mayMove: z.boolean().optional(),
  waiting: z.unknown().optional(),
  hold: z
    .object({
      commit: z.string(),
      /** Set if the ref resolved to another commit than the stack ran. */
      runs: z.string().optional(),
      rejection: z.string().optional(),
      isReleased: z.boolean().optional(),
      pending: keys,
      refused: keys,
      differing: keys,
      done: keys,
    })
    .optional(),
});

/** Lockstep 0.7.0 holds single objects after an upgrade, limits the credentials of tenants, and has one log of edits. */
export function toVersion8(earlier: StateData): StateData {
  const hold = convertHold(earlierSchema.safeParse(recordIn(earlier, "upgrade")).data);
  const renewsSinceMs = numberAt(recordIn(earlier, "digests"), "renewsSinceMs");
  const { digests: _, upgrade: __, ...data } = earlier;
  const { revision, "child.json": childSettings } = data;
  return {
    ...withEditLog(data),
    ...(hold && { upgrade: JSON.stringify({ hold }) }),
    ...(renewsSinceMs !== undefined && { renewsSinceMs: String(renewsSinceMs) }),
    // A child could read any repository with its parent's credentials.
    ...(childSettings && revision && { logins: JSON.stringify({ at: revision }) }),
  };
}

function convertHold({
  hold,
  mayMove,
  waiting,
}: z.output<typeof earlierSchema> = {}): StoredUpgradeHold | undefined {
  if (hold === undefined || hold.isReleased === true) {
    if (waiting !== undefined) return FULL_HOLD;
    return mayMove ? { ...FULL_HOLD, only: [] } : undefined;
  }
  const { commit, differing, done, pending, refused, rejection, runs } = hold;
  const isTipHeld = (runs ?? waiting) !== undefined;
  return {
    ...(!isTipHeld && { commit }),
    ...(rejection !== undefined && { isAhead: true }),
    released: waiting === undefined ? pending : [],
    refused,
    differing,
    done,
  };
}
