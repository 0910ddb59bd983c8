import { groupBy } from "../../model/base/group-by.ts";
import { invariant } from "../../model/base/invariant.ts";
import type { Memos } from "../../model/base/memoize.ts";
import type { Parsed, Problem } from "../../model/base/problem.ts";
import type { RecordedChild } from "../../plan/inventory/child-record.ts";
import type { StackConfig } from "../agent-config.ts";
import { STRING_CHECKS } from "../values/text.ts";
import type { Declaration, Declarations } from "./declarations.ts";
import { type ChildConfig, inherit } from "./inheritance.ts";
import { findRefusals } from "./permissions.ts";
import { declarationOf, recordOf } from "./record.ts";
import { parseSpec } from "./spec.ts";

/** The children of one parent. */
export interface Children {
  /** Those with a usable name. An invalid one has `parent.invalid`. */
  readonly stacks: readonly ChildConfig[];
  /** Declarations that are no stack at all: their name is invalid or in use, or a limit is reached. */
  readonly rejected: readonly Problem[];
  /** Whether a stack that is not in `stacks` is certainly not declared. */
  readonly isComplete: boolean;
}

/** The configured stacks, and all stacks that they declare. */
export interface StackTree {
  /** The configured stacks, then their children, level by level. */
  readonly stacks: readonly StackConfig[];
  /** By the parent's name. A parent whose declarations are unknown has no entry. */
  readonly children: ReadonlyMap<string, Children>;
  readonly byName: ReadonlyMap<string, StackConfig>;
  /** The last valid declaration of each child. */
  readonly lastGood: ReadonlyMap<string, Declaration>;
}

interface TreeInput {
  readonly configured: readonly StackConfig[];
  readonly agentNamespace: string;
  /** With the same memos, an unchanged declaration gives the same settings, which are cheap to compare. */
  readonly memos: Memos;
  /** `undefined` while the parent has no valid commit. */
  readonly declarationsOf: (parent: StackConfig) => Declarations | undefined;
  /** A child of the previous tree keeps its name, and its last valid settings. */
  readonly previous?: StackTree | undefined;
}

/** Whether the stack looks for declarations. */
export function declaresChildren({ children }: Pick<StackConfig, "children">): boolean {
  return children !== undefined && children.folders.length + children.from.length > 0;
}

/** The configured stack at the top of a stack's lineage. */
export function rootNameOf({ name, parent }: Pick<StackConfig, "name" | "parent">): string {
  return parent?.lineage[0] ?? name;
}

export function buildStackTree(input: TreeInput): StackTree {
  const stacks = [...input.configured];
  const names = new StackNames(input);
  const children = new Map<string, Children>();
  const lastGood = new Map<string, Declaration>();
  for (const parent of stacks) {
    const declarations = declaresChildren(parent) ? input.declarationsOf(parent) : undefined;
    if (declarations === undefined) continue;
    const found: ChildConfig[] = [];
    const rejected: Problem[] = [];
    // Existing children come first, so that a limit rejects the new ones.
    const byName = [...groupBy(declarations.children, ({ name }) => name).values()].toSorted(
      (a, b) => Number(names.isNew(a[0]?.name)) - Number(names.isNew(b[0]?.name)),
    );
    for (const [declaration, ...duplicates] of byName) {
      if (declaration === undefined) continue;
      const problem = names.claim(parent, declaration);
      if (problem !== undefined) {
        rejected.push(problem);
        continue;
      }
      const { child, source } = resolve(parent, declaration, duplicates, input);
      found.push(child);
      if (source !== undefined) lastGood.set(child.name, source);
    }
    found.sort((a, b) => (a.name < b.name ? -1 : 1));
    const isComplete = declarations.isComplete && rejected.length === 0;
    children.set(parent.name, { stacks: found, rejected, isComplete });
    stacks.push(...found);
  }
  return { stacks, children, lastGood, byName: new Map(stacks.map((each) => [each.name, each])) };
}

/** Gives each name to one stack, within the limits of each configured stack. */
class StackNames {
  readonly #input: TreeInput;
  readonly #used: Set<string>;
  readonly #countByRoot = new Map<string, number>();

  constructor(input: TreeInput) {
    this.#input = input;
    this.#used = new Set(input.configured.flatMap((each) => [each.name, ...each.renamedFrom]));
  }

  isNew(name = ""): boolean {
    return this.#input.previous?.byName.has(name) !== true;
  }

