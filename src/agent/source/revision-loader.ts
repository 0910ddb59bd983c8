import type { Manifest } from "../../core/manifests/manifest.ts";
import { SourceError } from "../../core/model/base/errors.ts";
import { memoize } from "../../core/model/base/memoize.ts";
import type { DesiredState } from "../../core/plan/model/snapshot.ts";
import { describeValidationError } from "../../core/report/messages/errors.ts";
import type { CommitWithInputs } from "../../core/target/facts.ts";
import type { StackSetup } from "../runtime/setup.ts";
import type { CheckOutResult, Checkout } from "./checkout.ts";
import type { InputOptions, RenderedInputs, StackInputs } from "./inputs.ts";
import type { ReleaseRenderer, RenderedCheckout } from "./release-renderer.ts";
import { digestContent } from "./revision-content.ts";

/** A valid checkout that can be activated. */
export interface LoadedRevision extends RenderedInputs {
  readonly commit: string;
  /** With the commit message, which may confirm deletes above the prune limit. */
  readonly checkout: Checkout & { readonly message: string };
}

export type LoadResult =
  | { readonly ok: true; readonly value: LoadedRevision }
  | Extract<CheckOutResult, { ok: false }>;

interface Deps {
  readonly inputs: StackInputs;
  readonly renderer: ReleaseRenderer;
}

/** Loads a stack's revisions. Async methods throw `ClusterError` and `SourceError`. */
export class RevisionLoader {
  readonly #setup: StackSetup;
  readonly #deps: Deps;
  readonly #digestContent = memoize((manifests: readonly Manifest[]) =>
    digestContent(manifests, this.#setup.ports.digest),
  );

  constructor(setup: StackSetup, deps: Deps) {
    this.#setup = setup;
    this.#deps = deps;
  }

  /** The digest that a rollout's record stores as `content`. */
  digestContent({ manifests }: DesiredState): string {
    return this.#digestContent(manifests);
  }

  async loadTip(commit: string, inputs: InputOptions): Promise<LoadResult> {
    return this.#complete(commit, inputs, await this.#deps.renderer.checkOutTip(commit, inputs));
  }

  /** Renders a revision that was applied before. */
  async render(commit: string, inputs: InputOptions): Promise<LoadResult> {
    const rendered = await this.#deps.renderer.checkOutApplied(commit, inputs);
    return this.#complete(commit, inputs, rendered);
  }

  async load(
    { commit, inputs: id }: CommitWithInputs,
    isRollback: boolean,
  ): Promise<LoadedRevision> {
    const inputs = await this.#deps.inputs.find(id);
    if (inputs === undefined) {
      const message = "the settings and variables of that rollout are no longer stored";
      throw new SourceError("not-found", message);
    }
    // As with `helm rollback`, the release gets a new Helm revision. Its lookups are fresh.
    const result = await (isRollback ? this.loadTip(commit, inputs) : this.render(commit, inputs));
    if (result.ok) return result.value;
    const detail = result.problems.slice(0, 1).map((each) => describeValidationError(each));
    throw new SourceError("not-found", `it is no longer valid: ${detail.join("")}`);
  }

  async #complete(
    commit: string,
    inputs: InputOptions,
    { result, release }: RenderedCheckout,
  ): Promise<LoadResult> {
    if (!result.ok) return result;
    const { config, ports } = this.#setup;
    // A removed child is at its parent's commit, which its own repository may not have.
    const message = config.parent?.isRemoved ? "" : (await ports.source.readCommit(commit)).message;
    const inputsId = await this.#deps.inputs.idIfUsedBy(inputs, result.value);
    const checkout = { ...result.value, message };
    return { ok: true, value: { commit, checkout, inputs, inputsId, release } };
  }
}
