import type { StackConfig } from "../../../core/config/agent-config.ts";
import type { Declarations } from "../../../core/config/children/declarations.ts";
import { buildDependsOnCheck } from "../../../core/config/children/dependencies.ts";
import { hasPlaceholderSettings } from "../../../core/config/children/record.ts";
import {
  buildStackTree,
  declaresChildren,
  rootNameOf,
  type StackTree,
} from "../../../core/config/children/tree.ts";
import type { Footprint } from "../../../core/manifests/files/footprint.ts";
import { SourceError } from "../../../core/model/base/errors.ts";
import type { Problem } from "../../../core/model/base/problem.ts";
import { objectKey } from "../../../core/model/object/object-id.ts";
import { exceedsLimit } from "../../../core/plan/prune/limit.ts";
import type { Review } from "../../../core/report/diff/review.ts";
import { describeChangedSettings } from "../../../core/report/previews/changed-settings.ts";
import {
  describeAdded,
  joinReviews,
  type StackReview,
  withoutMoved,
  withoutValues,
} from "../../../core/report/previews/children.ts";
import { explainHold, findDanglingDependencies } from "../../../core/report/previews/holds.ts";
import type { SourcePort } from "../../../ports/source-port.ts";
import { ConfiguredStacks } from "../../runtime/configured-stacks.ts";
import type { Checkout } from "../../source/checkout.ts";
import { findMovedObjects } from "./moved-objects.ts";
import {
  type Baseline,
  type Merge,
  type OtherStacks,
  type Preview,
  PreviewPlanner,
  type Renders,
  reviewOf,
} from "./planner.ts";
import type { Impact, RunningFamily } from "./running-family.ts";
import { type DeclaredBase, hasSecrets, readDeclaredInputs } from "./settings.ts";

/** The maximum number of stacks that one preview renders. */
const RENDERED_MAX = 200;
/**
 * The maximum length of the footprint (the paths that a preview read) in a comment. A longer one is
 * replaced with the whole repository.
 */
const FOOTPRINT_LENGTH_MAX = 1_000;

export interface FamilyResult extends Preview {
  /** Set if a child is affected. `review` is then the total. */
  readonly stacks?: readonly StackReview[];
  /** The paths that added and redeclared stacks read. They are known only after a render. */
  readonly footprint?: Footprint;
}

/** A stack that the pull request may affect. */
interface Entry extends Pick<StackReview, "name" | "change"> {
  readonly followsOtherSource: boolean;
  readonly notes: readonly string[];
  readonly work:
    | Preview
    | { readonly planner: PreviewPlanner; readonly merge: Merge; readonly renders: Renders };
}

/**
 * Previews one pull request for a top-level stack and its descendants. The pull request's declarations are
 * checked like merged ones, so they gain no extra rights.
 */
export class FamilyPreview {
  readonly #family: RunningFamily;
  readonly #merge: Merge;
  readonly #impact: Impact;
  readonly #entries: Entry[] = [];
  readonly #declarations = new Map<string, Declarations | undefined>();
  /** What the rendered parents declare before the merge, with placeholders for secrets. */
  readonly #baseDeclarations = new Map<string, Declarations | undefined>();
  readonly #checkouts = new Map<string, Checkout>();
  readonly #footprint = new Set<string>();
  /** The sources of other repositories, which are closed at the end. */
  readonly #openedSources: SourcePort[] = [];
  /** The stacks after the merge. */
  #tree: StackTree;
  /** The stacks before the merge. Unlike the running ones, they have the same placeholders as `#tree`. */
  #baseTree: StackTree;

  constructor(family: RunningFamily, merge: Merge, impact: Impact) {
    this.#family = family;
    this.#merge = merge;
    this.#impact = impact;
    this.#tree = family.tree;
    this.#baseTree = family.tree;
  }

