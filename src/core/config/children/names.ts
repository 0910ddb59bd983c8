import { dequal } from "dequal";
import type { Problem } from "../../model/base/problem.ts";
import { stackObjectName } from "../../model/base/stack-object-name.ts";
import type { ChildRecord, RecordedChild } from "../../plan/inventory/child-record.ts";
import type { StackConfig } from "../agent-config.ts";
import { STRING_CHECKS } from "../values/text.ts";
import type { Declaration, Declarations } from "./declarations.ts";
import { isFolderDeclaration } from "./folders.ts";

/** By stack name, what the ConfigMap `lockstep-<name>` is. A `foreign` one is not a child's state. */
export type StateOwners = ReadonlyMap<string, RecordedChild | "foreign">;

type FindStack = (name: string) => StackConfig | undefined;

export interface NameInput {
  readonly configured: readonly StackConfig[];
  /** `undefined` while the parent has no valid commit. */
  readonly declarationsOf: (parent: StackConfig) => Declarations | undefined;
  /** The recorded owners of stack names. Without them, removed children are not detected. */
  readonly states?: StateOwners | undefined;
}

/** The configured stack at the top of a stack's lineage. */
export function rootNameOf({ name, parent }: Pick<StackConfig, "name" | "parent">): string {
  return parent?.lineage[0] ?? name;
}

/** Whether the stack has this name, or had it before it was renamed. */
function isNamed(stack: StackConfig, name: string): boolean {
  return stack.name === name || stack.renamedFrom.includes(name);
}

/** Whether a child may move from one parent to the other, with its objects and its inputs. */
export function mayExchangeChildren(a: StackConfig, b: StackConfig): boolean {
  const [rights, otherRights] = [a, b].map((each) => [
    rootNameOf(each),
    each.serviceAccount,
    new Set(each.allow?.namespaces),
    new Set(each.allow?.kinds),
  ]);
  return dequal(rights, otherRights);
}

/** Why a parent's child may not use the state that exists under its name; `undefined` if it may. */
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
    const holder = isNamed(parent, owner.parent) ? parent : findStack(owner.parent);
    if (holder !== undefined && mayExchangeChildren(holder, parent)) return undefined;
  }
  const user = owner === "foreign" ? "another stack, or the agent" : `a child of ${owner.parent}`;
  return {
    what: `the name ${name} is in use: ${stackObjectName(name)} belongs to ${user}`,
    expected: "another name, or this one in children.allow.stacks, in the agent's configuration",
  };
}

function checkName(declaration: Declaration): Problem | undefined {
  const { name, where } = declaration;
  const checked = STRING_CHECKS.stackName(name);
  if (checked.ok) return undefined;
  const hint = isFolderDeclaration(declaration)
    ? "; or a Stack document or a ! pattern for the folder"
    : "";
  return { where, what: `the stack's name ${checked.what}`, expected: checked.expected + hint };
}

/** Gives each name to one stack, within the limits of each configured stack. */
export class StackNames {
  readonly #input: NameInput;
  readonly #findPrevious: FindStack;
  readonly #used: Set<string>;
  readonly #countByRoot = new Map<string, number>();

  constructor(input: NameInput, findPrevious: FindStack) {
    this.#input = input;
    this.#findPrevious = findPrevious;
    this.#used = new Set(input.configured.flatMap((each) => [each.name, ...each.renamedFrom]));
  }

  isNew(name = ""): boolean {
    return this.#findPrevious(name) === undefined && this.#input.states?.has(name) !== true;
  }

  /** Takes the name for a child that is not declared. @returns false if a stack has it. */
  claimUndeclared(name: string): boolean {
    if (this.#used.has(name) || !STRING_CHECKS.stackName(name).ok) return false;
    this.#used.add(name);
    return true;
  }

  /** @returns why the declaration cannot have its name. */
  claim(parent: StackConfig, declaration: Declaration): Problem | undefined {
    const invalid = checkName(declaration);
    if (invalid !== undefined) return invalid;
    const { name, where } = declaration;
    if (this.#used.has(name) || this.#isKeptByOther(name, parent)) {
      return {
        where,
        what: `the name ${name} is used by another stack`,
        expected: "a unique name",
      };
    }
    const owner = this.#input.states?.get(name);
    const conflict = findStateConflict(name, owner, parent, this.#findPrevious);
    if (conflict !== undefined) return { where, ...conflict };
    const root = rootNameOf(parent);
    const count = (this.#countByRoot.get(root) ?? 0) + 1;
    const { stacks = 0, depth = 0 } = parent.children?.limit ?? {};
    if (count > stacks) {
      const what = `stack ${root} has more than ${stacks} children`;
      return { where, what, expected: "fewer, or a higher children.limit.stacks" };
    }
    if ((parent.parent?.lineage.length ?? 0) >= depth) {
      const what = `children are nested more than ${depth} deep`;
      return { where, what, expected: "fewer levels, or a higher children.limit.depth" };
    }
    this.#countByRoot.set(root, count);
    this.#used.add(name);
    return undefined;
  }

  /** Whether the name's previous or recorded parent is another stack, which may still declare it. */
  #isKeptByOther(name: string, parent: StackConfig): boolean {
    const owner = this.#input.states?.get(name);
    const recordedName = owner === "foreign" ? undefined : owner?.parent;
    const holderName = this.#findPrevious(name)?.parent?.name ?? recordedName ?? parent.name;
    const holder = isNamed(parent, holderName) ? undefined : this.#findPrevious(holderName);
    if (holder === undefined || holder.parent?.isRemoved === true) return false;
    return (
      declaresChildren(holder) &&
      !this.#isBeingRemoved(holder, parent) &&
      this.#mayDeclare(holder, name)
    );
  }

  /**
   * Whether `ancestor` no longer declares the child that `stack` is, or is below. That child counts
   * as removed only once no declaration is rejected, so its own outdated declarations must not
   * cause a rejection.
   */
  #isBeingRemoved(stack: StackConfig, ancestor: StackConfig): boolean {
    const path = [...(stack.parent?.lineage ?? []), stack.name];
    const child = path.find((_, index) => path[index - 1] === ancestor.name);
    return child !== undefined && !this.#mayDeclare(ancestor, child);
  }

  #mayDeclare(parent: StackConfig, name: string): boolean {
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
