import { z } from "zod";
import { rollbackSchema } from "../../report/documents/incident-status.ts";

/** The tip's inputs when the leader last found that they do not end the rollback. No field reveals a secret. */
const baselineSchema = z.object({
  inputs: z.string(),
  /** The id of those that Git and the configuration declare. */
  declared: z.string(),
  /** The highest version of the published chart. */
  chart: z.string().exactOptional(),
  /** Digests of the ancestors' commits and configuration, and of their inputs. */
  above: z.object({ declared: z.string(), inputs: z.string() }).exactOptional(),
});
export type InputsBaseline = Readonly<z.output<typeof baselineSchema>>;

const storedRollbackSchema = rollbackSchema.omit({ inheritedFrom: true }).extend({
  /** The `inputs` of the rollouts that `to` and `from` belong to. */
  toInputs: z.string().exactOptional(),
  fromInputs: z.string().exactOptional(),
  /** The tip and its inputs when the leader first saw the rollback. They may be ahead of `from`. */
  seen: z
    .object({
      commit: z.string(),
      inputs: z.string().exactOptional(),
      baseline: baselineSchema.exactOptional(),
    })
    .exactOptional(),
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
