import type { ChangedStacks } from "../changes/content.ts";
import type { Declarations } from "../children/declarations/declarations.ts";
import type { Warning } from "../manifests/manifest.ts";
import type { StoredRollback } from "../state/holds/stored-rollback.ts";
import type { Suspension } from "../state/holds/suspension.ts";
import type { WindowHoldStatus } from "../state/status/incident-status.ts";
import type { CommitWithInputs } from "../state/status/rollout-record.ts";
/** How long to wait before a failed comparison is repeated. */
export const COMPARISON_RETRY_MS = 30_000;

/**
 * What each cause of a hold keeps as it is.
 * - `revision`: the stack runs the hold's revision in place of its tip. The first such hold of a list decides.
 * - `cluster`: nothing is written to the stack's objects, not even a revert.
 * - `history`: only reverts and restarts are written, because they need no record.
 * - `objects`: the planner holds the changes of some or all objects.
 * - `declarations`: the children follow Git, but with earlier settings.
 */
const KEEPS = {
  rollback: "revision",
  window: "revision",
  suspension: "cluster",
  approval: "cluster",
  "unread-state": "cluster",
  "refused-state": "history",
  upgrade: "objects",
  project: "objects",
  switch: "objects",
  declarations: "declarations",
  "window-of-declarations": "declarations",
} as const;

export type HoldCause = keyof typeof KEEPS;

interface Common<Cause> {
  readonly cause: Cause;
  /** The revision that it keeps, or whose declarations it keeps. A window has none before the first rollout. */
  readonly at?: CommitWithInputs | undefined;
  /** When it ends by itself. Any other hold ends with an event, such as a commit or a command. */
  readonly endsAtMs?: number | undefined;
  /** Whether a comparison that may end it has no result yet. */
  readonly isUndecided?: boolean;
  /** For the stack's status. */
  readonly warnings?: readonly Warning[];
}

interface Details {
  readonly rollback: { readonly rollback: StoredRollback };
  readonly window: { readonly difference: ChangedStacks; readonly status: WindowHoldStatus };
  readonly suspension: { readonly suspension: Suspension };
  /** `changes` names what the newest revision would change. */
  readonly declarations: {
    readonly declarations: Declarations;
    readonly changes: readonly string[];
  };
  /** The `content` of the stored revision that held objects run. */
  readonly upgrade: { readonly content: string | undefined };
}

/** What keeps a stack, or a part of it, from following Git. */
export type StackHold<Cause extends HoldCause = HoldCause> = Cause extends keyof Details
  ? Common<Cause> & Details[Cause]
  : Common<Cause>;

export function findHold<Cause extends HoldCause>(
  holds: readonly StackHold[],
  cause: Cause,
): Extract<StackHold, { cause: Cause }> | undefined {
  return holds.find((each): each is Extract<StackHold, { cause: Cause }> => each.cause === cause);
}

/** The hold that keeps the stack at an earlier revision. */
export function findPin(holds: readonly StackHold[]): StackHold | undefined {
  return holds.find(({ cause }) => KEEPS[cause] === "revision");
}

export function findAllowedWrites(holds: readonly StackHold[]): "all" | "reverts" | "none" {
  if (holds.some(({ cause }) => KEEPS[cause] === "cluster")) return "none";
  return holds.some(({ cause }) => KEEPS[cause] === "history") ? "reverts" : "all";
}

/** When a hold may end without an event. */
export function findNextLookTime(holds: readonly StackHold[], nowMs: number): number | undefined {
  const times = holds.flatMap(({ endsAtMs, isUndecided }) => [
    endsAtMs ?? Infinity,
    isUndecided ? nowMs + COMPARISON_RETRY_MS : Infinity,
  ]);
  const firstMs = Math.min(...times);
  return firstMs === Infinity ? undefined : firstMs;
}
