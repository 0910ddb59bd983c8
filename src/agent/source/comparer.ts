import { LRUCache } from "lru-cache";
import type { ChangedStacks } from "../../core/changes/content.ts";
import {
  findChildrenWithChangedDeclaration,
  haveSameContent,
  haveSameObjects,
} from "../../core/changes/content.ts";
import type { Manifest } from "../../core/manifests/manifest.ts";
import { SourceError, tolerate } from "../../core/model/base/errors.ts";
import {
  bringsFix,
  findAwaitedFix,
  keepsUndoneChange,
} from "../../core/release/response/awaited-fix.ts";
import type { AwaitedFix } from "../../core/state/status/incident-status.ts";
import type { CommitWithInputs } from "../../core/state/status/rollout-record.ts";
import { COMPARISON_RETRY_MS } from "../../core/target/holds.ts";
import type { StackSetup } from "../runtime/setup.ts";
import type { Checkout } from "./checkout.ts";
import type { InputOptions, StackInputs } from "./inputs.ts";
import type { ReleaseRenderer } from "./release-renderer.ts";
import type { RevisionLoader } from "./revision-loader.ts";

/** How many results are cached. A rollback needs up to six, and a window four. */
const RESULTS_MAX = 10;

export interface CompareOptions {
  /** Whether to ignore the commit id that `helm.versionSuffix` appends to a chart's version. */
  readonly ignoresSuffix?: boolean;
  /** Whether a child counts as changed if its files differ, but are invalid or cannot be compared. */
  readonly countsUnknown?: boolean;
  /** Whether a child that is still starting is judged by its files, so that the result is not `pending`. */
  readonly cannotWait?: boolean;
  /** Limits the comparison to the stack's own objects and these children. */
  readonly onlyChildren?: readonly string[] | undefined;
  /** Limits the comparison of the stack's own objects to what a rollback waits for. */
  readonly awaitedFix?: AwaitedFix | undefined;
}

/** Compares the children that share the stack's commits. */
export type CompareChildren = (
  before: string,
  after: Checkout,
  options: CompareOptions,
) => Promise<ChangedStacks>;

interface Deps {
  readonly inputs: Pick<StackInputs, "find" | "current">;
  readonly renderer: Pick<ReleaseRenderer, "checkOutToCompare">;
  readonly loader: Pick<RevisionLoader, "readToCompare">;
  readonly compareChildren: CompareChildren;
}

const NO_DIFFERENCE: ReadonlySet<string> = new Set();

/** Tells whether a change of commit or inputs changes a stack. Methods throw `ClusterError`. */
export class Comparer {
  readonly #setup: Pick<StackSetup, "config" | "ports" | "rules">;
  readonly #deps: Deps;
  /** Created at the first use, because most stacks never compare. */
  #results: LRUCache<string, { difference: ChangedStacks; untilMs: number }> | undefined;

  constructor(setup: Pick<StackSetup, "config" | "ports" | "rules">, deps: Deps) {
    this.#setup = setup;
    this.#deps = deps;
  }

