import { profileOf } from "../catalogue/profiles/profiles.ts";
import type { ChildInfo, StackConfig } from "../config/agent-config.ts";
import { SecretValues } from "../manifests/inputs/secret-values.ts";
import { invariant } from "../model/base/invariant.ts";
import { haveSameItems, type Memos } from "../model/base/memoize.ts";
import type { Parsed, Problem } from "../model/base/problem.ts";
import type { JsonObject } from "../model/object/json.ts";
import type { RecordedChild } from "../state/records/child-record.ts";
import type { ArgoInput } from "./conversion/argo-index.ts";
import { type ConvertedDeclarations, convertDeclarations } from "./conversion/conversion.ts";
import { ToolObjectIndex } from "./conversion/references.ts";
import { awaitsClusterSecret, guardApplicationSet } from "./conversion/set-guards.ts";
import { asRemoved } from "./conversion/undeclared.ts";
import {
  type ChildOrigin,
  type Declaration,
  type Declarations,
  mayBeDeclaredIn,
  mayBeUnreadable,
  scanUnreadDeclaration,
} from "./declarations/declarations.ts";
import { isFolderDeclaration, withFolderName } from "./declarations/folders.ts";
import { parseSpec, refuseLooseIdentities } from "./declarations/spec.ts";
import { withDataObjects } from "./settings/data-objects.ts";
import {
  EnvironmentAdmission,
  explainKeptEnvironment,
  isClosed,
  warnOfRefusals,
  withClosing,
} from "./settings/environments.ts";
import { prunesByItself } from "./settings/holds.ts";
import { type ChildConfig, inherit, inheritableSettingsOf } from "./settings/inheritance.ts";
import { declaresChildren, type NameInput, StackNames } from "./settings/names.ts";
import { findAllowedNamespace, findPermissionErrors } from "./settings/permissions.ts";
import {
  listRecordedEnvironments,
  recordedDeclarationOf,
  recordOf,
  restoreDeclaration,
  restoreFailingSet,
} from "./settings/record.ts";
import { indexFormerNames } from "./settings/renames.ts";

/** The children of one parent. */
export interface Children extends Pick<ConvertedDeclarations, "leftOut" | "warnings"> {
  /**
   * The children with a usable name. An invalid one has `parent.invalid`, a removed one
   * `parent.isRemoved`.
   */
  readonly stacks: readonly ChildConfig[];
  /** The declarations, valid or not. */
  readonly declarations: readonly Declaration[];
  /**
   * Errors that belong to no child, such as a syntax error, an unusable name or an exceeded limit.
   */
  readonly rejected: readonly Problem[];
  /** By `pullRequestKey`: why a set's pull request is not deployed. */
  readonly refusedPullRequests?: ReadonlyMap<string, string>;
  /** Whether every declaration was read and none was rejected. */
  readonly isComplete: boolean;
  /**
   * Whether the given child is certainly not declared. False if an unreadable or rejected
   * declaration may refer to it.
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
  readonly toolObjects?: ToolObjectIndex;
}

export interface TreeInput extends NameInput, Pick<ArgoInput, "liveArgoOf"> {
  readonly agentNamespace: string;
  /** Memoizes across builds, so an unchanged declaration yields the identical settings object. */
  readonly memos: Memos;
  /**
   * The result of the previous build. Its children keep their names and their last valid settings.
   */
  readonly previous?: StackTree | undefined;
  /** Whether a parent is still reading its first commit. */
  readonly isStarting?: (parent: StackConfig) => boolean;
  /** Whether a parent that has no declarations is not about to get any. */
  readonly isStalled?: (parent: StackConfig) => boolean;
  /** Whether an Application was valid with this declaration while its project was known. */
  readonly isAdmitted?: (declaration: Declaration) => boolean;
}

export function buildStackTree(input: TreeInput): StackTree {
  const tree = buildWithToolObjects(input);
  // Name conflicts are checked against the previous tree, which may be outdated. So if a child was
  // rejected, build again from the new tree.
  const hasRejected = [...tree.children.values()].some(({ rejected }) => rejected.length > 0);
  return hasRejected ? buildWithToolObjects({ ...input, previous: tree }) : tree;
}

