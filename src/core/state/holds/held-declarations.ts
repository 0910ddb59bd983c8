import { z } from "zod";
import { parseJson } from "../../model/object/json.ts";
import type { ReadonlyOutput } from "../../model/values/schema-types.ts";

const heldSchema = z.object({
  commit: z.string(),
  inputs: z.string().optional(),
  /** The children that the tool's live objects do not declare as `commit` does. They wait for an approval. */
  unapproved: z.array(z.string()).optional(),
  /** Set until the take-over, because the tool may still apply a newer commit. */
  followsTool: z.literal(true).optional(),
});

/** The revision whose declarations a manual Application or a suspended object of Flux or Argo CD last applied. */
export type StoredDeclarations = ReadonlyOutput<typeof heldSchema>;

/** Damaged text names no revision, so the children stay as they are. */
export function parseHeldDeclarations(text = ""): StoredDeclarations | undefined {
  return text === "" ? undefined : (heldSchema.safeParse(parseJson(text)).data ?? { commit: "" });
}