  async compare(
    before: CommitWithInputs,
    after: CommitWithInputs,
    options: CompareOptions = {},
  ): Promise<ChangedStacks> {
    const key = [
      before.commit,
      before.inputs,
      after.commit,
      after.inputs,
      options.ignoresSuffix,
      options.countsUnknown,
      JSON.stringify([options.onlyChildren, options.awaitedFix]),
    ].join();
    if (before.commit === after.commit && before.inputs === after.inputs) return NO_DIFFERENCE;
    const { clock } = this.#setup.ports;
    this.#results ??= new LRUCache({ max: RESULTS_MAX });
    const cached = this.#results.get(key);
    if (cached !== undefined && clock.now() < cached.untilMs) return cached.difference;
    const { inputs } = this.#deps;
    const difference = await this.#compare(
      [before.commit, await inputs.find(before.inputs), before],
      [after.commit, await inputs.find(after.inputs)],
      options,
    );
    const untilMs = difference === "unknown" ? clock.now() + COMPARISON_RETRY_MS : Infinity;
    if (difference !== "pending") this.#results.set(key, { difference, untilMs });
    return difference;
  }

  /** Compares this stack at two commits of its parent, both with this stack's current inputs. */
  async compareCommits(
    before: string,
    after: string,
    options: CompareOptions,
  ): Promise<ChangedStacks> {
    const { current } = this.#deps.inputs;
    return this.#compare([before, current], [after, current], options);
  }

  /**
   * What Git must change to end a rollback. `undefined` while its revisions cannot be read.
   * @param failed The ids of the objects that failed at `from`.
   */
  async findAwaitedFix(
    to: CommitWithInputs,
    from: CommitWithInputs,
    failed: readonly string[],
  ): Promise<AwaitedFix | undefined> {
    const [good, bad] = [
      await this.#readManifests(to, from),
      await this.#readManifests(from, from),
    ];
    // The objects that failed are enough, as after a force-push has removed the target.
    const earlier = good ?? (failed.length > 0 ? [] : undefined);
    return earlier && bad && findAwaitedFix([earlier, bad], failed, this.#setup.rules);
  }

  /** Whether `tip` still has all that a rollback took back of its cause. `undefined` if a revision cannot be read. */
  async keepsUndoneChange(
    { to, from, tip }: Record<"to" | "from" | "tip", CommitWithInputs>,
    fix: AwaitedFix,
  ): Promise<boolean | undefined> {
    const good = await this.#readManifests(to, from);
    const bad = await this.#readManifests(from, from);
    const later = await this.#readManifests(tip, from);
    return good && bad && later && keepsUndoneChange([good, bad], later, fix, this.#setup.rules);
  }

  /** @param suffixOf Gives its commit to `helm.versionSuffix`, so that this makes no difference. */
  async #readManifests(
    at: CommitWithInputs,
    suffixOf: CommitWithInputs,
  ): Promise<readonly Manifest[] | undefined> {
    const checkout = await this.#renderOrRestore(
      [at.commit, await this.#deps.inputs.find(at.inputs), at],
      suffixOf.commit,
    ).catch(tolerate(SourceError));
    return typeof checkout === "object" ? checkout.desired.manifests : undefined;
  }

  async #compare(
    earlier: RenderRequest,
    later: RenderRequest,
    options: CompareOptions,
  ): Promise<ChangedStacks> {
    try {
      const after = await this.#renderOrRestore(later);
      // An invalid commit is never applied, so it changes nothing.
      if (after === "invalid") return options.countsUnknown === true ? "unknown" : NO_DIFFERENCE;
      const before = await this.#renderOrRestore(
        earlier,
        options.ignoresSuffix === true ? later[0] : undefined,
      );
      if (before === "unknown" || after === "unknown") return "unknown";
      const { name } = this.#setup.config;
      if (before === "invalid") return new Set([name]);
      const { onlyChildren } = options;
      const directlyChanged = [
        ...(this.#hasOwnChange(before, after, options) ? [name] : []),
        ...findChildrenWithChangedDeclaration(before, after).filter(
          (each) => onlyChildren?.includes(each) ?? true,
        ),
      ];
      const changedChildren = await this.#deps.compareChildren(before.desired.revision, after, {
        ...options,
        awaitedFix: undefined,
      });
      if (typeof changedChildren !== "string") {
        return new Set([...directlyChanged, ...changedChildren]);
      }
      return changedChildren === "unknown" && directlyChanged.length > 0
        ? new Set(directlyChanged)
        : changedChildren;
    } catch (error) {
      if (!(error instanceof SourceError)) throw error;
      return "unknown";
    }
  }

  #hasOwnChange(before: Checkout, after: Checkout, options: CompareOptions): boolean {
    const { awaitedFix, onlyChildren } = options;
    return awaitedFix?.objects.length
      ? bringsFix(
          [before.desired.manifests, after.desired.manifests],
          awaitedFix,
          this.#setup.rules,
        )
      : !(onlyChildren ? haveSameObjects : haveSameContent)(before, after);
  }

  /**
   * Renders a commit for a comparison.
   * @returns `lost` if a force-push has removed it, and `unknown` if it cannot be rendered for now.
   */
  async render(
    commit: string,
    inputs: InputOptions,
  ): Promise<Checkout | "invalid" | "lost" | "unknown"> {
    try {
      const result = await this.#deps.renderer.checkOutToCompare(commit, inputs);
      if (result.ok) return result.value;
      return result.retryAtMs === undefined ? "invalid" : "unknown";
    } catch (error) {
      if (!(error instanceof SourceError)) throw error;
      return error.code === "lost-commit" ? "lost" : "unknown";
    }
  }

  async #renderOrRestore(
    [commit, inputs, stored]: RenderRequest,
    suffixCommit?: string,
  ): Promise<Checkout | "invalid" | "unknown"> {
    const result = inputs && (await this.render(commit, { ...inputs, suffixCommit }));
    if (typeof result === "object" || result === "invalid") return result;
    return (stored && (await this.#deps.loader.readToCompare(stored))) ?? "unknown";
  }
}

/** `stored` is compared instead if the commit cannot be read, as after a force-push. */
type RenderRequest = readonly [
  commit: string,
  inputs: InputOptions | undefined,
  stored?: CommitWithInputs,
];

export function isKnownUnchanged(difference: ChangedStacks): boolean {
  return typeof difference !== "string" && difference.size === 0;
}

export function isKnownChanged(difference: ChangedStacks): boolean {
  return typeof difference !== "string" && difference.size > 0;
}
