import { dequal } from "dequal";
import {
  type ChangeLog,
  findDeclared,
  isRejected,
  type LoggedChange,
  listChangesUpTo,
  mayChange,
} from "../changes/log.ts";
import { fetcherOf } from "../config/stack-set.ts";
import type { ObjectPlan, Plan } from "../plan/model/plan.ts";
import type { Snapshot } from "../plan/model/snapshot.ts";
import { STACK_PREFIX } from "../state/status/rollout-record.ts";
import { EARLIER_COMMITS_MAX } from "../state/status/stack-change.ts";
import { type ClearedMark, type StacksView } from "./view.ts";

/** A stack's oldest unapplied change came with the commit `at`, or later than `after`, or with no commit at all. */
export type ChangeStart = { readonly at: string } | { readonly after: string } | "none";

/** Whether no change of the plan waits for another stack. Whatever is unapplied later has arrived later. */
export function isCleared({ objects, orphans }: Plan, { stackWaits }: Snapshot): boolean {
  if (stackWaits !== "unread" && stackWaits?.length === 0) return true;
  return orphans.every(({ action }) => action === "keep") && !objects.some(hasUnappliedChange);
}

/** Finds in the waiting stack's log where its unapplied changes begin. `undefined` if nothing tells. */
export function findFirstUnapplied(view: StacksView): ChangeStart | undefined {
  const { last: cleared, now } = view.readMarks?.() ?? {};
  const { log } = view.own;
  if (cleared === undefined || now === undefined) return findCreationStart(view, now);
  // The commits of another source cannot be compared with the stack's.
  if (cleared.origin !== now.origin) return undefined;
  const applied = log ? listChangesUpTo(log, cleared.commit) : [];
  // An input counts too, because Git may define it. One that changes at the cleared commit is among `applied`.
  const first = log?.changes.slice(0, -applied.length).findLast(({ only }) => only !== "children");
  const fallback = { after: cleared.commit };
  if (first !== undefined) return startOf(first) ?? fallback;
  return applied.length > 0 && cleared.declaration === now.declaration ? "none" : fallback;
}

/** A child at which something has always waited begins with the commit that declared it. */
function findCreationStart(
  view: StacksView,
  now: ClearedMark | undefined,
): ChangeStart | undefined {
  const { name, parent: link } = view.own.config;
  const parent = view.stacks.get(link?.name ?? "");
  if (!parent || !link?.sharesCommit || link.formerName) return undefined;
  const { changes = [] } = view.recordOf(parent).log ?? {};
  // A parent that is new too may have been declared by a commit of another source.
  if (now?.origin && changes.length < 2) return undefined;
  const creation = changes.find((each) => findDeclared(each, name) === "added");
  return creation && !creation.isInput ? startOf(creation) : undefined;
}

/**
 * Whether a commit of the waiting stack's source came before `start`. The log of the stack that fetches for the family
 * has its recent commits in order, even if the source has no history.
 */
export function precedes(commit: string, start: ChangeStart, view: StacksView): boolean {
  if (start === "none") return true;
  const limit = "after" in start ? start.after : start.at;
  if (commit === limit) return "after" in start;
  const { changes = [], through } =
    view.recordOf(fetcherOf(view.own.config, view.stacks)).log ?? {};
  const newestFirst = [through, ...changes.flatMap((it) => [it.through, it.arrival, it.commit])];
  const limitIndex = newestFirst.indexOf(limit);
  const isLoggedEarlier = limitIndex >= 0 && newestFirst.indexOf(commit) > limitIndex;
  return isLoggedEarlier || view.isAncestor(commit, limit) === true;
}

/** Whether a parent's log leaves open that the commit changed the declaration of a child, or does not reach further back. */
export function mayHaveRedeclared({ changes }: ChangeLog, child: string, commit: string): boolean {
  function mayDeclare(change: LoggedChange): boolean {
    // A change that was taken from the rollouts of an earlier release lists only the versions of workloads.
    const isRough =
      change.objects?.every(({ images, pods }) => pods && !images) && change.objects.length > 0;
    return !change.isInput && !change.only && (isRough || mayChange(change, STACK_PREFIX + child));
  }
  return changes.some((it) => it.commit === commit && (mayDeclare(it) || it === changes.at(-1)));
}

/** Whether this commit has removed a child that its parent still declared before it. */
export function removesChild({ changes }: ChangeLog, child: string, commit: string): boolean {
  const index = changes.findIndex(
    (each) => findDeclared(each, child) === "removed" && dequal(startOf(each), { at: commit }),
  );
  // If the parent could not be read before, the child may have left with any commit since it could.
  const previous = changes.slice(index + 1).find(({ only }) => only !== "children");
  return index >= 0 && !(previous && isRejected(previous) && previous.objects === undefined);
}

/** `undefined` if the change has more commits than it lists. */
function startOf({ after, commit, others = [] }: LoggedChange): ChangeStart | undefined {
  if (after !== undefined) return { after };
  return others.length < EARLIER_COMMITS_MAX ? { at: others.at(-1)?.commit ?? commit } : undefined;
}

function hasUnappliedChange({ action, pending, phase }: ObjectPlan): boolean {
  const isWaiting = phase === "Pending" || phase === "DelayingChanges";
  return isWaiting || pending !== undefined || ["apply", "recreate", "hold"].includes(action);
}
