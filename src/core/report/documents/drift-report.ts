import { z } from "zod";
import type { ReadonlyOutput } from "../../model/values/schema-types.ts";
import { compareNewest } from "../../state/status/drift-entries.ts";
import {
  blockerSchema,
  driftSchema,
  fightSchema,
  orphanSchema,
  restartSchema,
  skipSchema,
} from "../../state/status/status-document.ts";

const entry = driftSchema.extend({
  /** `open`: still present. `reverted`: reverted by Lockstep. `gone`: ended without a revert. */
  state: z.enum(["open", "reverted", "gone"]),
});
export type ReportEntry = ReadonlyOutput<typeof entry>;

const held = z.object({
  id: z.string(),
  tier: z.int(),
  blockers: z.array(
    blockerSchema.omit({ denied: true, anyVersion: true, unreportedVersion: true }),
  ),
  /** The deadlock that the object is in, and how to resolve it. Absent if there is none. */
  deadlock: z.string().exactOptional(),
});
export type HeldObject = ReadonlyOutput<typeof held>;

/**
 * The drift report of one stack, redacted and bounded. It has no timestamp, so equal facts give
 * equal files.
 */
// This schema generates `drift-report.schema.json`, and parses the report on the report branch.
export const driftReportSchema = z.object({
  /** The version of the published schema. Fields are added, never changed. */
  version: z.literal(1),
  cluster: z.string(),
  stack: z.string(),
  /** The commit that the cluster was compared with; empty before the first one. */
  revision: z.string(),
  /**
   * `none`: the last pass found no drift, and `entries` lists what appeared and ended since the
   * previous report. No report follows only to say `none`: an entry's `state` says if it has ended.
   */
  drift: z.enum(["found", "none"]),
  /** Sorted by identity: object, path, manager and live value. */
  entries: z.array(entry),
  /**
   * The entries of the last 100 edits that earlier reports listed and that have ended, newest first.
   * Absent if there are none.
   */
  earlier: z.array(entry).exactOptional(),
  /**
   * The number of entries left out. A report holds at most 1,000 entries and 2 MiB of them, and
   * keeps the newest.
   */
  dropped: z.int(),
  /**
   * The number of items omitted from each other list, by name. Each holds at most 1,000 items and
   * 256 KiB. Absent if all fit.
   */
  omitted: z.record(z.string(), z.int()).exactOptional(),
  /** Differences that a rule ignores. */
  ignored: z.array(driftSchema),
  held: z.array(held),
  /** Objects that a skip label excludes from writes. Absent if there are none. */
  skipped: z.array(skipSchema.extend({ id: z.string() })).exactOptional(),
  /** Gates that `unknownVersion: allow` opened. Absent if there are none. */
  overrides: z.array(z.object({ id: z.string(), message: z.string() })).exactOptional(),
  /** Includes fights that have ended. */
  fights: z.array(fightSchema),
  /**
   * Objects that were removed from Git. They trigger no report commit. Absent if there are none.
   */
  orphans: z.array(orphanSchema.pick({ id: true, action: true, reason: true })).exactOptional(),
  /**
   * Restarts for a changed Secret or ConfigMap, newest first. They trigger no report commit. Absent
   * if there are none.
   */
  restarts: z.array(restartSchema).exactOptional(),
  /** The objects of the graph, sorted by tier and id. */
  tiers: z.array(z.object({ id: z.string(), tier: z.int() })),
});
export type DriftReport = ReadonlyOutput<typeof driftReportSchema>;

/** The fields that one write changed in one object, and that had the same outcome. */
export type ReportEdit = readonly [ReportEntry, ...ReportEntry[]];

/** Groups entries into edits, newest first. */
export function groupEdits(entries: readonly ReportEntry[]): readonly ReportEdit[] {
  const groups = Map.groupBy(entries.toSorted(compareNewest), (each) => {
    const { id, manager, user, at, seenAt, state, action } = each;
    return JSON.stringify([id, manager, user, at, seenAt, state, action]);
  });
  return [...groups.values()].flatMap(([first, ...others]): ReportEdit[] =>
    first === undefined ? [] : [[first, ...others]],
  );
}
