import { SecretValues } from "../../manifests/inputs/secret-values.ts";
import { groupBy } from "../../model/base/group-by.ts";
import { invariant } from "../../model/base/invariant.ts";
import type { Memos } from "../../model/base/memoize.ts";
import type { Parsed, Problem } from "../../model/base/problem.ts";
import type { JsonObject } from "../../model/object/json.ts";
import type { RecordedChild } from "../../plan/inventory/child-record.ts";
import type { ChildInfo, StackConfig } from "../agent-config.ts";
import { type ConvertedDeclarations, convertDeclarations } from "./conversion.ts";
import { withDataObjects } from "./data-objects.ts";
import {
  type ChildOrigin,
  type Declaration,
  type Declarations,
  mayBeDeclaredIn,
  mayBeUnreadable,
  scanUnreadDeclaration,
} from "./declarations.ts";
import { holdEmptiedSet } from "./emptied-set.ts";
import { isFolderDeclaration } from "./folders.ts";
import { baseOf, type ChildConfig, inherit } from "./inheritance.ts";
import { declaresChildren, type NameInput, StackNames } from "./names.ts";
import { findPermissionErrors } from "./permissions.ts";
import { declarationOf, recordOf, restoreDeclaration } from "./record.ts";
import { ToolObjects } from "./references.ts";
import { indexFormerNames } from "./renames.ts";
import { parseSpec } from "./spec.ts";
import { asRemoved } from "./undeclared.ts";

export { declaresChildren, rootNameOf } from "./names.ts";

/** The children of one parent. */
export interface Children extends Pick<ConvertedDeclarations, "leftOut" | "warnings"> {
  /**
   * The children with a usable name. An invalid one has `parent.invalid`, a removed one
   * `parent.isRemoved`.
   */
  readonly stacks: readonly ChildConfig[];
  /** The declarations, valid or not. */
  readonly declared: readonly Declaration[];
  /** Declarations that produce no stack: their name is invalid or in use, or a limit is reached. */
  readonly rejected: readonly Problem[];
  /** Whether a stack that is not in `stacks` is certainly not declared. */
  readonly isComplete: boolean;
  /**
   * Whether the given child is certainly not declared. A broken declaration prevents the removal only
   * of the children that it may refer to.
   */
  readonly isUndeclared: (child: ChildOrigin) => boolean;
}

/** The top-level stacks of the configuration file, and all their descendants. */
export interface StackTree {
  /** The top-level stacks, then their children, level by level. */
  readonly stacks: readonly StackConfig[];
  /** By the parent's name. A parent whose declarations are unknown has no entry. */
  readonly children: ReadonlyMap<string, Children>;
  readonly byName: ReadonlyMap<string, StackConfig>;
  /** The last valid declaration of each child. */
  readonly lastGood: ReadonlyMap<string, Declaration>;
  /** The objects of Flux and Argo CD that the declarations were converted with. */
  readonly toolObjects?: ToolObjects;
}

interface TreeInput extends NameInput {
  readonly agentNamespace: string;
  /** Memoizes across builds, so an unchanged declaration yields the identical settings object. */
  readonly memos: Memos;
  /** The result of the previous build. Its children keep their names and their last valid settings. */
  readonly previous?: StackTree | undefined;
  /** Whether a parent is still reading its first commit. */
  readonly isStarting?: (parent: StackConfig) => boolean;
}

export function buildStackTree(input: TreeInput): StackTree {
  const { configured, previous, declarationsOf } = input;
  function index(stacks: readonly StackConfig[], last: ToolObjects | undefined): ToolObjects {
    const found = new ToolObjects(
      stacks.filter((each) => declaresChildren(each) && each.parent?.isRemoved !== true),
      declarationsOf,
      input.isStarting,
    );
    return last?.equals(found) === true ? last : found;
  }
  // A Flux or Argo CD object may refer to an object in a stack that this build adds or removes, so
  // build again until the index of objects stops changing.
  let toolObjects = index(previous?.stacks ?? configured, previous?.toolObjects);
  for (let round = 1; ; round += 1) {
    const tree = new TreeBuilder(input, toolObjects).build();
    const found = index(tree.stacks, toolObjects);
    if (found === toolObjects || round === ROUNDS_MAX) return { ...tree, toolObjects };
    toolObjects = found;
  }
}

