import { isDeepStrictEqual } from "node:util";
import type { StackConfig } from "../../../core/config/agent-config.ts";
import type { Declarations } from "../../../core/config/children/declarations.ts";
import {
  buildStackTree,
  declaresChildren,
  rootNameOf,
  type StackTree,
} from "../../../core/config/children/tree.ts";
import { SourceError } from "../../../core/model/base/errors.ts";
import type { Problem } from "../../../core/model/base/problem.ts";
import { objectKey } from "../../../core/model/object/object-id.ts";
import type { Review } from "../../../core/report/diff/review.ts";
import { markdownCode } from "../../../core/report/messages/markdown.ts";
import {
  joinReviews,
  type StackReview,
  withoutMoved,
  withoutValues,
} from "../../../core/report/previews/children.ts";
import type { SourcePort } from "../../../ports/source-port.ts";
import { ConfiguredStacks } from "../../runtime/configured-stacks.ts";
import type { Checkout } from "../../source/checkout.ts";
import {
  type Merge,
  type OtherStacks,
  type Preview,
  PreviewPlanner,
  type Renders,
  reviewOf,
} from "./planner.ts";
import type { Impact, RunningFamily } from "./running-family.ts";
import { readDeclaredInputs } from "./settings.ts";

/** The most stacks that one preview renders. */
const RENDERED_MAX = 200;

export interface FamilyResult extends Preview {
  /** Set if a child is affected. `review` is then the total. */
  readonly stacks?: readonly StackReview[];
}

/** A stack that the pull request may affect. */
interface Entry extends Pick<StackReview, "name" | "change"> {
  readonly isForeign: boolean;
  readonly notes: readonly string[];
  readonly work:
    | Preview
    | { readonly planner: PreviewPlanner; readonly merge: Merge; readonly renders: Renders };
}

/**
 * Previews one pull request for a configured stack and all stacks below it. Its declarations are
 * resolved like merged ones, so they gain no rights.
 */
export class FamilyPreview {
  readonly #family: RunningFamily;
  readonly #merge: Merge;
  readonly #impact: Impact;
  readonly #entries: Entry[] = [];
  readonly #declarations = new Map<string, Declarations | undefined>();
  readonly #checkouts = new Map<string, Checkout>();
  /** The sources of other repositories, which are closed at the end. */
  readonly #opened: SourcePort[] = [];
  /** The stacks after the merge. */
  #tree: StackTree;

  constructor(family: RunningFamily, merge: Merge, impact: Impact) {
    this.#family = family;
    this.#merge = merge;
    this.#impact = impact;
    this.#tree = family.tree;
  }

