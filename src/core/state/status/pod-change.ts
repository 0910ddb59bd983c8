import { z } from "zod";
import type { ReadonlyOutput } from "../../model/values/schema-types.ts";

/** When a stack first saw a change. */
const sightingSchema = z.object({ commit: z.string(), atMs: z.number() });

export const podChangeSchema = z.object({
  /** The oldest change that this one includes and that is not applied. */
  first: sightingSchema,
  /** The newest. */
  last: sightingSchema,
  /** `same`: the images stay as they are, and the settings do not return to earlier ones. */
  direction: z.enum(["forward", "back", "same"]),
  /** A short digest of the images in Git. */
  images: z.string(),
  isApplied: z.boolean(),
  /** It has failed, or is held by something that may not end by itself. */
  isStuck: z.boolean(),
});

/** Git's change of a running workload's pods, from when it is first seen until it has rolled out. */
export type PodChange = ReadonlyOutput<typeof podChangeSchema> & {
  /** Tells a further change from the same one. It may cover secret values, so it is not stored. */
  readonly content?: string;
};