  /** Renders all affected stacks before it plans one, because objects may move between them. @throws {AgentError} */
  async run(signal: AbortSignal): Promise<FamilyResult> {
    try {
      await this.#renderDeclared(signal);
      const paths = [...this.#footprint];
      const footprint =
        encodeURIComponent(paths.join()).length > FOOTPRINT_LENGTH_MAX ? ["."] : paths;
      return { ...this.#combinePreviews(await this.#planAll(signal)), footprint };
    } finally {
      await Promise.all(this.#openedSources.map(async (each) => each.close()));
    }
  }

  /** Renders the affected stacks level by level, because each level declares the next. */
  async #renderDeclared(signal: AbortSignal): Promise<void> {
    const { config } = this.#family.root.setup;
    const { tree } = this.#family;
    const visited = new Set<string>();
    for (let level = [config]; level.length > 0; level = this.#findNextLevel(visited)) {
      const knownCount = this.#declarations.size;
      for (const stack of level) {
        visited.add(stack.name);
        if (signal.aborted) return;
        await this.#addIfAffected(stack, stack === config ? config : tree.byName.get(stack.name));
      }
      // Build twice, because name conflicts are checked against the previous tree.
      if (this.#declarations.size === knownCount) continue;
      this.#tree = this.#buildTree(this.#buildTree(tree));
      if (this.#family.stacks.some(hasSecrets)) {
        this.#baseTree = this.#buildTree(tree, this.#baseDeclarations);
      }
    }
  }

  /**
   * The next stacks to visit. A child that its parent no longer declares is visited last, because a deeper
   * parent may still declare it or free its name. Until then, the name conflict keeps the child from
   * counting as removed.
   */
  #findNextLevel(visited: ReadonlySet<string>): StackConfig[] {
    const next = this.#tree.stacks.filter(
      ({ name, parent }) => !visited.has(name) && visited.has(parent?.name ?? ""),
    );
    const declared = next.filter(({ name, parent }) => {
      if (parent?.invalid === undefined) return parent?.isRemoved !== true;
      return this.#declarationsOf(parent.name)?.children.some((each) => each.name === name);
    });
    return declared.length > 0 ? declared : next;
  }

  #declarationsOf(name: string, rendered = this.#declarations): Declarations | undefined {
    const { ports, tree } = this.#family;
    const { children } = ports.localStacks;
    return (
      rendered.get(name) ??
      (tree.children.has(name) ? children.relayOf(name).declarations : undefined)
    );
  }

