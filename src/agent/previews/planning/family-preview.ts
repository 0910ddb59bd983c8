import type { Declarations } from "../../../core/children/declarations/declarations.ts";
import { buildDependsOnCheck } from "../../../core/children/dependencies.ts";
import { declaresChildren } from "../../../core/children/settings/names.ts";
import { hasPlaceholderSettings } from "../../../core/children/settings/record.ts";
import { buildStackTree, type StackTree, type TreeInput } from "../../../core/children/tree.ts";
import { rootNameOf, type StackConfig } from "../../../core/config/agent-config.ts";
import type { Footprint } from "../../../core/manifests/files/footprint.ts";
import { SourceError } from "../../../core/model/base/errors.ts";
import type { Problem } from "../../../core/model/base/problem.ts";
import { objectKey } from "../../../core/model/object/object-id.ts";
import {
  exceedsLimit,
  listDeletions,
  NO_PRUNES,
  type PruneCount,
} from "../../../core/plan/prune/limit.ts";
import type { Review } from "../../../core/report/diff/review.ts";
import { describeChangedSettings } from "../../../core/report/previews/changed-settings.ts";
import {
  describeAddedChild,
  joinReviews,
  type StackReview,
  withoutMovedOrphans,
  withoutValues,
} from "../../../core/report/previews/children.ts";
import { reviewGraph } from "../../../core/report/previews/graph.ts";
import { explainHold, findDanglingDependencies } from "../../../core/report/previews/holds.ts";
import type { SourcePort } from "../../../ports/source-port.ts";
import { resolveTree } from "../../children/tree-walk.ts";
import { ConfiguredStacks } from "../../runtime/configured-stacks.ts";
import type { Checkout } from "../../source/checkout.ts";
import { describeGraphChange } from "./graph-change.ts";
import { findMovedObjects } from "./moved-objects.ts";
import {
  type Merge,
  type Preview,
  type PreviewBaseline,
  PreviewPlanner,
  type Renders,
  reviewWithProblems,
  reviewWithSummary,
  type StacksAfterMerge,
} from "./planner.ts";
import type { Impact, RunningFamily } from "./running-family.ts";
import { mayHaveSecretSettings, type PlaceholderBase, readDeclaredInputs } from "./settings.ts";

/** The maximum number of stacks that one preview renders. */
const RENDERED_STACKS_MAX = 200;
/**
 * The maximum length of the footprint (the paths that a preview read) in a comment. A longer one is
 * replaced with the whole repository.
 */
const FOOTPRINT_LENGTH_MAX = 1_000;

export interface FamilyResult extends Preview {
  /** The review of each stack. Set if a child is affected; `review` then combines them. */
  readonly stacks?: readonly StackReview[];
  /** The paths read by stacks with a new or changed declaration. They are known only after a render. */
  readonly footprint?: Footprint;
}

/** A stack that the pull request may affect. */
interface AffectedStack extends Pick<StackReview, "name" | "change"> {
  /** Set if the stack or an ancestor follows another repository or ref, whose values must not be shown. */
  readonly hidesValues: boolean;
  readonly notes: readonly string[];
  /** The inputs of the stack's plan, or its finished preview if no plan is needed or possible. */
  readonly work:
    | Preview
    | { readonly planner: PreviewPlanner; readonly merge: Merge; readonly renders: Renders };
}

/**
 * Previews one pull request for a top-level stack and its descendants. The pull request's declarations are
 * validated as if they were merged, so a preview grants a child no extra rights.
 */
export class FamilyPreview {
  readonly #family: RunningFamily;
  readonly #merge: Merge;
  readonly #impact: Impact;
  readonly #affectedStacks: AffectedStack[] = [];
  /** What the rendered parents declare before the merge, with placeholders for secrets. */
  readonly #baseDeclarations = new Map<string, Declarations | undefined>();
  readonly #mergedCheckouts = new Map<string, Checkout>();
  readonly #footprint = new Set<string>();
  /** The sources of other repositories, which are closed at the end. */
  readonly #openedSources: SourcePort[] = [];
  /** The stacks after the merge. */
  #mergedTree: StackTree;
  /** The stacks before the merge, with the same placeholders for secrets as `#mergedTree`. */
  #baseTree: StackTree;

  constructor(family: RunningFamily, merge: Merge, impact: Impact) {
    this.#family = family;
    this.#merge = merge;
    this.#impact = impact;
    this.#mergedTree = family.tree;
    this.#baseTree = family.tree;
  }

