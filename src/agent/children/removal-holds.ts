import type { StackConfig } from "../../core/config/agent-config.ts";
import { mayExchangeChildren } from "../../core/config/children/names.ts";
import { declaresChildren, rootNameOf, type StackTree } from "../../core/config/children/tree.ts";
import { groupBy } from "../../core/model/base/group-by.ts";
import type { JsonObject } from "../../core/model/object/json.ts";
import { StackSet } from "../../core/plan/stacks/stack-set.ts";
import type { Family } from "./family.ts";
import type { Relative } from "./relative.ts";

/** The stacks of this process, as a prune or a removal sees them. */
export interface Kin {
  readonly tree: () => StackTree;
  readonly index: () => TreeIndex;
  readonly running: (name: string) => Relative | undefined;
  readonly isInTransition: (name: string) => boolean;
  readonly familyOf: (name: string) => Family | undefined;
  /** A stack's state ConfigMap, as last watched. */
  readonly stateOf: (name: string) => JsonObject | undefined;
}

interface TreeIndex {
  readonly byRoot: ReadonlyMap<string, readonly StackConfig[]>;
  /** The stacks that may declare children. */
  readonly parents: readonly StackConfig[];
  /** Whether a stack waits for the states of its former children to go. */
  readonly hasFormerParents: boolean;
  /** For each stack, one that must go before it. */
  readonly dependents: ReadonlyMap<string, string>;
}

export function indexTree({ stacks }: StackTree): TreeIndex {
  const set = new StackSet(stacks);
  const dependents = new Map<string, string>();
  for (const stack of stacks) {
    const { name, parent, dependsOn = [] } = stack;
    // Removed stacks in a cycle would wait for each other for ever.
    const targets = parent?.isRemoved === true && set.isInCycle(stack) ? [] : dependsOn;
    for (const target of [...targets, parent?.name ?? ""]) dependents.set(target, name);
  }
  return {
    byRoot: groupBy(stacks, rootNameOf),
    parents: stacks.filter((each) => declaresChildren(each) && each.parent?.isRemoved !== true),
    hasFormerParents: stacks.some(({ parent }) => parent?.hasFormerChildren),
    dependents,
  };
}

/** From the parent up to the root. */
export function ancestorsOf({ parent }: StackConfig, tree: StackTree): readonly StackConfig[] {
  return (parent?.lineage ?? []).toReversed().flatMap((name) => tree.byName.get(name) ?? []);
}

/** Why nothing of a removed child may be deleted yet; `undefined` if its removal may go on. */
export function findRemovalHold(child: StackConfig, kin: Kin): string | undefined {
  const ancestors = ancestorsOf(child, kin.tree());
  const dependent = kin.index().dependents.get(child.name);
  return (
    findDoubt(child, ancestors, kin) ??
    (isAtTip(kin.running(child.name)) ? undefined : "waits for its parent's newest commit") ??
    ancestors.map((each) => explainReadOnly(each, child, kin)).find((each) => each !== undefined) ??
    (dependent && `waits for stack ${dependent}, which still depends on it`)
  );
}

/** Until a new leader has fetched, it is at the recorded revision, which an old confirmation may name. */
function isAtTip(stack: Relative | undefined): boolean {
  if (stack === undefined || stack.errors.has("source")) return false;
  return stack.source.active?.desired.revision === stack.source.tip;
}

/** Why the child may still be declared: by its parent, or by one that it may be moving to. */
function findDoubt(
  { name }: StackConfig,
  ancestors: readonly StackConfig[],
  kin: Kin,
): string | undefined {
  const [parent] = ancestors;
  if (parent === undefined) return "its parent is unknown";
  const unread = ancestors
    .slice(0, ancestors.findIndex((each) => each.parent?.isRemoved !== true) + 1)
    .find((each) => kin.familyOf(each.name)?.isAtTip !== true);
  const rival = kin.index().parents.find((each) => {
    const family = kin.familyOf(each.name);
    const isUndeclared =
      family?.isAtTip === true &&
      family.declarations?.isComplete === true &&
      !family.declarations.children.some((declared) => declared.name === name);
    return !isUndeclared && mayExchangeChildren(each, parent);
  });
  const doubtful = unread ?? rival;
  return doubtful && `waits for stack ${doubtful.name}, whose newest commit may declare it`;
}

function explainReadOnly(ancestor: StackConfig, child: StackConfig, kin: Kin): string | undefined {
  const { name, mode, parent } = ancestor;
  const state = kin.running(name)?.state;
  if (state?.current === undefined) return `waits for stack ${name} to start`;
  if (!state.allowsWrites) return `stack ${name} is suspended`;
  // A child that was only ever observed leaves nothing but its state, which may go.
  const hasMembers = (kin.running(child.name)?.cache.orphans.size ?? 1) > 0;
  const isObserving = parent?.isRemoved !== true && (mode === "observe" || mode === "off");
  return isObserving && hasMembers ? `stack ${name} has mode ${mode}` : undefined;
}
