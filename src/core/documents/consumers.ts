import { z } from "zod";
import type { Published } from "./published-schemas.ts";

const consumer = z.object({
  id: z.string(),
  /** Where its pod template names it, in words. */
  places: z.array(z.string()),
  /** What another content does: its pods restart, its next run reads it, or nothing. */
  effect: z.enum(["restart", "next-run", "none"]),
  /** By what, or why nothing. */
  why: z.string(),
});
export type Consumer = Published<typeof consumer>;

/** Who of one stack uses a Secret or ConfigMap. */
const stackConsumers = z.object({
  name: z.string(),
  /** Its id. */
  id: z.string(),
  /** As a read of this moment says. */
  source: z.enum(["present", "absent", "unreadable"]),
  /** By key order. */
  consumers: z.array(consumer),
});
export type StackConsumers = Published<typeof stackConsumers>;

/** What `lockstep consumers --output json` holds. */
export const consumersSchema = z.object({
  stacks: z.array(stackConsumers),
});
export type ConsumersDocument = Published<typeof consumersSchema>;
