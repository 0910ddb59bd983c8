import { z } from "zod";
import { rollbackSchema } from "../../report/documents/incident-status.ts";

const storedRollbackSchema = rollbackSchema.omit({ inheritedFrom: true }).extend({
  /** The `inputs` of the rollouts that `to` and `from` belong to. */
  toInputs: z.string().exactOptional(),
  fromInputs: z.string().exactOptional(),
  /** The tip and its inputs when the leader first saw the rollback. They may be ahead of `from`. */
  seen: z.object({ commit: z.string(), inputs: z.string().exactOptional() }).exactOptional(),
});

/** What `lockstep rollback` or `onFailure.rollback` stores for the leader. */
export type StoredRollback = Readonly<z.output<typeof storedRollbackSchema>>;

/** `undefined` if there is none, or if the text was edited and is invalid. */
export function parseRollback(text = ""): StoredRollback | undefined {
  if (text === "") return undefined;
  try {
    return storedRollbackSchema.safeParse(JSON.parse(text)).data;
  } catch {
    return undefined;
  }
}
