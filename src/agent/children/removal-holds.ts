import { isLeftOut } from "../../core/children/conversion/undeclared.ts";
import { mayBeUnreadable } from "../../core/children/declarations/declarations.ts";
import { declaresChildren, mayExchangeChildren } from "../../core/children/settings/names.ts";
import { findSuspensionInGit } from "../../core/children/suspension.ts";
import { type StackTree } from "../../core/children/tree.ts";
import { rootNameOf, type StackConfig } from "../../core/config/agent-config.ts";
import { isForeignEnvironment } from "../../core/config/environments/settings.ts";
import { descendsFrom, StackSet } from "../../core/config/stack-set.ts";
import type { Memos } from "../../core/model/base/memoize.ts";
import type { Message } from "../../core/rollout/messages/message.ts";
import type { Family } from "./affected-children.ts";
import type { EndedJobs } from "./ended-jobs.ts";
import type { ParentFeed } from "./parent-feed.ts";
import { cannotRun } from "./parent-record.ts";
import type { RunningStack } from "./running-stack.ts";

/** Read access to the stacks of this process, for the decisions that depend on several. */
export interface StackLookup extends Family {
  readonly memos: Memos;
  readonly index: () => TreeIndex;
  /** Whether this process is starting, restarting or stopping the stack. */
  readonly isInTransition: (name: string) => boolean;
  readonly feedOf: (name: string) => ParentFeed | undefined;
  readonly endedJobs: () => EndedJobs | undefined;
}

interface TreeIndex {
  readonly byRoot: ReadonlyMap<string, readonly StackConfig[]>;
  readonly byParent: ReadonlyMap<string | undefined, readonly StackConfig[]>;
  /** The stacks that may declare children. */
  readonly parents: readonly StackConfig[];
  /** Whether a stack waits for the state ConfigMaps of its former children to be deleted. */
  readonly anyStackHasFormerChildren: boolean;
  readonly anyStackIsSuspendedInGit: boolean;
  /** For each stack, one child or dependent that must be removed before it. */
  readonly dependents: ReadonlyMap<string, string>;
  /**
   * For each stack, one dependent that is not its descendant. Such a dependent also depends on the stack's
   * children.
   */
  readonly outsideDependents: ReadonlyMap<string, string>;
}

export function indexTree(tree: StackTree): TreeIndex {
  const { stacks } = tree;
  const stackSet = new StackSet(stacks);
  const dependents = new Map<string, string>();
  const outsideDependents = new Map<string, string>();
  for (const stack of stacks) {
    const { name, parent, dependsOn = [] } = stack;
    // Ignore the dependencies of removed stacks in a cycle, or they would wait forever.
    const declared = parent?.isRemoved === true && stackSet.isInCycle(stack) ? [] : dependsOn;
    const targets = declared.filter(
      (each) => !isForeignEnvironment(stack, tree.byName.get(each) ?? {}),
    );
    for (const target of [...targets, parent?.name ?? ""]) dependents.set(target, name);
    for (const target of targets) {
      if (!descendsFrom(stack, target)) outsideDependents.set(target, name);
    }
  }
  return {
    byRoot: Map.groupBy(stacks, rootNameOf),
    byParent: Map.groupBy(stacks, ({ parent }) => parent?.name),
    parents: stacks.filter((each) => declaresChildren(each) && each.parent?.isRemoved !== true),
    anyStackHasFormerChildren: stacks.some(({ parent }) => parent?.hasFormerChildren),
    anyStackIsSuspendedInGit: stacks.some(({ name }) => findSuspensionInGit(name, tree)),
    dependents,
    outsideDependents,
  };
}

/** From the parent up to the root. */
function ancestorsOf({ parent }: StackConfig, tree: StackTree): readonly StackConfig[] {
  return (parent?.lineage ?? []).toReversed().flatMap((name) => tree.byName.get(name) ?? []);
}

