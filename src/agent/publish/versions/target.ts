import type { Declarations } from "../../../core/children/declarations/declarations.ts";
import { buildStackTree } from "../../../core/children/tree.ts";
import { rootNameOf, type StackConfig } from "../../../core/config/agent-config.ts";
import { Memos } from "../../../core/model/base/memoize.ts";
import { describeValidationError, type Problem } from "../../../core/model/base/problem.ts";
import { objectKey } from "../../../core/model/object/object-id.ts";
import { findCounterpart } from "../../../core/release/versions/targets.ts";
import type { RenderedTarget } from "../../../core/release/versions/trial.ts";
import type { DeclaredFamily } from "../../children/tree-walk.ts";
import type { StackSetup } from "../../runtime/setup.ts";
import type { CheckOutOptions, Checkout } from "../../source/checkout.ts";
import { InputSources } from "../../source/input-sources.ts";
import type { RenderSource } from "../../source/render/selection-options.ts";
import { openSourceCache, type SourceCache } from "../../source/render/source-cache.ts";
import { StackRenderer } from "../../source/stack-renderer.ts";
import { readVersions } from "./origin.ts";

/** What the stacks of this agent declare now. */
export type KnownFamily = Partial<DeclaredFamily>;

export interface TargetStack {
  readonly config: StackConfig;
  readonly checkout: Checkout;
  readonly options: CheckOutOptions;
}

export interface PromotionTarget extends Omit<RenderedTarget, keyof TargetStack>, TargetStack {
  readonly ancestors: readonly TargetStack[];
}

/** Why a target cannot be rendered. */
export interface TargetFault {
  readonly fault: string;
  /** A `transient` one may go away without a commit. */
  readonly cause: "invalid" | "missing" | "transient";
}

/** The way from a target down to the descendant that is meant. */
export interface TargetRoute {
  readonly counterpartsOf: readonly StackConfig[];
  /** Whether the target itself is meant if it has no such child. */
  readonly isOptional: boolean;
}

/**
 * Renders a stack, and the ancestors that declare it, from files that it need not have fetched. It may belong to another
 * cluster, so nothing is decrypted, and placeholders stand for secrets. Methods throw `AgentError`.
 */
export class TargetRenderer {
  readonly #setup: StackSetup;
  readonly #family: KnownFamily;
  readonly #route: TargetRoute;
  readonly #memos = new Memos();
  readonly #caches = new Map<string, SourceCache>();

  constructor(setup: StackSetup, family: KnownFamily, route?: TargetRoute) {
    this.#route = route ?? { counterpartsOf: [], isOptional: true };
    this.#setup = setup;
    this.#family = family;
  }

  /** @param target One of the agent's stacks, or a top-level stack that stands for a path. */
  async render(
    target: StackConfig,
    source: RenderSource,
    commit: string,
  ): Promise<PromotionTarget | TargetFault> {
    const { counterpartsOf, isOptional } = this.#route;
    const stacks = this.#setup.stacks.current;
    const isOwn = stacks.get(target.name) !== undefined;
    const [root = target, ...below] = stacks.lineageOf(target);
    const ancestors: TargetStack[] = [];
    let stack = await this.#renderStack(root, source, commit, isOwn);
    for (const [index, model] of [...below, ...counterpartsOf].entries()) {
      if ("fault" in stack) return stack;
      const children = this.#listChildren([...ancestors, stack], isOwn);
      const mayEnd = isOptional && index >= below.length;
      const child =
        index < below.length
          ? children.find(({ name }) => name === model.name)
          : findCounterpart(model, children, mayEnd);
      if (child === undefined && mayEnd) break;
      if (!child) return { fault: `it declares no stack like ${model.name}`, cause: "missing" };
      ancestors.push(stack);
      stack = await this.#renderStack(child, source, commit, isOwn);
    }
    if ("fault" in stack) return stack;
    const versions = await readVersions({ ...stack, inputs: stack.config }, source);
    return { ...stack, ancestors, versions };
  }

  /** The children of the last of these stacks. */
  #listChildren(rendered: readonly TargetStack[], isOwn: boolean): readonly StackConfig[] {
    const { agentNamespace, stacks } = this.#setup;
    const family = this.#family;
    const [root, last] = [rendered[0], rendered.at(-1)];
    if (root === undefined || !last?.checkout.declarations?.children.length) return [];
    const declared = new Map(rendered.map((it) => [it.config.name, it.checkout.declarations]));
    if (!isOwn) declared.set(root.config.name, this.#withKnownSources(root.checkout.declarations));
    const tree = buildStackTree({
      ...family,
      ...(!isOwn && { previous: undefined, states: undefined }),
      agentNamespace,
      memos: this.#memos,
      configured: isOwn ? stacks.current.all.filter(({ parent }) => !parent) : [root.config],
      declarationsOf: (each) =>
        declared.get(each.name) ?? (isOwn ? family.declarationsOf?.(each) : undefined),
    });
    return tree.children.get(last.config.name)?.stacks ?? [];
  }

  /** Another cluster's folder may name a source, such as a HelmRepository, that it gets from elsewhere. */
  #withKnownSources(declarations: Declarations | undefined): Declarations | undefined {
    const { config, stacks } = this.#setup;
    const own = declarations?.toolObjects ?? [];
    const known = stacks.current.all
      .filter((each) => rootNameOf(each) === rootNameOf(config))
      .flatMap((each) => {
        const { children = [], toolObjects = [] } = this.#family.declarationsOf?.(each) ?? {};
        const declaring = new Set(children.map(({ object }) => object));
        return toolObjects.filter((object) => !declaring.has(object));
      })
      .filter(({ id }) => own.every((it) => objectKey(it.id) !== objectKey(id)));
    return declarations && { ...declarations, toolObjects: [...own, ...known] };
  }

  async #renderStack(
    config: StackConfig,
    source: RenderSource,
    commit: string,
    isOwn: boolean,
  ): Promise<TargetStack | TargetFault> {
    const { clusterFor, openRenderers, openKeylessRenderers = openRenderers, ports } = this.#setup;
    const { invalid } = config.parent ?? {};
    if (invalid !== undefined) return toFault(invalid.problems);
    // A stack that is not this agent's reads no more than the one that promotes to it.
    const cluster = clusterFor(isOwn ? config : this.#setup.config);
    const inputs = await new InputSources(config, cluster).readUnmerged(config.helm, []);
    const cache = this.#caches.getOrInsertComputed(config.name, openSourceCache);
    const renderer = new StackRenderer(
      {
        config,
        source,
        cluster,
        renderers: openKeylessRenderers(config),
        scripts: ports.scripts,
        // Some keys of the failures name the commit, which all trials share.
        cache: { ...cache, failures: openSourceCache().failures },
        now: () => ports.clock.now(),
      },
      inputs.variables.ok
        ? { kind: "unmerged", inputs, digest: ports.digest }
        : { kind: "offline", apiVersions: undefined },
    );
    const result = await renderer.render(commit);
    return result.ok
      ? { config, checkout: result.value, options: renderer.options }
      : toFault(result.problems, result.retryAtMs !== undefined);
  }
}

function toFault([first]: readonly Problem[], isTransient = false): TargetFault {
  const fault = first ? describeValidationError(first) : "it is invalid";
  return { fault, cause: isTransient ? "transient" : "invalid" };
}
