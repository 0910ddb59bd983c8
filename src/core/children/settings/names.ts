import { dequal } from "dequal";
import { rootNameOf, type StackConfig } from "../../config/agent-config.ts";
import { STRING_CHECKS } from "../../config/values/text.ts";
import { inConfiguration, type Problem } from "../../model/base/problem.ts";
import { stackObjectName } from "../../model/base/stack-object-name.ts";
import type { ChildRecord, RecordedChild } from "../../state/records/child-record.ts";
import type { Declaration, Declarations } from "../declarations/declarations.ts";
import { isFolderDeclaration } from "../declarations/folders.ts";
import { findRefMismatch } from "../declarations/self-declaration.ts";

/**
 * For each stack name, the child whose state is in the ConfigMap `lockstep-<name>`. `foreign` means
 * that the ConfigMap exists but is not a child's state.
 */
export type StateOwners = ReadonlyMap<string, RecordedChild | "foreign">;

type FindStack = (name: string) => StackConfig | undefined;

export interface NameInput {
  /** The top-level stacks, from the configuration file. */
  readonly configured: readonly StackConfig[];
  /** `undefined` while the parent has no valid commit. */
  readonly declarationsOf: (parent: StackConfig) => Declarations | undefined;
  /** The recorded owners of stack names. Without them, removed children are not detected. */
  readonly states?: StateOwners | undefined;
}

/** Whether the stack has this name, or had it before it was renamed. */
function hasOrHadName(stack: StackConfig, name: string): boolean {
  return stack.name === name || stack.renamedFrom.includes(name);
}

/**
 * Whether a child may move from one parent to the other, with its objects and its inputs. Both parents
 * must have the same top-level stack, service account and `allow` lists.
 */
export function mayExchangeChildren(a: StackConfig, b: StackConfig): boolean {
  const [rights, otherRights] = [a, b].map((each) => [
    rootNameOf(each),
    each.serviceAccount,
    new Set(each.allow?.namespaces),
    new Set(each.allow?.kinds),
  ]);
  return dequal(rights, otherRights);
}

/**
 * Why a child of `parent` may not reuse the existing state ConfigMap of its name; `undefined` if it
 * may.
 */
export function findStateConflict(
  name: string,
  owner: Pick<ChildRecord, "parent"> | "foreign" | undefined,
  parent: StackConfig,
  findStack: FindStack,
): Omit<Problem, "where"> | undefined {
  if (owner === undefined || parent.children?.allow.stacks.includes(name) === true) {
    return undefined;
  }
  if (owner !== "foreign") {
    const currentParent = hasOrHadName(parent, owner.parent) ? parent : findStack(owner.parent);
    if (currentParent !== undefined && mayExchangeChildren(currentParent, parent)) return undefined;
  }
  const ownerText =
    owner === "foreign" ? "another stack, or the agent" : `a child of ${owner.parent}`;
  return {
    what: `the name ${name} is in use: ${stackObjectName(name)} belongs to ${ownerText}`,
    ...inConfiguration("another name, or this one in children.allow.stacks"),
  };
}

function checkName(declaration: Declaration, { children }: StackConfig): Problem | undefined {
  const { name, where } = declaration;
  const checked = STRING_CHECKS.stackName(name);
  if (checked.ok) return undefined;
  const what = `the stack's name ${checked.what}`;
  if (!isFolderDeclaration(declaration)) return { where, what, expected: checked.expected };
  const pattern = children?.name === undefined ? "" : ` with children.name "${children.name}"`;
  const expected = `${checked.expected}${pattern}; or a Stack document or a ! pattern for the folder`;
  return { where, what, expected };
}

function describeClash(declaration: Declaration, parent: StackConfig): Omit<Problem, "where"> {
  const what = `the name ${declaration.name} is used by another stack`;
  const { folders = [], nameFrom } = parent.children ?? {};
  const hasInnerWildcard = folders.some((each) => /^[^!]*\*.*\/./.test(each));
  if (isFolderDeclaration(declaration) && hasInnerWildcard && nameFrom !== "wildcard") {
    const expected = "children.nameFrom: wildcard, which names each child after what * matches";
    return { what, expected };
  }
  const cause = findRefMismatch(parent);
  if (cause !== undefined) {
    return { what: `${what}, because ${cause.what}`, expected: cause.expected };
  }
  if (!isFolderDeclaration(declaration)) return { what, expected: "a unique name" };
  const setting = `children.name in stack ${parent.name}`;
  const remedy =
    parent.children?.name === undefined
      ? `${setting}, such as "{name}-${parent.name}"`
      : `another ${setting}`;
  return {
    what,
    expected: `${remedy}, which renames all its folders' children; or a Stack document with another name for this folder`,
  };
}