/** Why nothing of a removed child may be deleted yet; `undefined` if its removal may proceed. */
export function findRemovalHold(child: StackConfig, lookup: StackLookup): Message | undefined {
  const dependent = findDependent(child, lookup);
  const undecided = explainUndecidedRemoval(child, lookup);
  if (undecided !== undefined || dependent === undefined) return undecided;
  return { code: "DependentStack", stack: dependent };
}

/** Why the child may yet stay, or be removed at another commit than the one that it has. */
export function explainUndecidedRemoval(
  child: StackConfig,
  lookup: StackLookup,
): Message | undefined {
  const ancestors = ancestorsOf(child, lookup.tree());
  return (
    explainPossibleDeclaration(child, ancestors, lookup) ??
    explainUnconfirmedClosing(child, ancestors, lookup) ??
    (isAtTip(lookup.running(child.name)) ? undefined : { code: "ParentBehind" }) ??
    ancestors.map((each) => explainReadOnly(each, child, lookup)).find((each) => each !== undefined)
  );
}

/** An environment goes only if its set has listed the pull requests. */
function explainUnconfirmedClosing(
  child: StackConfig,
  ancestors: readonly StackConfig[],
  lookup: StackLookup,
): Message | undefined {
  const index = ancestors.findIndex((each) => isForeignEnvironment(child, each));
  const [set, first] = [ancestors[index], ancestors[index - 1] ?? child];
  if (set === undefined || first.parent?.isRemoved !== true) return undefined;
  if (lookup.running(set.name)?.environments?.isListed !== false) return undefined;
  return { code: "PullRequestsUnlisted", stack: set.name };
}

function findDependent(child: StackConfig, lookup: StackLookup): string | undefined {
  const { dependents, outsideDependents } = lookup.index();
  return (
    dependents.get(child.name) ??
    ancestorsOf(child, lookup.tree())
      .filter(({ parent }) => parent?.isRemoved === true)
      .map(({ name }) => outsideDependents.get(name))
      .find((name) => name !== undefined)
  );
}

/**
 * Names a dependent of the removed child if that dependent has been rolled back, but still has
 * orphans or children. The child's removal would wait for it until the rollback ends.
 */
export function findKeptDependent(child: StackConfig, lookup: StackLookup): string | undefined {
  const name = findDependent(child, lookup);
  const dependent = name === undefined ? undefined : lookup.running(name);
  if (dependent?.source.target.isRollback !== true) return undefined;
  const { children, orphans, rollout } = dependent.status;
  return rollout === "complete" && orphans.length + (children?.total ?? 0) > 0 ? name : undefined;
}

/** Whether a removed child was running before the rollouts that an ancestor's rollback undoes. */
export function predatesRollback(child: StackConfig, lookup: StackLookup): boolean {
  const firstRollout = lookup.running(child.name)?.rollouts.records.at(-1);
  if (firstRollout?.end === undefined) return false;
  const { commit, end } = firstRollout;
  return ancestorsOf(child, lookup.tree()).some(({ name }) => {
    const ancestor = lookup.running(name);
    if (ancestor === undefined) return false;
    const { commit: wanted, kind, pin } = ancestor.source.target;
    const target = kind === "pinned" ? wanted : undefined;
    const rolledBackAtMs = Date.parse(pin.rolledBackAt ?? "");
    const records = ancestor.rollouts.records.filter(
      ({ start }) => Date.parse(start) < rolledBackAtMs,
    );
    const targetIndex = records.findIndex((each) => each.commit === target);
    const undoneRollouts = records.slice(0, Math.max(0, targetIndex));
    return (
      end < (undoneRollouts.at(-1)?.start ?? "") &&
      undoneRollouts.every((each) => each.commit !== commit)
    );
  });
}

/**
 * Whether the stack has activated its newest commit. A removal waits for this, because a new leader
 * may first fall back to the recorded revision, whose old prune confirmation must not count.
 */
function isAtTip(stack: RunningStack | undefined): boolean {
  if (stack === undefined || stack.errors.has("source")) return false;
  return stack.source.active?.desired.revision === stack.source.tip;
}

