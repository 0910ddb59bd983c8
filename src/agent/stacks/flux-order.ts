import type { StackConfig } from "../../core/config/agent-config.ts";
import { descendsFrom, followSameRef } from "../../core/config/stack-set.ts";
import type { StackWait } from "../../core/plan/model/snapshot.ts";
import {
  isJudged,
  isReadyForFlux,
  listUnfinishedCommits,
  type UnfinishedStack,
} from "../../core/plan/stacks/flux-readiness.ts";
import type { Dependency } from "../../core/plan/stacks/rollout.ts";
import type { StackSetup } from "../runtime/setup.ts";
import type { ClearedCommit } from "./cleared-commit.ts";
import type { StackRegistry } from "./registry.ts";
import { listLineage, sharesInputs } from "./shared-inputs.ts";

interface Deps {
  readonly setup: StackSetup;
  readonly registry: Pick<StackRegistry, "get">;
  readonly cleared: Pick<ClearedCommit, "advance" | "predates">;
  /** @throws {AgentError} */
  readonly check: (stack: StackConfig) => Promise<CheckedDependency>;
}

export interface CheckedDependency {
  readonly dependency: Dependency;
  /** `undefined` if it has rolled out. */
  readonly wait: StackWait | undefined;
}

/**
 * One decision on whether a Flux child may pass a dependency that has not rolled out. It may if Flux
 * would call the dependency ready, and all that is unfinished there came before the child's changes.
 */
export class FluxOrder {
  readonly #deps: Deps;
  readonly #visited = new Set<string>();

  constructor(deps: Deps) {
    this.#deps = deps;
  }

  /** @throws {AgentError} */
  async mayPass(stack: StackConfig, checked: CheckedDependency): Promise<boolean> {
    if (!this.#isOrderedOnlyByFlux(stack) || this.#deps.cleared.advance() === undefined) {
      return false;
    }
    return this.#mayPass(stack, checked, true);
  }

  #isOrderedOnlyByFlux(stack: StackConfig): boolean {
    const { config, stacks } = this.#deps.setup;
    if (config.children?.waitForRollouts === true || !isFluxChild(config)) return false;
    const ancestors = (config.parent?.lineage ?? []).flatMap(
      (name) => stacks.current.get(name) ?? [],
    );
    const others = stacks.current
      .withDependencies([config, ...ancestors])
      .filter((each) => !isFluxChild(each));
    return !stacks.current.withDependencies(others).some(({ name }) => name === stack.name);
  }

  /** @param isAwaited Whether Flux would wait for this stack to be ready. */
  async #mayPass(
    config: StackConfig,
    { dependency, wait }: CheckedDependency,
    isAwaited: boolean,
  ): Promise<boolean> {
    if (wait === undefined) return true;
    const { reason } = wait.blocker;
    if (wait.exempt !== undefined || reason === "Cycle" || reason === "NotObserved") return false;
    const newestRollout = this.#deps.registry.get(config.name)?.rollouts.records[0];
    const stack = { ...dependency, config, newestRollout };
    if ((isAwaited || isJudged(config)) && !isReadyForFlux(stack)) return false;
    if (isAwaited && !(await this.#mayPassChecked(config))) return false;
    return (await this.#hasOnlyEarlierChanges(stack)) && this.#mayPassChildren(stack, isAwaited);
  }

  async #mayPassChildren(
    { config, status }: UnfinishedStack,
    isAwaited: boolean,
  ): Promise<boolean> {
    const { rolledOut = 0, total = 0 } = status.children ?? {};
    if (rolledOut === total) return true;
    const children = this.#deps.setup.stacks.current.childrenOf(config.name);
    const awaitsChildren = isAwaited && config.parent?.tool?.skipsHealth !== true;
    return children.length >= total && this.#mayPassAll(children, awaitsChildren);
  }

  /** The stacks that `healthChecks` names. Its own checks do not run while an object is unsettled. */
  async #mayPassChecked(config: StackConfig): Promise<boolean> {
    const names = (config.gates.healthChecks ?? [])
      .flatMap(({ stack }) => stack ?? [])
      .filter((name) => !descendsFrom(config, name));
    const stacks = names.flatMap((name) => this.#deps.setup.stacks.current.get(name) ?? []);
    return stacks.length === names.length && this.#mayPassAll(stacks, true);
  }

  async #mayPassAll(stacks: readonly StackConfig[], isAwaited: boolean): Promise<boolean> {
    for (const stack of stacks) {
      const key = `${stack.name} ${isAwaited}`;
      if (stack.parent?.isRemoved === true || this.#visited.has(key)) continue;
      this.#visited.add(key);
      if (!(await this.#mayPass(stack, await this.#deps.check(stack), isAwaited))) return false;
    }
    return true;
  }

  async #hasOnlyEarlierChanges(stack: UnfinishedStack): Promise<boolean> {
    const { cleared, setup } = this.#deps;
    const { config, status, tip } = stack;
    if (status.tip !== tip) return false;
    // Commits cannot tell when a variable arrived.
    const { trigger, commit: changedAt = "" } = stack.newestRollout ?? {};
    const isVariableUnfinished =
      trigger === "inputs" &&
      listUnfinishedCommits(stack, changedAt).includes(changedAt) &&
      sharesInputs(setup, listLineage(setup, config));
    if (isVariableUnfinished) return false;
    if (!followSameRef(config, setup.config)) return this.#isDeclaredEarlier(config);
    const lastChange = config.parent?.sharesCommit ? this.#lastChangeOf(config, status) : tip;
    if (await cleared.predates(lastChange)) return true;
    for (const commit of new Set(listUnfinishedCommits(stack, lastChange))) {
      if (!(await cleared.predates(commit))) return false;
    }
    return true;
  }

  /** A commit of this stack's source can change a stack of another source only by declaring it. */
  async #isDeclaredEarlier(stack: StackConfig): Promise<boolean> {
    const { cleared, setup } = this.#deps;
    const parent = setup.stacks.current.get(stack.parent?.name ?? "");
    if (parent === undefined) return true;
    return followSameRef(parent, setup.config)
      ? cleared.predates(this.#lastChangeOf(stack))
      : this.#isDeclaredEarlier(parent);
  }

  /** Empty if unknown. */
  #lastChangeOf({ name }: StackConfig, status?: Dependency["status"]): string {
    const local = this.#deps.registry.get(name);
    return (local ? local.source.changedBy : status?.lastChange?.commit) ?? "";
  }
}

function isFluxChild({ parent }: StackConfig): boolean {
  return parent?.tool?.name === "flux";
}