function buildWithToolObjects(input: TreeInput): StackTree {
  const { configured, previous } = input;
  // A Flux or Argo CD object may refer to an object in a stack that this build adds or removes, so
  // build again until the index of objects stops changing.
  let toolObjects = indexToolObjects(previous?.stacks ?? configured, input, previous?.toolObjects);
  for (let round = 1; ; round += 1) {
    const tree = new TreeBuilder(input, toolObjects).build();
    const newIndex = indexToolObjects(tree.stacks, input, toolObjects);
    if (newIndex === toolObjects || round === ROUNDS_MAX) return { ...tree, toolObjects };
    toolObjects = newIndex;
  }
}

function indexToolObjects(
  stacks: readonly StackConfig[],
  input: Omit<TreeInput, "configured">,
  previousIndex?: ToolObjectIndex,
): ToolObjectIndex {
  const newIndex = new ToolObjectIndex(
    stacks.filter((each) => declaresChildren(each) && each.parent?.isRemoved !== true),
    input.declarationsOf,
    input.isStarting,
    input,
  );
  return previousIndex?.equals(newIndex) === true ? previousIndex : newIndex;
}

/** So few declarations are converted in milliseconds. */
const PRELOAD_COUNT = 50;

/**
 * Short calls that, in their order, configure the children of a parent's next declarations into `input.memos`.
 * Then `buildStackTree` finds them there, instead of doing all of that work in one step.
 */
export function* listPreloads(
  name: string,
  next: Declarations,
  input: Omit<TreeInput, "configured">,
): Generator<() => void> {
  const { agentNamespace, memos, previous } = input;
  const parent = previous?.byName.get(name);
  if (previous === undefined || parent === undefined) return;
  const { children = [] } = input.declarationsOf(parent) ?? {};
  if (next.children.length <= PRELOAD_COUNT || haveSameItems(children, next.children)) return;
  const objects = indexToolObjects(previous.stacks, {
    ...input,
    declarationsOf: (each) => (each === parent ? next : input.declarationsOf(each)),
  });
  for (let start = 0; start < next.children.length; start += PRELOAD_COUNT) {
    const part = { ...next, children: next.children.slice(start, start + PRELOAD_COUNT) };
    yield () => convertDeclarations(part, parent, objects, memos);
  }
  for (const each of convertDeclarations(next, parent, objects, memos).children) {
    yield () => memos.call(configureChild, each, parent, agentNamespace);
  }
}

/** Each round finds at least one more level of stacks, and `children.limit.depth` is at most 32. */
const ROUNDS_MAX = 33;

const NO_DECLARATIONS: Declarations = { children: [], isComplete: true };

/** The children of one parent, while they are being found. */
interface MutableChildren extends Children {
  readonly stacks: ChildConfig[];
}

class TreeBuilder {
  readonly #input: TreeInput;
  readonly #toolObjects: ToolObjectIndex;
  readonly #names: StackNames;
  readonly #stacks: StackConfig[];
  readonly #children = new Map<string, MutableChildren>();
  readonly #lastGood = new Map<string, Declaration>();
  readonly #recordsByParent: ReadonlyMap<string, readonly RecordedChild[]>;

  constructor(input: TreeInput, toolObjects: ToolObjectIndex) {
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
    this.#recordsByParent = Map.groupBy(records, ({ parent }) => parent);
  }