/** Why the child may still be declared: by its parent, or by another parent to which it may be moving. */
function explainPossibleDeclaration(
  child: StackConfig,
  ancestors: readonly StackConfig[],
  lookup: StackLookup,
): Message | undefined {
  const [parent] = ancestors;
  const origin = { name: child.name, file: child.parent?.file ?? "" };
  if (parent === undefined) return { code: "ParentUnknown" };
  // No commit can declare the environment of a closed pull request, so the commit need not be valid.
  const isClosed = child.parent?.environment?.isClosed === true;
  // Check up to the nearest ancestor that is still declared, because it decided the removal.
  const ancestorBehindTip = ancestors
    .slice(0, ancestors.findIndex((each) => each.parent?.isRemoved !== true) + 1)
    .find((each) => lookup.feedOf(each.name)?.[isClosed ? "hasPassedOn" : "isAtTip"] !== true);
  const otherParent = lookup.index().parents.find((each) => {
    if (isForeignEnvironment(each, child)) return false;
    if (isClosed && !declares(each, child, lookup)) return false;
    // Do not wait for a Flux or Argo CD stack that cannot run, or for those that it holds. Instead,
    // each orphan that they could own is held.
    if (isHeldToolStack(each, lookup)) return false;
    const { declarations } = lookup.recordOf(each.name);
    const isKnownNotToDeclare =
      lookup.feedOf(each.name)?.isAtTip === true &&
      declarations !== undefined &&
      (!mayBeUnreadable(declarations, origin) ||
        (!ancestors.includes(each) && hasOnlyBrokenManifests(each, lookup))) &&
      !declares(each, child, lookup);
    return !isKnownNotToDeclare && mayExchangeChildren(each, parent);
  });
  const possibleParent = ancestorBehindTip ?? otherParent;
  return possibleParent && { code: "MayBeDeclared", stack: possibleParent.name };
}

function declares(parent: StackConfig, child: StackConfig, lookup: StackLookup): boolean {
  const { children = [] } = lookup.recordOf(parent.name).declarations ?? {};
  return children.some(
    ({ name, object }) =>
      name === child.name && !isLeftOut(object?.id, lookup.tree().children.get(parent.name)),
  );
}

/** Whether all that a Flux or Argo CD stack cannot read is searched, so that it holds what it could own. */
function hasOnlyBrokenManifests({ name, parent }: StackConfig, lookup: StackLookup): boolean {
  const { declarations, skippedInputs = [] } = lookup.running(name)?.source.active ?? {};
  const skipped = new Set(skippedInputs.map(({ where }) => where));
  const isSearched = declarations?.unreadable?.every(({ where }) => skipped.has(where)) === true;
  return parent?.tool !== undefined && isSearched && declarations.problems?.length === 0;
}

function isHeldToolStack({ name, parent }: StackConfig, lookup: StackLookup): boolean {
  if (parent?.tool === undefined) return false;
  const target = lookup.running(name)?.source.target;
  if (target !== undefined && cannotRun(target)) return true;
  const above = lookup.tree().byName.get(parent.name);
  return parent.sharesCommit && above !== undefined && isHeldToolStack(above, lookup);
}

/** Why the child may not be removed: the ancestor's state or mode, or a missing manual sync. */
function explainReadOnly(
  ancestor: StackConfig,
  child: StackConfig,
  lookup: StackLookup,
): Message | undefined {
  const { name, mode, parent } = ancestor;
  const above = lookup.running(name);
  const { cache, holds } = lookup.running(child.name) ?? {};
  if (above?.state.current === undefined) return { code: "AncestorStarting", stack: name };
  const isSuspended = !above.holds.allowsWrites && !above.holds.has("approval");
  if (isSuspended) return { code: "AncestorSuspended", stack: name };
  if (holds?.has("approval") === true) return { code: "RemovalUnapproved" };
  // A child that only ever ran in observe mode owns no objects, so its state may be deleted.
  const hasMembers = cache?.orphans.size !== 0;
  const isObserving = parent?.isRemoved !== true && (mode === "observe" || mode === "off");
  return isObserving && hasMembers ? { code: "AncestorMode", stack: name, name: mode } : undefined;
}
