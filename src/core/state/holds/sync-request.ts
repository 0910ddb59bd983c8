import { z } from "zod";
import { parseJson } from "../../model/object/json.ts";

/** The change of a stack's state that ends the request of `lockstep sync`. */
export const NO_SYNC_REQUEST = {
  requestedSync: undefined,
  requestedPrune: undefined,
  approvedContent: undefined,
};

/** A request that ended while prunes that it had approved waited for a confirmation. */
const pausedSchema = z.object({
  request: z.object({
    requestedSync: z.string(),
    requestedPrune: z.string().optional(),
    approvedContent: z.array(z.string()).optional(),
  }),
  /** The stacks that asked for the confirmation. */
  stacks: z.array(z.string()),
});

export type PausedSync = z.output<typeof pausedSchema>;

export function parsePausedSync(text: string): PausedSync | undefined {
  return pausedSchema.safeParse(parseJson(text)).data;
}