/** Each round finds at least one more level of stacks, and `children.limit.depth` is at most 32. */
const ROUNDS_MAX = 33;

const NO_DECLARATIONS: Declarations = { children: [], isComplete: true };

/** The children of one parent, while they are being found. */
interface FoundChildren extends Children {
  readonly stacks: ChildConfig[];
}

class TreeBuilder {
  readonly #input: TreeInput;
  readonly #toolObjects: ToolObjects;
  readonly #names: StackNames;
  readonly #stacks: StackConfig[];
  readonly #children = new Map<string, FoundChildren>();
  readonly #lastGood = new Map<string, Declaration>();
  readonly #recordsByParent: ReadonlyMap<string, readonly RecordedChild[]>;

  constructor(input: TreeInput, toolObjects: ToolObjects) {
    const { configured, previous, states } = input;
    const configuredByName = new Map(configured.map((each) => [each.name, each]));
    const records = [...(states?.values() ?? [])].filter((each) => each !== "foreign");
    this.#input = input;
    this.#toolObjects = toolObjects;
    this.#names = new StackNames(
      input,
      (name) => configuredByName.get(name) ?? previous?.byName.get(name),
    );
    this.#stacks = [...configured];
    this.#recordsByParent = groupBy(records, ({ parent }) => parent);
  }

  build(): StackTree {
    const stacks = this.#stacks;
    let readCount = 0;
    for (const parent of stacks) {
      // Add all declared children before undeclared ones, because a child may have moved to another
      // parent.
      for (let next = stacks[readCount]; next !== undefined; next = stacks[readCount]) {
        this.#addDeclared(next);
        readCount += 1;
      }
      this.#addUndeclared(parent);
    }
    const byName = new Map(stacks.map((each) => [each.name, each]));
    return { stacks, children: this.#children, lastGood: this.#lastGood, byName };
  }

  #addDeclared(parent: StackConfig): void {
    if (!declaresChildren(parent)) return;
    const declarations = this.#declarationsOf(parent);
    if (declarations === undefined) return;
    const names = this.#names;
    const groups = groupBy(
      this.#withoutUnreadableFolders(declarations, parent),
      ({ name }) => name,
    );
    const findFormerName = indexFormerNames(
      this.#recordsOf(parent).flatMap((each) =>
        groups.has(each.name) ? [] : this.#configureRecorded(each, parent),
      ),
      this.#input.states,
    );
    const found: ChildConfig[] = [];
    const rejected = [...(declarations.problems ?? [])];
    const unusable: Declaration[] = [];
    // Existing children come first, so that a limit rejects the new ones.
    const byName = [...groups.values()].toSorted(
      (a, b) => Number(names.isNew(a[0]?.name)) - Number(names.isNew(b[0]?.name)),
    );
    for (const [declaration, ...duplicates] of byName) {
      if (declaration === undefined) continue;
      if (names.isNew(declaration.name) && isFolderOfInvalid(declaration, found)) continue;
      const problem = names.claim(parent, declaration);
      if (problem !== undefined) {
        rejected.push(problem);
        unusable.push(declaration, ...duplicates);
        continue;
      }
      const { child, source } = resolveChild(parent, declaration, duplicates, this.#input);
      const formerName = findFormerName(child);
      found.push(formerName === undefined ? child : withChildInfo(child, { formerName }));
      if (source !== undefined) this.#lastGood.set(child.name, source);
    }
    const isComplete = declarations.isComplete && rejected.length === 0;
    const isUndeclared = this.#buildUndeclaredCheck(declarations, unusable);
    const { children: declared, leftOut = [], warnings = [] } = declarations;
    const children = {
      stacks: [],
      declared,
      rejected,
      isComplete,
      isUndeclared,
      leftOut,
      warnings,
    };
    this.#children.set(parent.name, children);
    for (const child of found.toSorted((a, b) => (a.name < b.name ? -1 : 1))) {
      this.#add(child, children);
    }
  }

  #declarationsOf(parent: StackConfig): ConvertedDeclarations | undefined {
    if (parent.parent?.isRemoved === true) return NO_DECLARATIONS;
    const { declarationsOf, memos } = this.#input;
    const found = declarationsOf(parent);
    const converted =
      found && memos.call(convertDeclarations, found, parent, this.#toolObjects, memos);
    return converted && holdEmptiedSet(converted, parent, this.#recordsOf(parent));
  }

  /**
   * While declarations are unreadable, drops the default declaration of each folder that had a Stack
   * document. The child must not fall back to the defaults because its document has a syntax error.
   */
  #withoutUnreadableFolders(
    declarations: Declarations,
    parent: StackConfig,
  ): readonly Declaration[] {
    if (declarations.isComplete) return declarations.children;
    const folders = new Set(
      this.#recordsOf(parent)
        .map((each) => this.#configureRecorded(each, parent))
        .filter(
          ({ name, source, parent: { file } }) =>
            file !== source.path && mayBeUnreadable(declarations, { name, file }),
        )
        .map(({ source }) => source.path),
    );
    return declarations.children.filter(
      (each) => !isFolderDeclaration(each) || !folders.has(each.file),
    );
  }

  #buildUndeclaredCheck(
    declarations: Declarations,
    rejected: readonly Declaration[],
  ): Children["isUndeclared"] {
    // A rejected name that has state may be a child moving to this parent. Remove no child here, or the
    // moving one would be pruned together with its former parent.
    if (rejected.some(({ name }) => (this.#input.states?.get(name) ?? "foreign") !== "foreign")) {
      return () => false;
    }
    const unread = rejected.map(({ file, name, spec }) =>
      scanUnreadDeclaration(file, JSON.stringify([name, spec])),
    );
    return (child) => !mayBeUnreadable(declarations, child) && !mayBeDeclaredIn(unread, child);
  }

  /** Adds the children that have a state ConfigMap but no declaration, as removed or as invalid. */
  #addUndeclared(parent: StackConfig): void {
    const children = this.#children.get(parent.name);
    if (children === undefined) return;
    for (const recorded of this.#recordsOf(parent)) {
      if (!this.#names.claimUndeclared(recorded.name)) continue;
      if (children.isUndeclared(this.#input.memos.call(declarationOf, recorded))) {
        this.#add(asRemoved(this.#configureRecorded(recorded, parent), this.#children), children);
        continue;
      }
      const unread = unreadDeclarationOf(recorded);
      // An ApplicationSet's declarations are generated and cannot be unreadable, so report its own
      // errors.
      const hasCause = parent.applicationSet !== undefined && children.rejected.length > 0;
      const declaration = hasCause ? { ...unread, problems: children.rejected } : unread;
      const { child, source } = resolveChild(parent, declaration, [], this.#input);
      this.#add(child, children);
      if (source !== undefined) this.#lastGood.set(child.name, source);
    }
  }

  #add(child: ChildConfig, children: FoundChildren): void {
    const hasFormerChildren = !declaresChildren(child) && this.#recordsByParent.has(child.name);
    const { memos, declarationsOf } = this.#input;
    const stack = withDataObjects(
      hasFormerChildren ? withChildInfo(child, { hasFormerChildren }) : child,
      { stacks: this.#stacks, declarationsOf, memos },
    );
    children.stacks.push(stack);
    this.#stacks.push(stack);
  }

  #recordsOf({ name, renamedFrom }: StackConfig): readonly RecordedChild[] {
    return [name, ...renamedFrom].flatMap((each) => this.#recordsByParent.get(each) ?? []);
  }

  #configureRecorded(recorded: RecordedChild, parent: StackConfig): ChildConfig {
    const { agentNamespace, memos } = this.#input;
    return memos.call(configureRecorded, recorded, parent, agentNamespace);
  }
}

/**
 * Whether a folder belongs to a sibling with an invalid declaration, such as one with a misspelled
 * path. It must not be applied twice.
 */
function isFolderOfInvalid({ file }: Declaration, siblings: readonly ChildConfig[]): boolean {
  return siblings.some(
    ({ parent, source }) => parent.invalid !== undefined && source.path === file,
  );
}

function withChildInfo(child: ChildConfig, changes: Partial<ChildInfo>): ChildConfig {
  return { ...child, parent: { ...child.parent, ...changes } };
}

/** A placeholder for a child's missing declaration, while some declarations cannot be read. */
function unreadDeclarationOf(recorded: RecordedChild): Declaration {
  const declaration = declarationOf(recorded);
  const what = `the declaration of stack ${recorded.name} is missing or cannot be read`;
  const expected = `no invalid file, unknown kind or rejected declaration in stack ${recorded.parent}`;
  return { ...declaration, problems: [{ where: declaration.where, what, expected }] };
}

/** @returns the child, and the valid declaration that its settings come from. */
function resolveChild(
  parent: StackConfig,
  declaration: Declaration,
  duplicates: readonly Declaration[],
  input: TreeInput,
): { readonly child: ChildConfig; readonly source: Declaration | undefined } {
  const { agentNamespace, memos, previous } = input;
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
  const lastGoodResult = source && memos.call(configure, source, parent, agentNamespace);
  const cause = { problems, ...(isWaiting(declaration, previous) && { isWaiting: true as const }) };
  if (lastGoodResult?.ok === true) {
    return {
      child: withChildInfo(lastGoodResult.value, { invalid: { ...cause, hasLastGood: true } }),
      source,
    };
  }
  const { child = placeholderOf(parent, declaration), ...origin } =
    restoreFromState(parent, declaration.name, input) ?? {};
  const invalid = { ...cause, hasLastGood: false, ...origin };
  return { child: withChildInfo(child, { invalid }), source: undefined };
}

/**
 * Whether the declaration only waits for starting stacks. Once it has been reported as an error, it
 * does not go back to waiting when another stack starts.
 */
function isWaiting(declaration: Declaration, previous: StackTree | undefined): boolean {
  const { invalid } = previous?.byName.get(declaration.name)?.parent ?? {};
  return declaration.isWaiting === true && (invalid === undefined || invalid.isWaiting === true);
}

/** The settings of a child's last valid declaration, from its state and under its parent's current limits. */
function restoreFromState(
  parent: StackConfig,
  name: string,
  { agentNamespace, memos, states }: TreeInput,
): { readonly child: ChildConfig; readonly restored: "complete" | "partial" } | undefined {
  const recorded = states?.get(name) ?? "foreign";
  if (recorded === "foreign" || recorded.parent !== parent.name) return undefined;
  const found = memos.call(restoreDeclaration, recorded);
  if (found === undefined) return undefined;
  const result = memos.call(configure, found.declaration, parent, agentNamespace);
  if (!result.ok) return undefined;
  // Keep the stored record. A record rebuilt from the restored settings would lose `isPartial`.
  const { root, settings } = recorded;
  const child = withChildInfo(result.value, { record: { parent: parent.name, root, settings } });
  return { child, restored: found.isPartial ? "partial" : "complete" };
}

function configure(
  declaration: Declaration,
  parent: StackConfig,
  agentNamespace: string,
): Parsed<ChildConfig> {
  if (declaration.problems.length > 0) return { ok: false, problems: declaration.problems };
  const own = parseSpec(declaration, parent.source.url);
  if (!own.ok) return new SecretValues(declaration.object?.secrets ?? []).maskMessages(own);
  const declared = { declaration, own: own.value };
  const child = inherit(parent, declared);
  const problems = findPermissionErrors({
    parent: baseOf(parent, declaration),
    child,
    declared,
    agentNamespace,
  });
  return problems.length > 0
    ? { ok: false, problems }
    : { ok: true, value: withRecord(child, declaration.spec) };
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
  if (result.ok) {
    // Do not prune unless the parent prunes too. Flux and Argo CD would otherwise never delete the
    // Kustomization or Application, and so would keep its objects.
    const { prune } = result.value;
    const isEnabled = prune.isEnabled && parent.prune.isEnabled;
    return { ...result.value, prune: { ...prune, isEnabled } };
  }
  const child = placeholderOf(parent, declaration);
  const invalid = { problems: result.problems, hasLastGood: false };
  return withChildInfo(child, { invalid });
}

function withRecord(child: ChildConfig, spec: JsonObject | undefined): ChildConfig {
  return withChildInfo(child, { record: recordOf(child, spec) });
}

/** A stack with only its parent's settings, which stands for an invalid declaration in the status. */
function placeholderOf(parent: StackConfig, invalid: Declaration): ChildConfig {
  const declaration = { ...invalid, spec: {} };
  const own = parseSpec(declaration, parent.source.url);
  invariant(own.ok, "an empty declaration with a valid name is valid");
  const child = inherit(parent, { declaration, own: own.value });
  // Record that pruning is off, because these settings are guesses and come from no declaration.
  const prune = { ...child.prune, isEnabled: false };
  return withRecord({ ...child, prune }, undefined);
}