  build(): StackTree {
    const stacks = this.#stacks;
    let visitedCount = 0;
    // Both loops append children to `stacks`, and go on to visit them.
    for (const parent of stacks) {
      // Add all declared children before undeclared ones, because a child may have moved to another
      // parent.
      for (let next = stacks[visitedCount]; next !== undefined; next = stacks[visitedCount]) {
        this.#addDeclared(next);
        visitedCount += 1;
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
    const declarationsByName = Map.groupBy(
      this.#withoutFallbackFolderDeclarations(declarations, parent),
      ({ name }) => name,
    );
    const findFormerName = indexFormerNames(
      this.#recordsOf(parent).flatMap((each) =>
        declarationsByName.has(each.name) ? [] : this.#configureRecorded(each, parent),
      ),
      this.#input.states,
    );
    const childStacks: ChildConfig[] = [];
    const rejected = [...(declarations.problems ?? [])];
    const rejectedDeclarations: Declaration[] = [];
    const admission = new EnvironmentAdmission(parent, declarations, names, this.#input.states);
    // Existing children come first, so that a limit rejects the new ones.
    const existingFirst = [...declarationsByName.values()].toSorted(
      (a, b) => Number(names.isNew(a[0]?.name)) - Number(names.isNew(b[0]?.name)),
    );
    for (const sameName of existingFirst) {
      const [declaration, ...duplicates] = admission.select(sameName);
      if (declaration === undefined) continue;
      if (names.isNew(declaration.name) && isFolderOfInvalidSibling(declaration, childStacks)) {
        continue;
      }
      const problem = admission.claimUnlessReserved(declaration);
      if (problem !== undefined) {
        rejected.push(problem);
        rejectedDeclarations.push(declaration, ...duplicates);
        continue;
      }
      const { child, lastGood } = resolveChild(parent, declaration, duplicates, this.#input);
      const formerName = findFormerName(child);
      childStacks.push(formerName === undefined ? child : withChildInfo(child, { formerName }));
      if (lastGood !== undefined) this.#lastGood.set(child.name, lastGood);
    }
    const isComplete = declarations.isComplete && rejected.length === 0;
    const isUndeclared = buildUndeclaredCheck(
      declarations,
      rejectedDeclarations,
      this.#input.states,
    );
    const { leftOut = [], warnings = [] } = declarations;
    const children = {
      stacks: [],
      declarations: declarations.children,
      rejected,
      isComplete,
      isUndeclared,
      leftOut,
      warnings: [...warnings, ...warnOfRefusals(parent, admission.refused)],
      ...admission.result,
    };
    this.#children.set(parent.name, children);
    for (const child of childStacks.toSorted((a, b) => (a.name < b.name ? -1 : 1))) {
      this.#add(child, parent, children);
    }
  }

  #declarationsOf(parent: StackConfig): ConvertedDeclarations | undefined {
    if (parent.parent?.isRemoved === true) return NO_DECLARATIONS;
    const { declarationsOf, memos, previous } = this.#input;
    const declarations = declarationsOf(parent);
    if (declarations === undefined) return undefined;
    const toolObjects = this.#toolObjects;
    const records = this.#recordsOf(parent);
    const isNew = records.length === 0 && !previous?.children.get(parent.name)?.stacks.length;
    if (isNew && awaitsClusterSecret(declarations, parent, toolObjects.isComplete)) {
      return undefined;
    }
    const converted = memos.call(convertDeclarations, declarations, parent, toolObjects, memos);
    return guardApplicationSet(converted, parent, records);
  }

  /**
   * While declarations are unreadable, drops the default declaration of each folder that had a
   * Stack document. The child must not fall back to the defaults because its document has a syntax
   * error.
   */
  #withoutFallbackFolderDeclarations(
    declarations: Declarations,
    parent: StackConfig,
  ): readonly Declaration[] {
    if (declarations.isComplete) return declarations.children;
    const foldersWithUnreadableDocument = new Set(
      this.#recordsOf(parent)
        .map((each) => this.#configureRecorded(each, parent))
        .filter(
          ({ name, source, parent: { file } }) =>
            file !== source.path && mayBeUnreadable(declarations, { name, file }),
        )
        .map(({ source }) => source.path),
    );
    return declarations.children.filter(
      (each) => !isFolderDeclaration(each) || !foldersWithUnreadableDocument.has(each.file),
    );
  }

  /** Adds the children that have a state ConfigMap but no declaration, as removed or as invalid. */
  #addUndeclared(parent: StackConfig): void {
    const children = this.#children.get(parent.name);
    if (children === undefined) return this.#addUnread(parent);
    for (const recorded of this.#recordsOf(parent)) {
      if (!this.#names.claimUndeclared(recorded.name)) continue;
      const origin = this.#input.memos.call(recordedDeclarationOf, recorded);
      const declarations = this.#input.declarationsOf(parent);
      const keptBecause = explainKeptEnvironment(declarations, children, origin);
      if (
        isClosed(origin, declarations) ||
        (keptBecause === undefined && children.isUndeclared(origin))
      ) {
        const removed = withClosing(this.#configureRecorded(recorded, parent), declarations);
        const renamedTo = this.#findSuccessorWithoutPrune(removed)?.name;
        this.#add(asRemoved(removed, parent, this.#children, renamedTo), parent, children);
        continue;
      }
      const unread = unreadDeclarationOf(recorded, keptBecause);
      // An ApplicationSet generates its declarations, so "cannot be read" would be misleading.
      // Report the ApplicationSet's own errors instead.
      const hasGeneratorErrors =
        parent.applicationSet !== undefined && children.rejected.length > 0;
      const declaration = hasGeneratorErrors ? { ...unread, problems: children.rejected } : unread;
      const { child, lastGood } = resolveChild(parent, declaration, [], this.#input);
      this.#add(child, parent, children);
      if (lastGood !== undefined) this.#lastGood.set(child.name, lastGood);
    }
  }

  /** Adds the children that have a state ConfigMap, if their parent cannot read its declarations. */
  #addUnread(parent: StackConfig): void {
    const isStalled = parent.parent?.invalid?.isParentUnread ?? this.#input.isStalled?.(parent);
    if (isStalled !== true) return;
    for (const recorded of this.#recordsOf(parent)) {
      if (!this.#names.claimUndeclared(recorded.name)) continue;
      const { problems } = unreadDeclarationOf(recorded);
      const flags = { hasLastGood: false, isWaiting: true, isParentUnread: true } as const;
      const child = this.#configureRecorded(recorded, parent);
      this.#add(withChildInfo(child, { invalid: { problems, ...flags } }), parent);
    }
  }

  /** The stack, under any parent, that the removed child was renamed to, if that stack does not prune. */
  #findSuccessorWithoutPrune(removed: ChildConfig): StackConfig | undefined {
    if (!removed.prune.isEnabled) return undefined;
    const findFormerName = indexFormerNames([removed], this.#input.states);
    return this.#stacks.find(
      (each) =>
        !prunesByItself(each) &&
        (each.parent?.isRemoved ?? each.parent?.invalid) === undefined &&
        findFormerName(each) !== undefined,
    );
  }

  #add(child: ChildConfig, parent: StackConfig, children?: MutableChildren): void {
    const hasFormerChildren = !declaresChildren(child) && this.#recordsByParent.has(child.name);
    const { memos, declarationsOf } = this.#input;
    const inContext = this.#toolObjects.argo.withContext(child, parent, declarationsOf(parent));
    const stack = withDataObjects(
      hasFormerChildren ? withChildInfo(inContext, { hasFormerChildren }) : inContext,
      { stacks: this.#stacks, declarationsOf, memos },
    );
    children?.stacks.push(stack);
    this.#stacks.push(stack);
  }

  #recordsOf({ name, renamedFrom }: StackConfig): readonly RecordedChild[] {
    return [name, ...renamedFrom].flatMap((each) => this.#recordsByParent.get(each) ?? []);
  }

  #configureRecorded(recorded: RecordedChild, parent: StackConfig): ChildConfig {
    const { agentNamespace, memos } = this.#input;
    return memos.call(childConfigFromRecord, recorded, parent, agentNamespace);
  }
}

/**
 * Whether an invalid sibling still uses this folder through its earlier settings, for example after
 * a typo in its path. The folder must not be applied twice.
 */
function isFolderOfInvalidSibling(
  { file }: Declaration,
  siblings: readonly ChildConfig[],
): boolean {
  return siblings.some(
    ({ parent, source }) => parent.invalid !== undefined && source.path === file,
  );
}

function withChildInfo(child: ChildConfig, changes: Partial<ChildInfo>): ChildConfig {
  return { ...child, parent: { ...child.parent, ...changes } };
}

/** A placeholder for a child's missing declaration, while some declarations cannot be read. */
function unreadDeclarationOf(recorded: RecordedChild, keptBecause?: string): Declaration {
  const declaration = recordedDeclarationOf(recorded);
  if (keptBecause !== undefined) {
    const what = `the environment stays as it is: ${keptBecause}`;
    return { ...declaration, problems: [{ where: declaration.where, what, expected: "" }] };
  }
  const what = `the declaration of stack ${recorded.name} is missing or cannot be read`;
  const expected = `no invalid file, unknown kind or rejected declaration in stack ${recorded.parent}`;
  return { ...declaration, problems: [{ where: declaration.where, what, expected }] };
}

/**
 * Configures a child from its declaration. If that is invalid, it falls back to the last valid
 * declaration, then to the state ConfigMap, then to a placeholder.
 *
 * @returns the child, and the valid declaration that its settings come from (`lastGood`), if any.
 */
function resolveChild(
  parent: StackConfig,
  declaration: Declaration,
  duplicates: readonly Declaration[],
  input: TreeInput,
): { readonly child: ChildConfig; readonly lastGood: Declaration | undefined } {
  const { agentNamespace, memos, previous } = input;
  const result = memos.call(configureChild, declaration, parent, agentNamespace);
  const problems = [
    ...(result.ok ? [] : result.problems),
    ...duplicates.map(({ name, where }) => ({
      where,
      what: `stack ${name} is also declared by ${declaration.where}`,
      expected: "a unique name",
    })),
  ];
  if (result.ok && problems.length === 0) return { child: result.value, lastGood: declaration };
  // The last valid declaration is resolved again, because the parent's settings may have changed.
  const lastGood = findLastGood(declaration.name, parent, input);
  const lastGoodResult = lastGood && memos.call(configureChild, lastGood, parent, agentNamespace);
  const failure = {
    problems,
    ...(isWaiting(declaration, previous) && { isWaiting: true as const }),
  };
  if (lastGoodResult?.ok === true) {
    return {
      child: withChildInfo(lastGoodResult.value, { invalid: { ...failure, hasLastGood: true } }),
      lastGood,
    };
  }
  const { child = placeholderChildOf(parent, declaration), ...restoration } =
    restoreFromState(parent, declaration.name, input) ?? {};
  const invalid = { ...failure, hasLastGood: false, ...restoration };
  return { child: withChildInfo(child, { invalid }), lastGood: undefined };
}

function findLastGood(
  name: string,
  parent: StackConfig,
  { isAdmitted, previous }: TreeInput,
): Declaration | undefined {
  const hasSameParent = previous?.byName.get(name)?.parent?.name === parent.name;
  const lastGood = hasSameParent ? previous.lastGood.get(name) : undefined;
  const needsAdmission = lastGood && profileOf({ parent: lastGood }).hasProject;
  return needsAdmission && isAdmitted?.(lastGood) === false ? undefined : lastGood;
}

/**
 * Whether the declaration waits for a missing object, which an unread stack may contain. A child
 * that is already reported as invalid does not go back to waiting when another stack starts.
 */
function isWaiting(declaration: Declaration, previous: StackTree | undefined): boolean {
  const { invalid } = previous?.byName.get(declaration.name)?.parent ?? {};
  return declaration.isWaiting === true && (invalid === undefined || invalid.isWaiting === true);
}

/**
 * The settings of a child's last valid declaration, from its state ConfigMap and under its parent's
 * current limits.
 */
export function restoreFromState(
  parent: StackConfig,
  name: string,
  { agentNamespace, memos, states }: Pick<TreeInput, "agentNamespace" | "memos" | "states">,
): { readonly child: ChildConfig; readonly restored: "complete" | "partial" } | undefined {
  const recorded = states?.get(name) ?? "foreign";
  if (recorded === "foreign" || recorded.parent !== parent.name) return undefined;
  const restored =
    memos.call(restoreDeclaration, recorded) ??
    (listRecordedEnvironments(name, states).length > 0
      ? memos.call(restoreFailingSet, recorded)
      : undefined);
  if (restored === undefined) return undefined;
  const result = memos.call(configureChild, restored.declaration, parent, agentNamespace);
  if (!result.ok) return undefined;
  // Keep the stored record. A record rebuilt from the restored settings would lose `isPartial`.
  const { root, settings } = recorded;
  const child = withChildInfo(result.value, { record: { parent: parent.name, root, settings } });
  return { child, restored: restored.isPartial ? "partial" : "complete" };
}

/** @param isRecord Set for settings that serve only to read a child's state and to prune it. */
function configureChild(
  declaration: Declaration,
  parent: StackConfig,
  agentNamespace: string,
  isRecord = false,
): Parsed<ChildConfig> {
  const refusals = [
    ...declaration.problems,
    ...(isRecord ? [] : refuseLooseIdentities(declaration)),
  ];
  if (refusals.length > 0) return { ok: false, problems: refusals };
  const own = parseSpec(declaration, parent.source.url);
  if (!own.ok) return new SecretValues(declaration.object?.secrets ?? []).maskMessages(own);
  const declared = { declaration: withFolderName(declaration, parent), own: own.value };
  const child = inherit(parent, declared);
  const problems = findPermissionErrors({
    parent: inheritableSettingsOf(parent, declaration),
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
 * enough to read its state and to prune it. The result is `invalid` if the record fails validation
 * or exceeds the parent's current rights.
 */
export function childConfigFromRecord(
  recorded: RecordedChild,
  parent: StackConfig,
  agentNamespace: string,
): ChildConfig {
  const declaration = recordedDeclarationOf(recorded);
  const result = configureChild(declaration, parent, agentNamespace, true);
  if (result.ok) {
    // Prune only if the parent prunes too. This matches Flux and Argo CD, where a parent that does
    // not prune keeps the child's Kustomization or Application, and so its objects.
    const { prune } = result.value;
    const isEnabled =
      prune.isEnabled && parent.prune.isEnabled && recorded.keptBecause === undefined;
    return { ...result.value, prune: { ...prune, isEnabled } };
  }
  const child = placeholderChildOf(parent, declaration);
  const invalid = { problems: result.problems, hasLastGood: false };
  return withChildInfo(child, { invalid });
}

function withRecord(child: ChildConfig, spec: JsonObject | undefined): ChildConfig {
  return withChildInfo(child, { record: recordOf(child, spec) });
}

/**
 * A stack with only its parent's settings, which stands for an invalid declaration in the status.
 */
function placeholderChildOf(parent: StackConfig, invalid: Declaration): ChildConfig {
  const declaration = { ...withFolderName(invalid, parent), spec: {} };
  const own = parseSpec(declaration, parent.source.url);
  invariant(own.ok, "an empty declaration with a valid name is valid");
  const child = inherit(parent, { declaration, own: own.value });
  // Record that pruning is off, because these settings are guesses and come from no declaration.
  const prune = { ...child.prune, isEnabled: false };
  const declaredNamespace = findAllowedNamespace(invalid, child);
  const placeholder = declaredNamespace ? withChildInfo(child, { declaredNamespace }) : child;
  return withRecord({ ...placeholder, prune }, undefined);
}

/**
 * Builds `Children.isUndeclared`. This is not a method of `TreeBuilder`, because the returned
 * closure would keep the builder in memory, and through it every earlier tree.
 */
function buildUndeclaredCheck(
  declarations: Declarations,
  rejected: readonly Declaration[],
  states: TreeInput["states"],
): Children["isUndeclared"] {
  // A rejected declaration whose name has a state ConfigMap may be a child that is moving to this
  // parent. Remove no child then, or the moving child would be pruned together with its former
  // parent.
  if (rejected.some(({ name }) => (states?.get(name) ?? "foreign") !== "foreign")) {
    return () => false;
  }
  const unread = rejected.map(({ file, name, spec }) =>
    scanUnreadDeclaration(file, JSON.stringify([name, spec])),
  );
  return (child) => !mayBeUnreadable(declarations, child) && !mayBeDeclaredIn(unread, child);
}