  /** Renders all affected stacks before it plans one, because objects may move between them. @throws {AgentError} */
  async run(signal: AbortSignal): Promise<FamilyResult> {
    try {
      await this.#renderDeclared(signal);
      const removed = this.#findRemoved();
      for (const stack of removed) await this.#renderRemoved(stack);
      return await this.#planAll(removed, signal);
    } finally {
      await Promise.all(this.#opened.map(async (each) => each.close()));
    }
  }

  /** Goes down level by level, because each level declares the next. */
  async #renderDeclared(signal: AbortSignal): Promise<void> {
    const { config } = this.#family.root.setup;
    let level: readonly StackConfig[] = [config];
    while (level.length > 0) {
      const knownCount = this.#declarations.size;
      for (const stack of level) if (!signal.aborted) await this.#visit(stack);
      if (this.#declarations.size > knownCount) this.#tree = this.#buildTree();
      level = level.flatMap(({ name }) => this.#tree.children.get(name)?.stacks ?? []);
    }
  }

  #buildTree(): StackTree {
    const { memos, ports, root, tree } = this.#family;
    return buildStackTree({
      configured: tree.stacks.filter(({ parent }) => parent === undefined),
      agentNamespace: root.setup.agentNamespace,
      memos,
      previous: tree,
      declarationsOf: ({ name }) =>
        this.#declarations.get(name) ??
        (tree.children.has(name)
          ? ports.relatives.children.familyOf(name).declarations
          : undefined),
    });
  }

  async #visit(stack: StackConfig): Promise<void> {
    const { name, parent } = stack;
    const running = parent === undefined ? stack : this.#family.tree.byName.get(name);
    const isTouched = this.#impact.touched.has(name);
    const changedKeys = running === undefined ? [] : findChangedKeys(running, stack);
    const entry = {
      name,
      change: running === undefined ? "added" : "changed",
      isForeign: isForeign(stack, this.#tree) || isForeign(running, this.#family.tree),
      notes:
        changedKeys.length === 0
          ? []
          : [`Its settings change: ${changedKeys.map(markdownCode).join(", ")}.`],
    } as const;
    if (parent?.invalid !== undefined) {
      const { problems } = parent.invalid;
      if (!isTouched && findNew(problems, running?.parent?.invalid?.problems).length === 0) return;
      const isParentForeign = isForeign(this.#tree.byName.get(parent.name), this.#tree);
      const work = { review: reviewOf(problems) };
      this.#entries.push({ ...entry, isForeign: isParentForeign, notes: [], work });
      return;
    }
    const isRedeclared =
      running === undefined || changedKeys.length > 0 || running.parent?.invalid !== undefined;
    if (!isTouched && !isRedeclared) return;
    const work =
      this.#entries.length < RENDERED_MAX
        ? await this.#render(stack, running, isRedeclared)
        : { review: { ...reviewOf([]), summary: `not previewed: over ${RENDERED_MAX} stacks` } };
    this.#entries.push({ ...entry, work });
  }

  async #render(
    stack: StackConfig,
    running: StackConfig | undefined,
    isRedeclared: boolean,
  ): Promise<Entry["work"]> {
    const family = this.#family;
    try {
      const source = await this.#openSource(stack);
      const merge = family.isOnBranch(stack)
        ? this.#merge
        : { head: await source.findTip(), sourceAt: () => source };
      const planner = isRedeclared
        ? await this.#openPlanner(stack, running, source)
        : await family.plannerOf(stack);
      const renders = await planner.render(merge);
      if (renders.merged.ok) {
        const { declarations } = renders.merged.value;
        this.#checkouts.set(stack.name, renders.merged.value);
        if (declaresChildren(stack)) this.#declarations.set(stack.name, declarations);
      }
      return { planner, merge, renders };
    } catch (error) {
      // What a declaration points to may be missing, which must not hide the other stacks.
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
    const baseline = running && family.baselineOf(running, await this.#openSource(running));
    const ancestors = (stack.parent?.lineage ?? []).map((name) => family.get(name));
    const trusted = baseline?.stack ?? ancestors.findLast((each) => each !== undefined);
    const inputs = await readDeclaredInputs(setup, (trusted ?? family.root).source.inputs.current);
    return new PreviewPlanner({ setup, baseline, inputs }, family.ports, source);
  }

  async #openSource(stack: StackConfig): Promise<SourcePort> {
    if (this.#family.isOnBranch(stack)) return this.#family.sourceOf(stack);
    const source = this.#family.ports.openSource(stack);
    this.#opened.push(source);
    return source;
  }

  /** An unreadable declaration is never a removed one, so the nearest parent that stays must be complete. */
  #findRemoved(): readonly StackConfig[] {
    const { byName, children } = this.#tree;
    return this.#family.stacks.filter(({ name, parent }) => {
      if (parent === undefined || byName.has(name)) return false;
      const holder = byName.get(parent.lineage.findLast((each) => byName.has(each)) ?? "");
      if (holder === undefined || holder.parent?.invalid !== undefined) return false;
      return !declaresChildren(holder) || children.get(holder.name)?.isComplete === true;
    });
  }

