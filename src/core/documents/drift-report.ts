import { z } from "zod";
import type { Published } from "./published-schemas.ts";
import {
  blockerSchema,
  driftSchema,
  fightSchema,
  orphanSchema,
  restartSchema,
  skipSchema,
} from "./status-document.ts";

const entry = driftSchema.extend({
  /** `open`: found by the last look and still there. `reverted`: by us. `gone`: ended without us. */
  state: z.enum(["open", "reverted", "gone"]),
});
export type ReportEntry = Published<typeof entry>;

const held = z.object({
  id: z.string(),
  tier: z.int(),
  blockers: z.array(blockerSchema),
  /** It waits for itself, and how a person ends that; left out where it does not. */
  deadlock: z.string().exactOptional(),
});
export type HeldObject = Published<typeof held>;

/**
 * What the ledger says of one stack. Redacted and bounded already. It holds no time of its making: equal
 * facts give equal files.
 */
// What `drift-report.schema.json` is made from; it also reads the ledger's own file.
export const driftReportSchema = z.object({
  /** Of the published schema; fields are added, never changed. */
  version: z.literal(1),
  cluster: z.string(),
  stack: z.string(),
  /** The commit against which was looked; empty before the first one. */
  revision: z.string(),
  /** `none`: the last look found no drift; `entries` then says what came and went since the report before. */
  drift: z.enum(["found", "none"]),
  /** Sorted by object, path, manager, live value; that is an entry's identity. */
  entries: z.array(entry),
  /** Entries left out because a report holds at most 1,000 and 2 MiB of them; the newest are kept. */
  dropped: z.int(),
  /** How much of the other lists was left out, by the list's name: each holds at most 1,000 items and 256 KiB. Left out when nothing was. */
  omitted: z.record(z.string(), z.int()).exactOptional(),
  /** Differences that a rule ignores. */
  ignored: z.array(driftSchema),
  held: z.array(held),
  /** Objects that nobody writes, because a person says so on them; left out when there is none. */
  skipped: z.array(skipSchema.extend({ id: z.string() })).exactOptional(),
  /** Gates that were let open although a version is unknown (`unknownVersion: allow`); left out when there is none. */
  overrides: z.array(z.object({ id: z.string(), message: z.string() })).exactOptional(),
  /** Those of the past as well. */
  fights: z.array(fightSchema),
  /** Objects of the stack that Git no longer has; they cause no commit, and are left out when there is none. */
  orphans: z.array(orphanSchema.pick({ id: true, action: true, reason: true })).exactOptional(),
  /** Restarts because a Secret or ConfigMap changed, the newest first; they cause no commit, and are left out when there is none. */
  restarts: z.array(restartSchema).exactOptional(),
  /** The objects of the graph, sorted by tier and id. */
  tiers: z.array(z.object({ id: z.string(), tier: z.int() })),
});
export type DriftReport = Published<typeof driftReportSchema>;
