import { z } from "zod";
import { parseJson } from "../../model/object/json.ts";
import type { ReadonlyOutput } from "../../model/values/schema-types.ts";

const childrenAheadSchema = z.object({
  /** The children whose declaration is newer than the one in the parent's revision, which must not replace it. */
  newer: z.array(z.string()),
  /** How the parent's rollback divides its children. */
  rollback: z
    .object({
      /** See `rollbackKeyOf`. */
      key: z.string(),
      /** Those that it adds, removes or moves. They go back to the parent's commit and declaration. */
      pinned: z.array(z.string()),
      /** Those that were pinned until Git changed them. The rollback is over for them. */
      unpinned: z.array(z.string()).exactOptional(),
      /** The others whose declaration has changed since its target. */
      changed: z.array(z.string()),
    })
    .exactOptional(),
});

/**
 * A parent stores this while its children follow commits that it does not run, because they are invalid for
 * it or it is rolled back. Until it has caught up, its own revision would take them backwards.
 */
export type ChildrenAhead = ReadonlyOutput<typeof childrenAheadSchema>;

/** Damaged text still says that the children are ahead. */
export function parseChildrenAhead(text = ""): ChildrenAhead | undefined {
  if (text === "") return undefined;
  return childrenAheadSchema.safeParse(parseJson(text)).data ?? { newer: [] };
}