  async #renderRemoved(stack: StackConfig): Promise<void> {
    const family = this.#family;
    const source = await this.#openSource(stack);
    const setup = family.setupOf(stack, source);
    const baseline = family.baselineOf(stack, source);
    const planner = new PreviewPlanner({ setup, baseline, isRemoved: true }, family.ports, source);
    const merge = this.#merge;
    const renders = await planner.render(merge);
    if (renders.merged.ok) this.#checkouts.set(stack.name, renders.merged.value);
    this.#entries.push({
      name: stack.name,
      change: "removed",
      isForeign: isForeign(stack, family.tree),
      notes: [],
      work: { planner, merge, renders },
    });
  }

  async #planAll(removed: readonly StackConfig[], signal: AbortSignal): Promise<FamilyResult> {
    const others = this.#describeOthers(removed);
    const owners = new Map(
      [...this.#checkouts].flatMap(([name, { desired }]) =>
        desired.manifests.map(({ id }): [string, string] => [objectKey(id), name]),
      ),
    );
    const stacks: StackReview[] = [];
    let isTransient = false;
    for (const { name, change, work, notes, ...entry } of this.#entries) {
      if (signal.aborted) break;
      const preview =
        "planner" in work ? await work.planner.plan(work.merge, work.renders, others) : work;
      isTransient ||= preview.isTransient === true;
      const rejected = this.#findRejected(name);
      const isAffected = change !== "changed" || notes.length + rejected.length > 0;
      const own = preview.review ?? (isAffected ? reviewOf([]) : undefined);
      if (own === undefined) continue;
      const { summary, ...counted } = withoutMoved(own, (id) => owners.get(id));
      const review: Review = {
        ...counted,
        ...(summary !== undefined && rejected.length === 0 && { summary }),
        failures: [...reviewOf(rejected).failures, ...own.failures],
        notes: [...notes, ...counted.notes],
      };
      stacks.push({ name, change, review: entry.isForeign ? withoutValues(review) : review });
    }
    const rootName = rootNameOf(this.#family.root.setup.config);
    return stacks.every(({ name }) => name === rootName)
      ? { review: stacks[0]?.review, isTransient }
      : { review: joinReviews(stacks, this.#merge.head), stacks, isTransient };
  }

  /** The declarations of a parent that the pull request makes unusable. */
  #findRejected(parent: string): readonly Problem[] {
    const [after = [], before] = [this.#tree, this.#family.tree].map(
      ({ children }) => children.get(parent)?.rejected,
    );
    return findNew(after, before);
  }

  /** Serves each plan the renders of this preview, and the active revision of a child that it does not touch. */
  #describeOthers(removed: readonly StackConfig[]): OtherStacks {
    const family = this.#family;
    const { changes, touched } = this.#impact;
    const { config } = family.root.setup;
    const affected = new Set(this.#entries.map(({ name }) => name));
    return {
      stacks: declaresChildren(config)
        ? new ConfiguredStacks([...this.#tree.stacks, ...removed])
        : undefined,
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

/** The names of the settings that differ. Where a child is declared is no setting. */
function findChangedKeys(before: StackConfig, after: StackConfig): readonly string[] {
  if (before === after) return [];
  const earlier = new Map(Object.entries(before));
  return Object.entries(after).flatMap(([key, value]) =>
    key === "parent" || isDeepStrictEqual(value, earlier.get(key)) ? [] : [key],
  );
}

/** The errors that the base does not have. Lines move, so locations are not compared. */
function findNew(problems: readonly Problem[], known: readonly Problem[] = []): readonly Problem[] {
  const texts = new Set(known.map(({ what }) => what));
  return problems.filter(({ what }) => !texts.has(what));
}

/** Whether a stack or one of its parents follows another repository or ref. */
function isForeign(stack: StackConfig | undefined, tree: StackTree): boolean {
  const { parent } = stack ?? {};
  if (parent === undefined) return false;
  return !parent.sharesCommit || isForeign(tree.byName.get(parent.name), tree);
}