  /** @returns why the declaration cannot have its name. */
  claim(parent: StackConfig, { name, where }: Declaration): Problem | undefined {
    const checked = STRING_CHECKS.stackName(name);
    if (!checked.ok) {
      return { where, what: `the stack's name ${checked.what}`, expected: checked.expected };
    }
    if (this.#used.has(name) || this.#isKeptByOther(name, parent)) {
      return {
        where,
        what: `the name ${name} is used by another stack`,
        expected: "a unique name",
      };
    }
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

  /** Whether the name's previous parent is another stack, which may still declare it. */
  #isKeptByOther(name: string, parent: StackConfig): boolean {
    const { previous, declarationsOf } = this.#input;
    const holderName = previous?.byName.get(name)?.parent?.name ?? parent.name;
    const holder = holderName === parent.name ? undefined : previous?.byName.get(holderName);
    if (holder === undefined) return false;
    return declarationsOf(holder)?.children.some((each) => each.name === name) === true;
  }
}

/** @returns the child, and the valid declaration that its settings come from. */
function resolve(
  parent: StackConfig,
  declaration: Declaration,
  duplicates: readonly Declaration[],
  { agentNamespace, memos, previous }: TreeInput,
): { readonly child: ChildConfig; readonly source: Declaration | undefined } {
  const result = memos.call(configure, declaration, parent, agentNamespace);
  const problems = [
    ...(result.ok ? [] : result.problems),
    ...duplicates.map(({ name, where }) => ({
      where,
      what: `stack ${name} is also declared by ${declaration.where}`,
      expected: "a unique name",
    })),
  ];
  if (result.ok && problems.length === 0) return { child: result.value, source: declaration };
  // The last valid declaration is resolved again, because the parent's settings may have changed.
  const hasSameParent = previous?.byName.get(declaration.name)?.parent?.name === parent.name;
  const source = hasSameParent ? previous.lastGood.get(declaration.name) : undefined;
  const kept = source && memos.call(configure, source, parent, agentNamespace);
  const hasLastGood = kept?.ok === true;
  const child = hasLastGood ? kept.value : placeholderOf(parent, declaration);
  return {
    child: { ...child, parent: { ...child.parent, invalid: { problems, hasLastGood } } },
    source: hasLastGood ? source : undefined,
  };
}

function configure(
  declaration: Declaration,
  parent: StackConfig,
  agentNamespace: string,
): Parsed<ChildConfig> {
  if (declaration.problems.length > 0) return { ok: false, problems: declaration.problems };
  const own = parseSpec(declaration, parent.source.url);
  if (!own.ok) return own;
  const declared = { declaration, own: own.value };
  const child = inherit(parent, declared);
  const problems = findRefusals({ parent, child, declared, agentNamespace });
  return problems.length > 0
    ? { ok: false, problems }
    : { ok: true, value: withRecord(child, declaration) };
}

/**
 * The settings of a child, from its state ConfigMap (`readRecordedChild`) and without Git. They are
 * enough to read its state and to prune it. If the parent no longer has the rights that the child
 * had, the result is `invalid`.
 */
export function configureRecorded(
  recorded: RecordedChild,
  parent: StackConfig,
  agentNamespace: string,
): ChildConfig {
  const declaration = declarationOf(recorded);
  const result = configure(declaration, parent, agentNamespace);
  if (result.ok) return result.value;
  const child = placeholderOf(parent, declaration);
  const invalid = { problems: result.problems, hasLastGood: false };
  return { ...child, parent: { ...child.parent, invalid } };
}

function withRecord(child: ChildConfig, declaration: Pick<Declaration, "spec">): ChildConfig {
  return { ...child, parent: { ...child.parent, record: recordOf(child, declaration) } };
}

/** A stack with only its parent's settings, which stands for an invalid declaration in the status. */
function placeholderOf(parent: StackConfig, invalid: Declaration): ChildConfig {
  const declaration = { ...invalid, spec: {} };
  const own = parseSpec(declaration, parent.source.url);
  invariant(own.ok, "an empty declaration with a valid name is valid");
  const child = inherit(parent, { declaration, own: own.value });
  // Its record must be valid, and must not let anything be pruned with settings that nobody chose.
  const prune = { ...child.prune, isEnabled: false };
  return withRecord({ ...child, prune }, { spec: { source: { path: "(unknown)" } } });
}
