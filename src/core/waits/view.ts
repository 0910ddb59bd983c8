import type { StackConfig } from "../config/agent-config.ts";
import { descendsFrom, type StackSet } from "../config/stack-set.ts";
import type { ObjectKey } from "../model/object/object-id.ts";
import type { ForeignWait } from "../plan/model/foreign-calls.ts";
import type { StackWait } from "../plan/model/snapshot.ts";
import type { Graph } from "../rollout/graph/model/edge.ts";
import type { StackStatus } from "../state/status/status-document.ts";
import type { StackRecord } from "./record.ts";
export type Wait = ForeignWait & Pick<StackWait, "exempt">;

/** See `StackStatus.cleared`. */
export type ClearedMark = NonNullable<StackStatus["cleared"]>;

/**
 * The stacks as the waiting one sees them. Some answers need a request. They are `unknown` or `undefined` until the
 * agent has read them, and has run the rule again.
 */
export interface StacksView {
  readonly own: StackRecord;
  readonly stacks: StackSet;
  readonly progressDeadlineMs: number;
  /** The `inputVersions` of the waiting stack and its ancestors. */
  readonly listInputVersions: () => readonly (readonly [string, string])[];
  /** What a stack of this process publishes now. Any other stack has an empty record. */
  readonly recordOf: (stack: StackConfig) => StackRecord;
  /** The record of any stack, with a tip that is no older than the waiting stack's commit. */
  readonly readRollout: (stack: StackConfig) => StackRecord;
  /** The record of any stack, with all its objects. It has fetched since the waiting stack did. */
  readonly readObjects: (stack: StackConfig) => StackRecord;
  /** The stacks of this process that have the object in Git. */
  readonly findOwners: (key: ObjectKey) => readonly StackConfig[];
  /** The graph that the waiting stack is about to apply. */
  readonly graph?: Graph;
  /** Its last mark, and the one that it would record now. */
  readonly readMarks?: () => { readonly last: ClearedMark | undefined; readonly now: ClearedMark };
  /** For two commits of the waiting stack's source. */
  readonly isAncestor: (commit: string, other: string) => boolean | undefined;
  /** Whether the waiting stack was at this commit as it is now. */
  readonly isUnchangedSince: (commit: string) => boolean | undefined;
}

/** The records of those stacks that run in this process. */
export function listRunning(
  stacks: readonly StackConfig[],
  view: StacksView,
): readonly StackRecord[] {
  return stacks.map(view.recordOf).filter(({ origin }) => origin === "here");
}

/**
 * Whether a window holds the stack's change, and the waiting stack must wait for it. A rollout that began before
 * the window closed does not wait for the next one.
 */
export function awaitsWindow(
  window: StackStatus["window"],
  { name }: StackConfig,
  { own }: StacksView,
): boolean {
  if (window === undefined || own.areWindowsClosed) return false;
  return !descendsFrom(own.config, window.inheritedFrom ?? name);
}
