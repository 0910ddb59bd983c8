import type { PullRequestOrigin, StackConfig } from "../../config/agent-config.ts";
import { pullRequestKey } from "../../config/environments/pull-request.ts";
import type { Warning } from "../../manifests/manifest.ts";
import type { Problem } from "../../model/base/problem.ts";
import type { Declaration, Declarations, SetEnvironments } from "../declarations/declarations.ts";
import type { ChildConfig } from "./inheritance.ts";
import type { StackNames, StateOwners } from "./names.ts";
import { recordedDeclarationOf } from "./record.ts";

export function withEnvironments(
  declarations: Declarations | undefined,
  environments: SetEnvironments | undefined,
): Declarations | undefined {
  if (declarations === undefined || environments === undefined) return declarations;
  const { children, toolObjects = [] } = declarations;
  const objects = new Set(environments.children.flatMap(({ object }) => object ?? []));
  return {
    ...declarations,
    children: [...children.filter((each) => !each.environment), ...environments.children],
    toolObjects: [...toolObjects.filter((each) => !each.environment), ...objects],
    environments,
  };
}

/** Why a recorded environment that is not declared stays. `undefined` if it is to be removed. */
export function explainKeptEnvironment(
  declarations: Declarations | undefined,
  { refusedPullRequests }: { readonly refusedPullRequests?: SetEnvironments["refused"] },
  { environment }: Declaration,
): string | undefined {
  if (environment === undefined || refusedPullRequests === undefined) return undefined;
  return (
    declarations?.environments?.unknown ?? refusedPullRequests.get(pullRequestKey(environment))
  );
}

/** Whether the forge says that a child's pull request is closed, so that no unreadable part declares it. */
export function isClosed(
  { environment }: Pick<Declaration, "environment">,
  declarations: Declarations | undefined,
): boolean {
  const { closed } = declarations?.environments ?? {};
  return environment !== undefined && closed?.has(pullRequestKey(environment)) === true;
}

/** Marks a recorded environment whose pull request is closed. Its descendants inherit the mark. */
export function withClosing(
  child: ChildConfig,
  declarations: Declarations | undefined,
): ChildConfig {
  const { environment } = child.parent;
  if (environment?.endsOnClose !== true) return child;
  if (!(environment.isClosed ?? isClosed(child.parent, declarations))) return child;
  const claims = child.environments?.deleteClaims === true ? ["PersistentVolumeClaim"] : [];
  return {
    ...child,
    prune: { ...child.prune, kinds: [...child.prune.kinds, ...claims] },
    parent: { ...child.parent, environment: { ...environment, isClosed: true } },
  };
}

/** Why a pull request waits for a free place. */
export function explainFullSet({ environments }: StackConfig): string {
  return `children.pullRequests.limit allows only ${environments?.limit ?? 0}`;
}

/** Decides which of a set's pull requests get stacks. A refusal is no error of the set. */
export class EnvironmentAdmission {
  readonly refused: Map<string, string>;
  readonly #set: StackConfig;
  readonly #names: StackNames;
  readonly #states: StateOwners | undefined;
  readonly #listsPullRequests: boolean;
  readonly #admitted = new Set<string>();

  constructor(
    set: StackConfig,
    { environments }: Declarations,
    names: StackNames,
    states: StateOwners | undefined,
  ) {
    this.refused = new Map(environments?.refused);
    this.#set = set;
    this.#names = names;
    this.#states = states;
    this.#listsPullRequests = environments !== undefined;
  }

  get result(): { readonly refusedPullRequests?: SetEnvironments["refused"] } {
    return this.#listsPullRequests ? { refusedPullRequests: this.refused } : {};
  }

  /**
   * Those of the declarations with one name that count. A pull request's yield to the set's others. If they
   * are returned, their name is reserved. Call it for the existing children first.
   */
  select(sameName: readonly Declaration[]): readonly Declaration[] {
    const [first] = sameName;
    const others = sameName.filter(({ environment }) => environment === undefined);
    if (others.length === 0) {
      return first?.environment && this.#admit(first, first.environment) ? sameName : [];
    }
    for (const { environment, name } of sameName) {
      if (environment === undefined) continue;
      this.refused.set(pullRequestKey(environment), `the set has stack ${name} without it too`);
    }
    return others;
  }

  /** Why a declaration from `select` cannot have its name. */
  claimUnlessReserved(declaration: Declaration): Problem | undefined {
    return declaration.environment ? undefined : this.#names.claim(this.#set, declaration);
  }

  #admit(declaration: Declaration, environment: PullRequestOrigin): boolean {
    const [names, states] = [this.#names, this.#states];
    const key = pullRequestKey(environment);
    const { name } = declaration;
    const { limit = 0 } = this.#set.environments ?? {};
    const owner = states?.get(name) ?? "foreign";
    let reason: string | undefined;
    if (names.isNew(name) && !this.#admitted.has(key) && this.#admitted.size >= limit) {
      reason = explainFullSet(this.#set);
    } else if (owner !== "foreign" && recordedDeclarationOf(owner).environment === undefined) {
      reason = `the name ${name} belongs to a stack that is no environment`;
    } else reason = names.claim(this.#set, declaration)?.what;
    if (reason === undefined) this.#admitted.add(key);
    else this.refused.set(key, reason);
    return reason === undefined;
  }
}

export function warnOfRefusals(
  { parent, name }: StackConfig,
  refused: SetEnvironments["refused"],
): readonly Warning[] {
  return Array.from(refused, ([key, reason]) => ({
    where: parent?.file ?? name,
    what: `pull request ${key} is not deployed: ${reason}`,
  }));
}
