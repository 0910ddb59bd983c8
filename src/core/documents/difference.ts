import { z } from "zod";
import type { Published } from "./published-schemas.ts";
import { driftSchema, stackSchema } from "./status-document.ts";

const words = z.object({
  /** Who did what where: `kubectl-edit changed spec.replicas from 3 to 5`. */
  what: z.string(),
  /** The place as people read it; empty for the whole object. */
  where: z.string(),
  /** How certain the name and the time are, and why. */
  certainty: z.string(),
  /** What is done about it, or was, or why nothing is. */
  outcome: z.string(),
});

/** One difference with what a person asks about it, each in a sentence. */
const difference = driftSchema.extend({
  /** `present`: the cluster has it now. `past`: it was taken back before. */
  state: z.enum(["present", "past"]),
  /** Whether it makes `lockstep drift` end with exit code 1. */
  open: z.boolean(),
  words,
});
export type Difference = Published<typeof difference>;

const stack = stackSchema.shape;

/** The differences of one stack. */
const differences = z.object({
  name: stack.name,
  revision: stack.revision,
  tip: stack.tip,
  /** How many of them are open. */
  open: z.int(),
  /** Objects whose change in Git is not applied yet. That is not drift. Left out if there are none. */
  unapplied: z.int().exactOptional(),
  /** What is there now by object and path, then what was reverted, the newest first. */
  differences: z.array(difference),
  problems: stack.problems,
  refusals: stack.refusals,
  suspended: stack.suspended,
});
export type StackDifferences = Published<typeof differences>;

/** What `lockstep drift --output json` prints. */
export const differencesSchema = z.object({
  stacks: z.array(differences),
});
export type DifferencesDocument = Published<typeof differencesSchema>;