/** Assigns each name to at most one stack, and enforces each top-level stack's `children.limit`. */
export class StackNames {
  readonly #input: NameInput;
  readonly #findPreviousStack: FindStack;
  readonly #usedNames: Set<string>;
  readonly #childCountByRoot = new Map<string, number>();

  constructor(input: NameInput, findPreviousStack: FindStack) {
    this.#input = input;
    this.#findPreviousStack = findPreviousStack;
    this.#usedNames = new Set(input.configured.flatMap((each) => [each.name, ...each.renamedFrom]));
  }

  /** Whether the name belongs to no stack of the previous tree, and has no state ConfigMap. */
  isNew(name = ""): boolean {
    return this.#findPreviousStack(name) === undefined && this.#input.states?.has(name) !== true;
  }

  /**
   * Reserves the name of a child that has state but no declaration. Returns false if it is taken or
   * invalid.
   */
  claimUndeclared(name: string): boolean {
    if (this.#usedNames.has(name) || !STRING_CHECKS.stackName(name).ok) return false;
    this.#usedNames.add(name);
    return true;
  }

  /** Reserves the declaration's name, or returns the reason why it cannot be used. */
  claim(parent: StackConfig, declaration: Declaration): Problem | undefined {
    const nameError = checkName(declaration, parent);
    if (nameError !== undefined) return nameError;
    const { name, where } = declaration;
    if (this.#usedNames.has(name) || this.#isClaimedByAnotherParent(name, parent)) {
      return { where, ...describeClash(declaration, parent) };
    }
    const owner = this.#input.states?.get(name);
    const conflict = findStateConflict(name, owner, parent, this.#findPreviousStack);
    if (conflict !== undefined) return { where, ...conflict };
    const root = rootNameOf(parent);
    const count = (this.#childCountByRoot.get(root) ?? 0) + 1;
    const { stacks = 0, depth = 0 } = parent.children?.limit ?? {};
    if (count > stacks) {
      const what = `stack ${root} has more than ${stacks} children`;
      return { where, what, expected: "fewer, or a higher children.limit.stacks" };
    }
    if ((parent.parent?.lineage.length ?? 0) >= depth) {
      const what = `children are nested more than ${depth} deep`;
      return { where, what, expected: "fewer levels, or a higher children.limit.depth" };
    }
    this.#childCountByRoot.set(root, count);
    this.#usedNames.add(name);
    return undefined;
  }

  /** Whether the child of this name belongs to another parent that may still declare it. */
  #isClaimedByAnotherParent(name: string, parent: StackConfig): boolean {
    const owner = this.#input.states?.get(name);
    const recordedParentName = owner === "foreign" ? undefined : owner?.parent;
    const currentParentName =
      this.#findPreviousStack(name)?.parent?.name ?? recordedParentName ?? parent.name;
    const currentParent = hasOrHadName(parent, currentParentName)
      ? undefined
      : this.#findPreviousStack(currentParentName);
    if (currentParent === undefined || currentParent.parent?.isRemoved === true) return false;
    return (
      declaresChildren(currentParent) &&
      !this.#isBeingRemoved(currentParent, parent) &&
      this.#mayStillDeclare(currentParent, name)
    );
  }

  /**
   * Whether `stack` is, or descends from, a child that `ancestor` no longer declares. `ancestor`
   * may then take over the names of `stack`'s children at once. Waiting for the removal would
   * deadlock, because `ancestor`'s rejected declarations of those names would block it.
   */
  #isBeingRemoved(stack: StackConfig, ancestor: StackConfig): boolean {
    const path = [...(stack.parent?.lineage ?? []), stack.name];
    const child = path.find((_, index) => path[index - 1] === ancestor.name);
    return child !== undefined && !this.#mayStillDeclare(ancestor, child);
  }

  #mayStillDeclare(parent: StackConfig, name: string): boolean {
    const declarations = this.#input.declarationsOf(parent);
    return (
      declarations?.isComplete !== true || declarations.children.some((each) => each.name === name)
    );
  }
}

/** Whether the stack looks for declarations, or still has children from when it did. */
export function declaresChildren({
  children,
  parent,
}: Pick<StackConfig, "children" | "parent">): boolean {
  const count = (children?.folders.length ?? 0) + (children?.from.length ?? 0);
  return count > 0 || parent?.hasFormerChildren === true;
}
