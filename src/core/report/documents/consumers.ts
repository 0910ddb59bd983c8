import { z } from "zod";
import type { ReadonlyOutput } from "../../model/values/schema-types.ts";

const consumer = z.object({
  id: z.string(),
  /** Where the pod template refers to the Secret or ConfigMap. */
  places: z.array(z.string()),
  /** What happens when the content changes: the pods restart, the next run reads it, or nothing. */
  effect: z.enum(["restart", "next-run", "none"]),
  /** What causes the effect, or why there is none. */
  why: z.string(),
});
export type Consumer = ReadonlyOutput<typeof consumer>;

/** The workloads of one stack that use a Secret or ConfigMap. */
const stackConsumers = z.object({
  name: z.string(),
  /** The id of the Secret or ConfigMap. */
  id: z.string(),
  /** Whether the Secret or ConfigMap exists, according to a fresh read. */
  source: z.enum(["present", "absent", "unreadable"]),
  /** Sorted by object key. */
  consumers: z.array(consumer),
});
export type StackConsumers = ReadonlyOutput<typeof stackConsumers>;

/** What `lockstep consumers --output json` prints. */
export const consumersSchema = z.object({
  stacks: z.array(stackConsumers),
});
export type ConsumersDocument = ReadonlyOutput<typeof consumersSchema>;
