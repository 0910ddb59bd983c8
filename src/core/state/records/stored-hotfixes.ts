import { z } from "zod";
import { parseJson } from "../../model/object/json.ts";
import { endedHotfixSchema } from "../status/incident-status.ts";

export const hotfixRecordSchema = z.object({
  id: z.string(),
  reason: z.string(),
  sinceMs: z.number(),
  untilMs: z.number(),
  /** The number of live edits when the object was last checked. */
  edits: z.int().default(0),
  /** It has had edits, and Git has all that are left. */
  isInGit: z.literal(true).optional(),
  note: z.string().optional(),
  /** The number of earlier pull requests for this hot-fix. Each pull request needs its own branch. */
  round: z.int().default(0),
  /** A pull request may exist, and is not known to be merged or closed. */
  isProposed: z.boolean().optional(),
  pullRequest: z.object({ number: z.int(), url: z.string() }).optional(),
  /** The paths that the pull request changes. */
  paths: z.array(z.string()).optional(),
  /** Set before Lockstep closes the pull request, so that this is not mistaken for a user closing it. */
  isWithdrawn: z.boolean().optional(),
  mergedAtMs: z.number().optional(),
  /** The edits that a commit already has, which a window or rollback holds. They count as merged since `atMs`. */
  committed: z.object({ atMs: z.number(), paths: z.array(z.string()) }).optional(),
  end: z.object({ atMs: z.number(), why: endedHotfixSchema.shape.why }).optional(),
});

export const storedHotfixesSchema = z.object({
  records: z.array(z.unknown()),
  requests: z.array(z.tuple([z.string(), z.string()])),
});

const intactSchema = storedHotfixesSchema.extend({ records: z.array(hotfixRecordSchema) });

/** Whether every stored hot-fix can be read. */
export function areHotfixesIntact(text: string): boolean {
  return intactSchema.safeParse(parseJson(text)).success;
}