  /** Renders all affected stacks before it plans one, because objects may move between them. @throws {AgentError} */
  async run(signal: AbortSignal): Promise<FamilyResult> {
    try {
      await this.#renderAffected(signal);
      const paths = [...this.#footprint];
      const footprint =
        encodeURIComponent(paths.join()).length > FOOTPRINT_LENGTH_MAX ? ["."] : paths;
      return { ...this.#combinePreviews(await this.#planAll(signal)), footprint };
    } finally {
      await Promise.all(this.#openedSources.map(async (each) => each.close()));
    }
  }

  /** Renders the affected stacks level by level, because each level declares the next. */
  async #renderAffected(signal: AbortSignal): Promise<void> {
    const { config } = this.#family.root.setup;
    const running = this.#family.treeInput;
    const walk = { ...running, isWanted: (each: StackConfig) => rootNameOf(each) === config.name };
    const mergedTree = await resolveTree(walk, async (stack, tree) => {
      if (signal.aborted) return undefined;
      this.#setMergedTree(tree, running);
      if (stack.parent === undefined) await this.#addIfAffected(config, config);
      else await this.#addIfAffected(stack, this.#family.tree.byName.get(stack.name));
      const { declarations } = this.#mergedCheckouts.get(stack.name) ?? {};
      return declaresChildren(stack) ? declarations : undefined;
    });
    this.#setMergedTree(mergedTree, running);
  }

  #setMergedTree(tree: StackTree, running: TreeInput): void {
    if (tree === this.#mergedTree) return;
    this.#mergedTree = tree;
    if (!this.#family.stacks.some(mayHaveSecretSettings)) return;
    this.#baseTree = buildStackTree({
      ...running,
      declarationsOf: (each) =>
        this.#baseDeclarations.get(each.name) ?? running.declarationsOf(each),
    });
  }

  async #addIfAffected(stack: StackConfig, running: StackConfig | undefined): Promise<void> {
    const { name } = stack;
    const change = findChange(running, stack);
    // A render of a set has no environments, so they would look removed.
    if (change === undefined || stack.parent?.environment !== undefined) return;
    const isTouched = this.#impact.touchedStacks.has(name);
    if (hasInvalidDeclaration(stack)) return this.#addInvalid(stack, running, change);
    const notes = describeDeclarationChange(
      change,
      this.#withPlaceholderSecrets(running) ?? stack,
      stack,
      this.#mergedTree,
    );
    const hasDeclarationChange = change !== "changed" || notes.length > 0;
    if (!isTouched && !hasDeclarationChange) return;
    const work =
      change === "removed" || this.#affectedStacks.length < RENDERED_STACKS_MAX
        ? await this.#render(stack, running, hasDeclarationChange)
        : { review: reviewWithSummary(`not previewed: over ${RENDERED_STACKS_MAX} stacks`) };
    if (hasDeclarationChange && change !== "removed") this.#addFootprint(stack);
    const hidesValues =
      followsOtherSource(stack, this.#mergedTree) || followsOtherSource(running, this.#family.tree);
    this.#affectedStacks.push({ name, change, hidesValues, notes, work });
  }

  #withPlaceholderSecrets(running: StackConfig | undefined): StackConfig | undefined {
    if (running === undefined || !mayHaveSecretSettings(running)) return running;
    return this.#baseTree.byName.get(running.name) ?? running;
  }

  /**
   * Records the paths that a stack reads. If the render failed or the stack has `children.folders`,
   * it records the whole repository, because any commit may then change the result.
   */
  #addFootprint(stack: StackConfig): void {
    if (!this.#family.isOnBranch(stack)) return;
    const hasFolders = (stack.children?.folders.length ?? 0) > 0;
    const footprint = hasFolders ? undefined : this.#mergedCheckouts.get(stack.name)?.footprint;
    for (const path of footprint ?? ["."]) this.#footprint.add(path);
  }

