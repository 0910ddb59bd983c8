import { z } from "zod";
import { type ReadonlyOutput, redactedValueSchema } from "../../model/values/schema-types.ts";
import { stackSchema, unadoptedReason } from "../../state/status/status-document.ts";

/** The commit that the edit undoes, if it only restores what the object was before it. */
const undoes = z.string().exactOptional();

const adopted = z.object({
  id: z.string(),
  path: z.string(),
  /** The value that the file now has; null if the field is removed. */
  live: redactedValueSchema,
  /** The location of the edit: `shop/web.yaml:12`. */
  where: z.string(),
  undoes,
});

const unadopted = z.object({
  id: z.string(),
  path: z.string(),
  reason: unadoptedReason,
  /** One sentence. */
  message: z.string(),
  /** The location in the file; empty if there is none. */
  where: z.string(),
  undoes,
  /** With `--edit`: the kept value as JSON, unmasked. A Secret's text is decoded. */
  value: z.string().exactOptional(),
});

/** The edits that `adopt` makes for one stack. */
const stackAdoption = z.object({
  name: z.string(),
  /** The commit that the cluster was compared with; empty if there is no active revision. */
  revision: z.string(),
  edited: z.array(adopted),
  /** The drift that could not be adopted. */
  refused: z.array(unadopted),
  files: z.array(z.object({ path: z.string(), diff: z.string() })),
  /** Validation errors. */
  problems: stackSchema.shape.problems,
  /** Errors from the API server, Git or the forge. */
  refusals: stackSchema.shape.refusals,
});
export type StackAdoption = ReadonlyOutput<typeof stackAdoption>;

/** What `lockstep adopt --output json` prints. */
export const adoptionDocumentSchema = z.object({
  /** True if the edits were only planned and no file was written. */
  dryRun: z.boolean(),
  /** The working tree that was given as an argument or detected. */
  folder: z.string(),
  stacks: z.array(stackAdoption),
});
export type AdoptionDocument = ReadonlyOutput<typeof adoptionDocumentSchema>;
