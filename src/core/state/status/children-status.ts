import { z } from "zod";

/** The maximum number of children that a parent's status names. */
export const LISTED_CHILDREN_MAX = 50;

/** The deliberate reasons for a stack to differ from Git, the most notable first. */
export const HOLDS = ["rollback", "window", "skip", "upgrade", "hotfix", "unenforced"] as const;
export type Hold = (typeof HOLDS)[number];

/** A parent's summary of its direct children. A child's state includes that of its own children. */
export const childrenSchema = z.object({
  total: z.int(),
  inSync: z.int(),
  /** How many children have rolled out their commit, even if they have drift or pending prunes. */
  rolledOut: z.int(),
  /** How many still have objects to prune, or are being removed. Absent if none has. */
  pruning: z.int().optional(),
  /** How many follow an ancestor's rollback, and are not back yet. Absent if none does. */
  rollingBack: z.int().optional(),
  /** How many are not in sync, but still make progress by themselves. */
  progressing: z.int(),
  /**
   * How many are out of sync only on purpose. `skip`: a change waits for a skip to end. `unenforced`: a skip keeps
   * an edit or an orphan, or the child is off.
   */
  onHold: z
    .object({
      rollback: z.int(),
      window: z.int(),
      skip: z.int(),
      upgrade: z.int(),
      hotfix: z.int(),
      unenforced: z.int(),
    })
    .partial()
    .optional(),
  /** A set's children for pull requests. No other field counts them. */
  environments: z.object({ total: z.int(), inSync: z.int(), progressing: z.int() }).optional(),
  /** The children that are not in sync, starting with those that make no progress. The list is truncated. */
  notInSync: z.array(
    z.object({
      name: z.string(),
      isProgressing: z.boolean(),
      /** The names of the child's descendants that are not in sync either. The list is truncated. */
      below: z.array(z.string()).optional(),
    }),
  ),
  /**
   * Declarations whose name is invalid or in use, or that exceed a limit. The list is truncated.
   */
  rejected: z.array(
    z.object({
      where: z.string(),
      what: z.string(),
      expected: z.string(),
      needsConfiguration: z.literal(true).exactOptional(),
    }),
  ),
  /**
   * The objects of Flux or Argo CD that are left out, and their fields that are ignored. The list
   * is truncated.
   */
  warnings: z.array(z.object({ where: z.string(), what: z.string() })).optional(),
});

export type ChildrenStatus = Readonly<z.output<typeof childrenSchema>>;

export function countOnHold({ onHold }: Pick<ChildrenStatus, "onHold">): number {
  return HOLDS.reduce((sum, hold) => sum + (onHold?.[hold] ?? 0), 0);
}
