import { z } from "zod";
import type { ReadonlyOutput } from "../../model/values/schema-types.ts";
import { driftSchema, stackSchema } from "../../state/status/status-document.ts";

const explanation = z.object({
  /** Who did what where: `kubectl-edit changed spec.replicas from 3 to 5`. */
  what: z.string(),
  /** The path in readable form; empty for the whole object. */
  where: z.string(),
  /** How reliable the manager name and the time are, and why. */
  certainty: z.string(),
  /** What Lockstep does or did about it, or why it does nothing. */
  outcome: z.string(),
});

/** A drift entry with sentences that explain it. */
const difference = driftSchema.extend({
  /** `present`: still in the cluster. `past`: reverted earlier. */
  state: z.enum(["present", "past"]),
  /** Whether it causes `lockstep drift` to exit with code 1. */
  open: z.boolean(),
  /** The sentences that explain it. */
  words: explanation,
});
export type Difference = ReadonlyOutput<typeof difference>;

const stack = stackSchema.shape;

/** The differences of one stack. */
const differences = z.object({
  name: stack.name,
  revision: stack.revision,
  /** The newest commit of the source, even if it was rejected. */
  tip: stack.tip,
  /** The number of open differences. */
  open: z.int(),
  /** Objects whose change in Git is not applied yet. That is not drift. Left out if there are none. */
  unapplied: z.int().exactOptional(),
  /** Present differences by object and path, then reverted ones, newest first. */
  differences: z.array(difference),
  /** Validation errors. */
  problems: stack.problems,
  /** Errors from the API server, Git or the forge. */
  refusals: stack.refusals,
  suspended: stack.suspended,
  /** Set if this is what the agent stored, not a new comparison with Git. */
  stored: z.object({ watch: stack.watch, notEnforcing: stack.notEnforcing }).exactOptional(),
});
export type StackDifferences = ReadonlyOutput<typeof differences>;

/** What `lockstep drift --output json` prints. */
export const differencesSchema = z.object({
  stacks: z.array(differences),
});
export type DifferencesDocument = ReadonlyOutput<typeof differencesSchema>;
