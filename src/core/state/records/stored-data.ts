import { z } from "zod";
import { parseJson } from "../../model/object/json.ts";

/** About 300 objects. Beyond it, those that have left Git are forgotten first, and then those without claims. */
const RECORD_BYTES_MAX = 50_000;

/** A confirmation stands at a stack and at each of its ancestors, as a command or as a trailer. */
const CONFIRMATIONS_MAX = 16;

const useSchema = z.object({
  /** `left`: Git has dropped the object. `given-up`: and someone has confirmed that. */
  state: z.enum(["used", "left", "given-up"]),
  /** The repositories of its images, which identify a workload after a rename. */
  images: z.array(z.string()).readonly(),
  /**
   * The names of its claims, each with its volume. That is empty unless the claim was seen bound. A custom
   * resource without any has its data elsewhere, as a cloud database does.
   */
  claims: z.array(z.tuple([z.string(), z.string()]).readonly()).readonly(),
  /** When the stack first saw that Git had dropped the object. */
  leftAtMs: z.number().optional(),
});

/** Where a workload, a claim or an operator's resource has its data. */
export type DataUse = Readonly<z.output<typeof useSchema>>;

/** What a stack remembers of its data, because a deleted object cannot show that it had any. */
export interface DataRecord {
  /** By object key. */
  readonly uses: ReadonlyMap<string, DataUse>;
  /** The confirmations that were given before, newest first. They do not cover a later loss. */
  readonly confirmations: readonly string[];
  /** Since when an object is held as a probable move. */
  readonly heldSinceMs?: number | undefined;
}

const recordSchema = z.object({
  uses: z.record(z.string(), useSchema),
  confirmations: z.array(z.string()),
  heldSinceMs: z.number().optional(),
});

/** Damaged text counts as an empty record. */
export function parseDataRecord(text = ""): DataRecord {
  const stored = text === "" ? undefined : recordSchema.safeParse(parseJson(text)).data;
  const { uses = {}, confirmations = [], heldSinceMs } = stored ?? {};
  return { uses: new Map(Object.entries(uses)), confirmations, heldSinceMs };
}

/** `undefined` for a stack without data. */
export function renderDataRecord({
  uses,
  confirmations,
  heldSinceMs,
}: DataRecord): string | undefined {
  if (uses.size === 0 && heldSinceMs === undefined) return undefined;
  let roomBytes = RECORD_BYTES_MAX;
  const fitting = [...uses]
    .toSorted(([, a], [, b]) => rankOf(a) - rankOf(b))
    .filter((entry) => (roomBytes -= JSON.stringify(entry).length) >= 0);
  return JSON.stringify({
    uses: Object.fromEntries(fitting),
    confirmations: confirmations.slice(0, CONFIRMATIONS_MAX),
    heldSinceMs,
  });
}

function rankOf({ claims, leftAtMs }: DataUse): number {
  if (leftAtMs !== undefined) return 2;
  return claims.length === 0 ? 1 : 0;
}
