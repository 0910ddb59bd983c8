import { z } from "zod";
import { parseHookState } from "../../manifests/hooks/state.ts";
import { parseJson } from "../../model/object/json.ts";
import type { ReadonlyOutput } from "../../report/documents/schema-types.ts";
import type { StackStatus } from "../../report/documents/status-document.ts";

/**
 * The edition of the rules that turn Git into objects, hooks and refs. Raise it when a change of
 * those rules may alter a running stack, and add its row to `EDITIONS`. A state without an edition has the
 * first.
 */
export const EDITION = 6;

const holdSchema = z.object({
  /** The edition of the previous agent. The default is the first. */
  since: z.int().exactOptional(),
  /** Set if the previous agent was itself holding the stack after an upgrade. */
  isCarried: z.literal(true).exactOptional(),
  /** The commit up to which Git is known not to have changed the stack. */
  commit: z.string(),
  /** Identifies the settings and inputs at the first complete render. Absent until then. */
  settings: z.string().exactOptional(),
  /** The commit at which the stack stays, if its ref may resolve to another under the new rules. */
  runs: z.string().exactOptional(),
  /** The commit to which the earlier rules had resolved the ref. */
  tip: z.string().exactOptional(),
  /** What kept a change in Git from being applied. `resume` includes a manual sync. */
  waitedFor: z.enum(["rollback", "window", "resume"]).exactOptional(),
  /** When the stack was last installed again from scratch. */
  reinstalledAtMs: z.number().exactOptional(),
  /** Whether the stack got its commits from its parent. */
  sharedCommit: z.boolean(),
  /** The objects that were still to be applied or pruned. They are not held. */
  pending: z.array(z.string()),
  /** See `findRefused`. Those that the new rules refuse too become `pending`. */
  refused: z.array(z.string()).exactOptional(),
  /** The objects without a digest whose stored manifest differs from the new render of the same commit. */
  differing: z.array(z.string()).exactOptional(),
  /** Set if the earlier rules did not run `commit`: their error, or empty if they knew no such stack. */
  rejection: z.string().exactOptional(),
  /** Set if the stack had children: those that were starting, rolling out or being removed. */
  busyChildren: z.union([z.array(z.string()), z.literal("all")]).exactOptional(),
  /** The finished Jobs and idle hooks. If one of them is missing, that is not drift. */
  done: z.array(z.string()),
  /** Set once the stack has changed, until it is in sync. */
  isReleased: z.literal(true).exactOptional(),
});

/** What keeps a stack as the previous version of the agent left it. */
export type StoredHold = ReadonlyOutput<typeof holdSchema>;

const loginsSchema = z.object({
  /** The revision that was examined. At first, it is only the commit at the upgrade. */
  at: z.string(),
  /** Absent until that revision has been rendered. */
  repositories: z.array(z.string()).exactOptional(),
});

/** The unlisted repositories for which a tenant keeps the credentials that it had before edition 6. */
export type StoredLogins = ReadonlyOutput<typeof loginsSchema>;

const upgradeSchema = z.object({
  edition: z.int(),
  /** The stack's commit when the agent was upgraded. */
  from: z.string().exactOptional(),
  hold: holdSchema.exactOptional(),
  logins: loginsSchema.exactOptional(),
  /**
   * Set for a child whose changes a setting of Flux or Argo CD held, perhaps an ancestor's. It waits for a sync
   * or a change. `commit` is empty if it is not known yet, and `settings` is as in the hold.
   */
  waiting: z.object({ commit: z.string(), settings: z.string().exactOptional() }).exactOptional(),
});

export type StoredUpgrade = ReadonlyOutput<typeof upgradeSchema>;

/** The record of a stack that has only run under the current rules. */
export const NO_UPGRADE = JSON.stringify({ edition: EDITION });

/** `undefined` if the text is invalid. */
export function parseUpgrade(text: string): StoredUpgrade | undefined {
  return upgradeSchema.safeParse(parseJson(text)).data;
}

/** Whether a stack with this stored record has run under an earlier edition. */
export function wasUpgraded(text: string): boolean {
  return text !== NO_UPGRADE && parseUpgrade(text)?.from !== undefined;
}

/** Whether a child with this stored record may still ask if its declaration has changed since the upgrade. */
export function mayNeedDeclarations(text: string | undefined): boolean {
  if (text === NO_UPGRADE) return false;
  const upgrade = parseUpgrade(text ?? "");
  if (upgrade === undefined || upgrade.edition < EDITION) return true;
  if (upgrade.hold === undefined) return false;
  const { isReleased, settings, waitedFor } = upgrade.hold;
  return waitedFor === "rollback" || (settings === undefined && isReleased !== true);
}

export function findReinstallTime(hookState: string): number | undefined {
  return parseHookState(hookState)?.reinstallTimesMs.at(-1);
}

/** Enough of a rejected tip's first error to recognize it again. */
export function describeRejection({ problems }: StackStatus): string {
  return problems[0]?.what.slice(0, 200) ?? "";
}