  #buildTree(previous: StackTree, rendered = this.#declarations): StackTree {
    const { memos, ports, root, tree } = this.#family;
    const { children } = ports.localStacks;
    return buildStackTree({
      configured: tree.stacks.filter(({ parent }) => parent === undefined),
      agentNamespace: root.setup.agentNamespace,
      memos,
      previous,
      states: children.states,
      declarationsOf: ({ name }) => this.#declarationsOf(name, rendered),
    });
  }

  async #addIfAffected(stack: StackConfig, running: StackConfig | undefined): Promise<void> {
    const { name } = stack;
    const change = findChange(running, stack);
    if (change === undefined) return;
    const isTouched = this.#impact.touched.has(name);
    if (hasErrors(stack)) return this.#addInvalid(stack, running, change);
    const notes = describeDeclaration(change, this.#baseOf(running) ?? stack, stack, this.#tree);
    const isRedeclared = change !== "changed" || notes.length > 0;
    if (!isTouched && !isRedeclared) return;
    const work =
      change === "removed" || this.#entries.length < RENDERED_MAX
        ? await this.#render(stack, running, isRedeclared)
        : { review: { ...reviewOf([]), summary: `not previewed: over ${RENDERED_MAX} stacks` } };
    if (isRedeclared && change !== "removed") this.#addFootprint(stack);
    const isHidden =
      followsOtherSource(stack, this.#tree) || followsOtherSource(running, this.#family.tree);
    this.#entries.push({ name, change, followsOtherSource: isHidden, notes, work });
  }

  #baseOf(running: StackConfig | undefined): StackConfig | undefined {
    if (running === undefined || !hasSecrets(running)) return running;
    return this.#baseTree.byName.get(running.name) ?? running;
  }

  /**
   * Records the paths that a stack reads. It records the whole repository if the render failed or folders
   * declare children, because any commit may then change the result.
   */
  #addFootprint(stack: StackConfig): void {
    if (!this.#family.isOnBranch(stack)) return;
    const hasFolders = (stack.children?.folders.length ?? 0) > 0;
    const footprint = hasFolders ? undefined : this.#checkouts.get(stack.name)?.footprint;
    for (const path of footprint ?? ["."]) this.#footprint.add(path);
  }

  /**
   * Adds a child with an invalid declaration. If it was already invalid, it is added only if the pull
   * request changes its files.
   */
  #addInvalid(
    { name, parent }: StackConfig,
    running: StackConfig | undefined,
    change: Entry["change"],
  ): void {
    const { problems = [] } = parent?.invalid ?? {};
    const isNew = findNewProblems(problems, running?.parent?.invalid?.problems).length > 0;
    if (!isNew && !this.#impact.touched.has(name)) return;
    const isHidden = followsOtherSource(this.#tree.byName.get(parent?.name ?? ""), this.#tree);
    const work = { review: reviewOf(problems) };
    this.#entries.push({ name, change, followsOtherSource: isHidden, notes: [], work });
  }

  async #render(
    stack: StackConfig,
    running: StackConfig | undefined,
    isRedeclared: boolean,
  ): Promise<Entry["work"]> {
    const family = this.#family;
    try {
      const source = await this.#openSource(stack);
      const merge =
        family.isOnBranch(stack) || stack.parent?.isRemoved === true
          ? this.#merge
          : { head: await source.findTip(), sourceAt: () => source };
      const planner = isRedeclared
        ? await this.#openPlanner(stack, running, source)
        : await family.plannerOf(stack);
      const renders = await planner.render(merge);
      if (renders.merged.ok) {
        if (renders.active?.ok === true) {
          this.#baseDeclarations.set(stack.name, renders.active.value.declarations);
        }
        const { declarations } = renders.merged.value;
        this.#checkouts.set(stack.name, renders.merged.value);
        if (declaresChildren(stack)) this.#declarations.set(stack.name, declarations);
      }
      return { planner, merge, renders };
    } catch (error) {
      // A declaration may name a missing source. The other stacks must still be previewed.
      if (!(error instanceof SourceError) || stack.parent === undefined) throw error;
      const problem = { where: stack.parent.file, what: error.message, expected: "" };
      return { review: reviewOf([problem]), isTransient: true };
    }
  }

  async #openPlanner(
    stack: StackConfig,
    running: StackConfig | undefined,
    source: SourcePort,
  ): Promise<PreviewPlanner> {
    const family = this.#family;
    const setup = family.setupOf(stack, source);
    const hasSettings = running !== undefined && !hasPlaceholderSettings(running);
    const baseline = hasSettings
      ? family.baselineOf(running, await this.#openSource(running))
      : undefined;
    const ancestors = (stack.parent?.lineage ?? []).map((name) => family.get(name));
    // A renamed child continues with the inputs that it had under its former name.
    const formerName = stack.parent?.formerName;
    const former =
      baseline?.stack ?? (formerName === undefined ? undefined : family.get(formerName));
    const trusted = former ?? ancestors.findLast((each) => each !== undefined);
    const inputs = await readDeclaredInputs(setup, trusted ?? family.root);
    const before = baseline && (await this.#readBase(baseline));
    const release = former?.source.inputs.release;
    return new PreviewPlanner({ setup, baseline, inputs, before, release }, family.ports, source);
  }

  /**
   * The running stack's setup and inputs, with placeholders for secrets. `undefined` if it has no secrets,
   * so that its real inputs can be compared.
   */
  async #readBase({ stack, source }: Baseline): Promise<DeclaredBase | undefined> {
    const base = this.#baseOf(stack.setup.config);
    if (base === undefined || !hasSecrets(base)) return undefined;
    const setup = this.#family.setupOf(base, source);
    return { setup, inputs: await readDeclaredInputs(setup, stack) };
  }

  async #openSource(stack: StackConfig): Promise<SourcePort> {
    if (this.#family.isOnBranch(stack)) return this.#family.sourceOf(stack);
    const source = this.#family.ports.openSource(stack);
    this.#openedSources.push(source);
    return source;
  }

  /** Plans each stack, and plans those that prune again if together they exceed the prune limit. */
  async #planAll(signal: AbortSignal): Promise<ReadonlyMap<Entry, Preview>> {
    const { prune } = this.#family.root.setup.config;
    const members = this.#family.stacks.reduce(
      (sum, { name }) => sum + this.#countMembers(name),
      0,
    );
    const previews = new Map<Entry, Preview>();
    const origins = this.#entries.flatMap(({ name, followsOtherSource: isHidden, work }) =>
      isHidden || !("planner" in work)
        ? []
        : { planner: work.planner, running: this.#family.get(name)?.source.desired, name },
    );
    const moved = await findMovedObjects(origins, this.#findOwners(), signal);
    const others = { ...this.#describeOthers(), moved };
    const plan = async (entry: Entry, otherOrphans: number): Promise<void> => {
      const { name, work } = entry;
      if (signal.aborted) return;
      const previewedPrunes = others.stacks && {
        confirmingStack: this.#family.root.setup.config.name,
        otherOrphans,
        otherMembers: members - this.#countMembers(name),
        unplanned: undefined,
        removal: entry.change === "removed" ? { hold: undefined } : undefined,
      };
      previews.set(
        entry,
        "planner" in work
          ? await work.planner.plan(work.merge, work.renders, { ...others, previewedPrunes })
          : work,
      );
    };
    for (const entry of this.#entries) await plan(entry, 0);
    const total = [...previews.values()].reduce((sum, { pruneCount = 0 }) => sum + pruneCount, 0);
    if (!exceedsLimit(total, members, prune)) return previews;
    for (const [entry, { pruneCount = 0 }] of previews) {
      if (pruneCount > 0 && pruneCount < total) await plan(entry, total - pruneCount);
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
      [...this.#checkouts].flatMap(([name, { desired }]) =>
        desired.manifests.map(({ id }): [string, string] => [objectKey(id), name]),
      ),
    );
  }

  #combinePreviews(previews: ReadonlyMap<Entry, Preview>): FamilyResult {
    const owners = this.#findOwners();
    const failing = new Set(
      [...previews].flatMap(([{ name }, { review }]) => (review?.failures.length ? [name] : [])),
    );
    const merged = {
      tree: this.#tree,
      isInvalid: (name: string): boolean =>
        !this.#checkouts.has(name) && (failing.has(name) || this.#isRejecting(name)),
    };
    const stacks = [...previews].flatMap(([entry, preview]): readonly StackReview[] => {
      const { name, change } = entry;
      const stack = this.#tree.byName.get(name) ?? this.#family.root.setup.config;
      const notes = [...entry.notes, ...this.#describeRepair(entry)];
      const dangling = findDanglingDependencies(stack, this.#tree);
      const rejected = reviewOf([...this.#findRejected(name), ...dangling]).failures;
      const isAffected = change !== "changed" || notes.length + rejected.length > 0;
      const own = preview.review ?? (isAffected ? emptyReviewOf(change) : undefined);
      if (own === undefined) return [];
      const errors = [...rejected, ...reviewOf(this.#checkDependsOn(stack)).failures];
      const { summary, ...counted } = withoutMoved(own, (id) => owners.get(id));
      const review: Review = {
        ...counted,
        ...(summary !== undefined && errors.length === 0 && { summary }),
        failures: [...errors, ...own.failures],
        notes: [...notes, ...counted.notes],
      };
      const hold = explainHold(stack, merged);
      return [
        { name, change, hold, review: entry.followsOtherSource ? withoutValues(review) : review },
      ];
    });
    const isTransient = [...previews.values()].some((each) => each.isTransient === true);
    return stacks.every(({ name }) => name === this.#family.root.setup.config.name)
      ? { review: stacks[0]?.review, isTransient }
      : { review: joinReviews(stacks, this.#merge.head), stacks, isTransient };
  }

  /**
   * Validates `dependsOn`. An error is reported even if the base branch has it too, because it holds the
   * stack's changes.
   */
  #checkDependsOn(stack: StackConfig): readonly Problem[] {
    if (stack.dependsOn === undefined || stack.parent?.isRemoved === true) return [];
    const { stacks, children } = this.#tree;
    // A child that this pull request removes reports its dependents itself.
    const known = stacks.filter(
      (each) => findChange(this.#family.tree.byName.get(each.name), each) !== undefined,
    );
    return buildDependsOnCheck(known, children)(stack);
  }

  #isRejecting(name: string): boolean {
    return this.#family.get(name)?.source.isTipRejected === true;
  }

  /** A note for a child that rejects the tip and would accept the merge, even if no object changes. */
  #describeRepair({ name, change, notes }: Entry): readonly string[] {
    const isChild = this.#tree.byName.get(name)?.parent !== undefined;
    const isRepaired =
      isChild && change === "changed" && this.#isRejecting(name) && this.#checkouts.has(name);
    return isRepaired && notes.length === 0 ? ["It becomes valid again."] : [];
  }

  /** The declarations of a parent that the pull request makes unusable. */
  #findRejected(parent: string): readonly Problem[] {
    const [after = [], before] = [this.#tree, this.#family.tree].map(
      ({ children }) => children.get(parent)?.rejected,
    );
    return findNewProblems(after, before);
  }

  /**
   * The other stacks as each plan sees them: as this preview rendered them, or at their active
   * revision if they are unaffected.
   */
  #describeOthers(): Omit<OtherStacks, "moved"> {
    const family = this.#family;
    const { changes, touched } = this.#impact;
    const { config } = family.root.setup;
    const affected = new Set(this.#entries.map(({ name }) => name));
    return {
      stacks: declaresChildren(config) ? new ConfiguredStacks(this.#tree.stacks) : undefined,
      checkoutOf: (stack) => {
        const { name, parent } = stack;
        if (affected.has(name)) return this.#checkouts.get(name);
        const isUnchanged =
          rootNameOf(stack) === config.name
            ? !touched.has(name)
            : parent !== undefined && !family.mayTouch(stack, changes);
        return isUnchanged ? family.get(name)?.source.active : undefined;
      },
    };
  }
}

/** What the pull request does to a stack. `undefined` if an earlier commit has already removed the stack. */
function findChange(
  before: StackConfig | undefined,
  after: StackConfig,
): Entry["change"] | undefined {
  const wasDeclared = before !== undefined && before.parent?.isRemoved !== true;
  if (after.parent?.isRemoved === true) return wasDeclared ? "removed" : undefined;
  return wasDeclared ? "changed" : "added";
}

function emptyReviewOf(change: Entry["change"]): Review {
  return { ...reviewOf([]), ...(change === "added" && { summary: "no objects" }) };
}

function hasErrors(stack: StackConfig | undefined): boolean {
  return stack?.parent?.invalid !== undefined;
}

/** A note on a new child, or on the settings that differ. */
function describeDeclaration(
  change: Entry["change"],
  before: StackConfig,
  after: StackConfig,
  tree: StackTree,
): readonly string[] {
  if (change !== "changed") return change === "added" ? [describeAdded(after)] : [];
  const showsValues = !followsOtherSource(tree.byName.get(after.parent?.name ?? ""), tree);
  // Settings that are restored from the state may be partial.
  const isComparable = before.parent?.invalid?.hasLastGood !== false;
  return [
    ...(hasErrors(before) ? ["Its declaration becomes valid."] : []),
    ...(isComparable ? describeChangedSettings(before, after, showsValues) : []),
  ];
}

/** The errors that the base does not have. Lines move, so locations are not compared. */
function findNewProblems(
  problems: readonly Problem[],
  known: readonly Problem[] = [],
): readonly Problem[] {
  const texts = new Set(known.map(({ what }) => what));
  return problems.filter(({ what }) => !texts.has(what));
}

/** Whether a stack or one of its parents follows another repository or ref. */
function followsOtherSource(stack: StackConfig | undefined, tree: StackTree): boolean {
  const { parent } = stack ?? {};
  if (parent === undefined) return false;
  return !parent.sharesCommit || followsOtherSource(tree.byName.get(parent.name), tree);
}