  /**
   * Adds a child with an invalid declaration, if the declaration has a new error or the pull
   * request changes the child's files.
   */
  #addInvalid(
    { name, parent }: StackConfig,
    running: StackConfig | undefined,
    change: AffectedStack["change"],
  ): void {
    const { problems = [] } = parent?.invalid ?? {};
    const hasNewProblem = findNewProblems(problems, running?.parent?.invalid?.problems).length > 0;
    if (!hasNewProblem && !this.#impact.touchedStacks.has(name)) return;
    const hidesValues = followsOtherSource(
      this.#mergedTree.byName.get(parent?.name ?? ""),
      this.#mergedTree,
    );
    const work = { review: reviewWithProblems(problems) };
    this.#affectedStacks.push({ name, change, hidesValues, notes: [], work });
  }

  async #render(
    stack: StackConfig,
    running: StackConfig | undefined,
    hasDeclarationChange: boolean,
  ): Promise<AffectedStack["work"]> {
    const family = this.#family;
    try {
      const source = await this.#openSource(stack);
      const merge =
        family.isOnBranch(stack) || stack.parent?.isRemoved === true
          ? this.#merge
          : { head: await source.findTip(), sourceAt: () => source };
      const planner = hasDeclarationChange
        ? await this.#openPlanner(stack, running, source)
        : await family.plannerOf(stack);
      const renders = await planner.render(merge);
      if (renders.merged.ok) {
        if (renders.active?.ok === true) {
          this.#baseDeclarations.set(stack.name, renders.active.value.declarations);
        }
        this.#mergedCheckouts.set(stack.name, renders.merged.value);
      }
      return { planner, merge, renders };
    } catch (error) {
      // A declaration may name a missing source. The other stacks must still be previewed.
      if (!(error instanceof SourceError) || stack.parent === undefined) throw error;
      const problem = { where: stack.parent.file, what: error.message, expected: "" };
      return { review: reviewWithProblems([problem]), isTransient: true };
    }
  }

  async #openPlanner(
    stack: StackConfig,
    running: StackConfig | undefined,
    source: SourcePort,
  ): Promise<PreviewPlanner> {
    const family = this.#family;
    const setup = family.setupOf(stack, source);
    const hasRealSettings = running !== undefined && !hasPlaceholderSettings(running);
    const baseline = hasRealSettings
      ? family.baselineOf(running, await this.#openSource(running))
      : undefined;
    const ancestors = (stack.parent?.lineage ?? []).map((name) => family.get(name));
    // A renamed child continues with the inputs that it had under its former name.
    const formerName = stack.parent?.formerName;
    const existingStack =
      baseline?.stack ?? (formerName === undefined ? undefined : family.get(formerName));
    const nearestRunningStack = existingStack ?? ancestors.findLast((each) => each !== undefined);
    const inputs = await readDeclaredInputs(setup, nearestRunningStack ?? family.root);
    const placeholderBase = baseline && (await this.#readPlaceholderBase(baseline));
    const release = existingStack?.source.inputs.release;
    return new PreviewPlanner(
      { setup, source, baseline, inputs, placeholderBase, release },
      family.ports,
    );
  }

  /**
   * The running stack's setup and inputs, with placeholders for secrets. `undefined` if it has no secrets,
   * so that its real inputs can be compared.
   */
  async #readPlaceholderBase({
    stack,
    source,
  }: PreviewBaseline): Promise<PlaceholderBase | undefined> {
    const base = this.#withPlaceholderSecrets(stack.setup.config);
    if (base === undefined || !mayHaveSecretSettings(base)) return undefined;
    const setup = this.#family.setupOf(base, source);
    return { setup, inputs: await readDeclaredInputs(setup, stack) };
  }

  async #openSource(stack: StackConfig): Promise<SourcePort> {
    if (this.#family.isOnBranch(stack)) return this.#family.sourceOf(stack);
    const source = this.#family.ports.openSource(stack);
    this.#openedSources.push(source);
    return source;
  }

  /**
   * Plans each stack. If their prunes together exceed the prune limit, the stacks that prune are planned a
   * second time with the combined count.
   */
  async #planAll(signal: AbortSignal): Promise<ReadonlyMap<AffectedStack, Preview>> {
    const { prune } = this.#family.root.setup.config;
    const memberCount = sumOf(this.#family.stacks, ({ name }) => this.#countMembers(name));
    const previews = new Map<AffectedStack, Preview>();
    const origins = this.#affectedStacks.flatMap(({ name, hidesValues, work }) =>
      hidesValues || !("planner" in work)
        ? []
        : { planner: work.planner, activeState: this.#family.get(name)?.source.desired, name },
    );
    const moved = await findMovedObjects(origins, this.#findOwners(), signal);
    const afterMerge = { ...this.#otherStacksAfterMerge(), moved };
    const counts = new Map<AffectedStack, PruneCount>();
    const plan = async (
      affected: AffectedStack,
      others: readonly AffectedStack[],
    ): Promise<void> => {
      const { name, work } = affected;
      if (signal.aborted) return;
      const previewedPrunes = afterMerge.stacks && {
        confirmingStack: this.#family.root.setup.config.name,
        otherOrphans: sumOf(others, (each) => counts.get(each)?.orphans ?? 0),
        limit: prune,
        deletions: others.flatMap((each) =>
          listDeletions(this.#mergedTree.byName.get(each.name) ?? each, counts.get(each)),
        ),
        otherMembers: memberCount - this.#countMembers(name),
        unplanned: undefined,
        removal: affected.change === "removed" ? { hold: undefined } : undefined,
      };
      previews.set(
        affected,
        "planner" in work
          ? await work.planner.plan(work.merge, work.renders, { ...afterMerge, previewedPrunes })
          : work,
      );
    };
    for (const affected of this.#affectedStacks) await plan(affected, []);
    for (const [affected, { pruneCount = NO_PRUNES }] of previews) {
      if (pruneCount.deletions > 0) counts.set(affected, pruneCount);
    }
    const pruneTotal = sumOf([...counts.values()], ({ orphans }) => orphans);
    if (counts.size < 2 || !exceedsLimit(pruneTotal, memberCount, prune)) return previews;
    for (const affected of counts.keys()) {
      await plan(
        affected,
        [...counts.keys()].filter((each) => each !== affected),
      );
    }
    return previews;
  }

  #countMembers(name: string): number {
    const { objects = [], orphans = [] } = this.#family.get(name)?.status ?? {};
    return objects.length + orphans.length;
  }

  /** Maps each object key to the rendered stack that has the object after the merge. */
  #findOwners(): ReadonlyMap<string, string> {
    return new Map(
      [...this.#mergedCheckouts].flatMap(([name, { desired }]) =>
        desired.manifests.map(({ id }): [string, string] => [objectKey(id), name]),
      ),
    );
  }

  #combinePreviews(previews: ReadonlyMap<AffectedStack, Preview>): FamilyResult {
    const owners = this.#findOwners();
    const failingStacks = new Set(
      [...previews].flatMap(([{ name }, { review }]) => (review?.failures.length ? [name] : [])),
    );
    const merged = {
      tree: this.#mergedTree,
      isInvalid: (name: string): boolean =>
        !this.#mergedCheckouts.has(name) && (failingStacks.has(name) || this.#rejectsTip(name)),
    };
    const reviewGraphOf = reviewGraph(
      describeGraphChange(
        this.#family,
        { tree: this.#mergedTree, checkouts: this.#mergedCheckouts },
        new Map([...previews].map(([{ name }, { review }]) => [name, review])),
      ),
    );
    const stacks = [...previews].flatMap(([affected, preview]): readonly StackReview[] => {
      const { name, change } = affected;
      const stack = this.#mergedTree.byName.get(name) ?? this.#family.root.setup.config;
      const graph = reviewGraphOf(name);
      const notes = [...affected.notes, ...this.#describeRepair(affected), ...graph.notes];
      const danglingDependencies = findDanglingDependencies(stack, this.#mergedTree);
      const declarationErrors = reviewWithProblems([
        ...this.#findNewlyRejectedDeclarations(name),
        ...danglingDependencies,
      ]).failures;
      const mustBeListed = change !== "changed" || notes.length + declarationErrors.length > 0;
      const ownReview = preview.review ?? (mustBeListed ? emptyReviewOf(change) : undefined);
      if (ownReview === undefined) return [];
      const errors = [
        ...declarationErrors,
        ...graph.failures,
        ...reviewWithProblems(this.#checkDependsOn(stack)).failures,
      ];
      const { summary, ...reviewWithoutMoved } = withoutMovedOrphans(ownReview, (id) =>
        owners.get(id),
      );
      const review: Review = {
        ...reviewWithoutMoved,
        ...(summary !== undefined && errors.length === 0 && { summary }),
        failures: [...errors, ...ownReview.failures],
        notes: [...notes, ...reviewWithoutMoved.notes],
      };
      const hold = explainHold(stack, merged);
      return [
        { name, change, hold, review: affected.hidesValues ? withoutValues(review) : review },
      ];
    });
    const isTransient = [...previews.values()].some((each) => each.isTransient === true);
    return stacks.every(({ name }) => name === this.#family.root.setup.config.name)
      ? { review: stacks[0]?.review, isTransient }
      : { review: joinReviews(stacks, this.#merge.head), stacks, isTransient };
  }

  /**
   * Validates `dependsOn`. Any error holds the stack's changes, so even one that the base branch
   * already has is reported.
   */
  #checkDependsOn(stack: StackConfig): readonly Problem[] {
    if (stack.dependsOn === undefined || stack.parent?.isRemoved === true) return [];
    const { stacks, children } = this.#mergedTree;
    // Keep the children that this pull request removes, because `findDanglingDependencies` already
    // reports their dependents.
    const existingStacks = stacks.filter(
      (each) => findChange(this.#family.tree.byName.get(each.name), each) !== undefined,
    );
    return buildDependsOnCheck(existingStacks, children)(stack);
  }

  #rejectsTip(name: string): boolean {
    return this.#family.get(name)?.source.target.tip.state === "invalid";
  }

  /** A note for a child that rejects the tip and would accept the merge, even if no object changes. */
  #describeRepair({ name, change, notes }: AffectedStack): readonly string[] {
    const isChild = this.#mergedTree.byName.get(name)?.parent !== undefined;
    const isRepaired =
      isChild && change === "changed" && this.#rejectsTip(name) && this.#mergedCheckouts.has(name);
    return isRepaired && notes.length === 0 ? ["It becomes valid again."] : [];
  }

  /** The errors in a parent's declarations that only appear after the merge. */
  #findNewlyRejectedDeclarations(parent: string): readonly Problem[] {
    const [after = [], before] = [this.#mergedTree, this.#family.tree].map(
      ({ children }) => children.get(parent)?.rejected,
    );
    return findNewProblems(after, before);
  }

  /**
   * The other stacks as each plan sees them: as this preview rendered them, or at their active
   * revision if they are unaffected.
   */
  #otherStacksAfterMerge(): Omit<StacksAfterMerge, "moved"> {
    const family = this.#family;
    const { changes, touchedStacks } = this.#impact;
    const { config } = family.root.setup;
    const affectedNames = new Set(this.#affectedStacks.map(({ name }) => name));
    return {
      stacks: declaresChildren(config) ? new ConfiguredStacks(this.#mergedTree.stacks) : undefined,
      mergedCheckoutOf: (stack) => {
        const { name, parent } = stack;
        if (affectedNames.has(name)) return this.#mergedCheckouts.get(name);
        const isUnchanged =
          rootNameOf(stack) === config.name
            ? !touchedStacks.has(name)
            : parent !== undefined && !family.mayTouch(stack, changes);
        return isUnchanged ? family.tipCheckoutOf(name) : undefined;
      },
    };
  }
}

/** What the pull request does to a stack. `undefined` if an earlier commit has already removed the stack. */
function findChange(
  before: StackConfig | undefined,
  after: StackConfig,
): AffectedStack["change"] | undefined {
  const wasDeclared = before !== undefined && before.parent?.isRemoved !== true;
  if (after.parent?.isRemoved === true) return wasDeclared ? "removed" : undefined;
  return wasDeclared ? "changed" : "added";
}

function sumOf<Item>(items: readonly Item[], valueOf: (item: Item) => number): number {
  return items.reduce((sum, each) => sum + valueOf(each), 0);
}

function emptyReviewOf(change: AffectedStack["change"]): Review {
  return change === "added" ? reviewWithSummary("no objects") : reviewWithProblems([]);
}

function hasInvalidDeclaration(stack: StackConfig | undefined): boolean {
  return stack?.parent?.invalid !== undefined;
}

/** Notes on a new child, a declaration that becomes valid, or the settings that differ. */
function describeDeclarationChange(
  change: AffectedStack["change"],
  before: StackConfig,
  after: StackConfig,
  tree: StackTree,
): readonly string[] {
  if (change !== "changed") return change === "added" ? [describeAddedChild(after)] : [];
  const showsValues = !followsOtherSource(tree.byName.get(after.parent?.name ?? ""), tree);
  // Without a last valid declaration, the settings come from the stored state and may be partial.
  const isComparable = before.parent?.invalid?.hasLastGood !== false;
  return [
    ...(hasInvalidDeclaration(before) ? ["Its declaration becomes valid."] : []),
    ...(isComparable ? describeChangedSettings(before, after, showsValues) : []),
  ];
}

/** The errors that the base does not have. Lines move, so locations are not compared. */
function findNewProblems(
  problems: readonly Problem[],
  baseProblems: readonly Problem[] = [],
): readonly Problem[] {
  const texts = new Set(baseProblems.map(({ what }) => what));
  return problems.filter(({ what }) => !texts.has(what));
}

/** Whether a stack or an ancestor follows another repository or ref. */
function followsOtherSource(stack: StackConfig | undefined, tree: StackTree): boolean {
  const { parent } = stack ?? {};
  if (parent === undefined) return false;
  return !parent.sharesCommit || followsOtherSource(tree.byName.get(parent.name), tree);
}
