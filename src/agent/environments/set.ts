import { dequal } from "dequal";
import type {
  Declaration,
  Declarations,
  SetEnvironments,
} from "../../core/children/declarations/declarations.ts";
import { GeneratorError } from "../../core/compat/argocd/application-set/parameters.ts";
import { listsPullRequests } from "../../core/compat/argocd/application-set/pull-requests.ts";
import type { StackConfig } from "../../core/config/agent-config.ts";
import {
  type ListedPullRequest,
  pullRequestKey,
} from "../../core/config/environments/pull-request.ts";
import { RenderError } from "../../core/manifests/render/error.ts";
import { AgentError, ForgeError } from "../../core/model/base/errors.ts";
import { listAt } from "../../core/model/object/json.ts";
import type { EnvironmentForge } from "../../ports/environment-forge.ts";
import type { StackSetup } from "../runtime/setup.ts";
import { pause, untilAborted } from "../runtime/timers.ts";
import type { WorkQueue } from "../runtime/work-queue.ts";
import { isApplicationSetStack } from "../source/render/application-set.ts";
import type { RenderOptions } from "../source/render/outputs.ts";
import { StackRenderer, toRenderable } from "../source/stack-renderer.ts";
import { findApplicationCandidates } from "./applications.ts";
import { type Departures, findDepartures } from "./departures.ts";
import { type CandidatePullRequest, RefusedPullRequest } from "./generation.ts";
import { findResourceSetCandidates } from "./resource-sets.ts";
import { EnvironmentStatuses, type StatusDeps } from "./statuses.ts";

/** How long a set's first pass waits for the forge. Without the wait, each environment would start twice. */
const FIRST_LIST_MS = 10_000;

/** The shortest time between two listings, if a commit asks for one. */
const INTERVAL_MS_MIN = 2_000;

/** The most pull requests of one set whose templates are filled in. The oldest come first. */
const CANDIDATES_MAX = 200;

/** The most pull requests from forks that are told why they have no environment. The newest come first. */
const FORKS_MAX = 50;

const NOT_LISTED: SetEnvironments = {
  children: [],
  refused: new Map(),
  unknown: "its pull request has not been listed yet",
};

/** Whether the stack is a set that has a child for each pull request. */
export function hasEnvironments({
  applicationSet,
  helm,
  parent,
  resourceSet,
}: StackConfig): boolean {
  if (parent?.isRemoved === true) return false;
  if (resourceSet !== undefined) return "environments" in helm.values;
  return listAt(applicationSet?.spec, "generators").some(listsPullRequests);
}

interface Deps extends StatusDeps {
  readonly queue: Pick<WorkQueue, "requestPass">;
}

export function openEnvironments(deps: Deps): EnvironmentSet | undefined {
  return hasEnvironments(deps.setup.config) ? new EnvironmentSet(deps) : undefined;
}

/** The open pull requests of each repository, as far as one listing has asked for them. */
type Lists = Map<string, readonly ListedPullRequest[]>;

interface Result {
  readonly declarations: readonly Declaration[];
  readonly refusal?: RefusedPullRequest;
  /** Whether the next listing tries again. */
  readonly isTransient?: true;
}

/** Lists a set's pull requests beside its passes, and turns them into declarations. */
export class EnvironmentSet {
  /** From the last listing that succeeded. `undefined` until one has. */
  current: SetEnvironments | undefined;
  /** The pull requests of `current`, and those from forks that pass the filters. */
  pulls: readonly { readonly pull: ListedPullRequest; readonly isSkipped: boolean }[] = [];
  deselected: Departures["deselected"] = [];
  /** Why the last listing failed. */
  error: string | undefined;
  readonly statuses: EnvironmentStatuses;
  readonly #setup: StackSetup;
  readonly #registry: Deps["registry"];
  readonly #queue: Pick<WorkQueue, "requestPass">;
  readonly #forges = new Map<string, EnvironmentForge>();
  readonly #stopped = new AbortController();
  readonly #listedOnce = new AbortController();
  /** By commit and pull request, so that an unchanged one is not rendered again, and keeps its objects. */
  #results = new Map<string, Result>();
  #isListingPublished = false;
  /** Whether `error` is the set's own fault. */
  #isBroken = false;
  #wake = new AbortController();
  #loop: Promise<void> | undefined;
  #commit = "";

  constructor(deps: Deps) {
    const { setup, queue } = deps;
    this.statuses = new EnvironmentStatuses(deps, this);
    this.#setup = setup;
    this.#registry = deps.registry;
    this.#queue = queue;
  }

  /** Call it with the set's active commit. The first call starts the listing, and waits for it briefly. */
  async follow(commit: string): Promise<void> {
    if (commit === this.#commit) return;
    this.#commit = commit;
    this.#wake.abort();
    if (this.#loop !== undefined) return;
    this.#loop = this.#run();
    this.#setup.background.watch(this.#loop);
    await pause(this.#setup.ports.clock, FIRST_LIST_MS, this.#listedOnce.signal);
  }

  /** What the set's record should have. @param earlier What it has, from before the set restarted. */
  publish(earlier: Declarations | undefined): SetEnvironments {
    this.#isListingPublished = this.current !== undefined;
    return this.current ?? earlier?.environments ?? NOT_LISTED;
  }

  /** Whether the record has a listing from this process, and the forge has answered the last one. */
  get isListed(): boolean {
    return this.#isListingPublished && (this.error === undefined || this.#isBroken);
  }

  forgeOf(repository: string): EnvironmentForge {
    const forge = this.#forges.get(repository) ?? this.#setup.ports.openForge?.(repository);
    if (forge === undefined) throw new ForgeError("unauthorized", "this process has no forge");
    this.#forges.set(repository, forge);
    return forge;
  }

  async close(): Promise<void> {
    this.#stopped.abort();
    this.#wake.abort();
    this.#listedOnce.abort();
    await this.statuses.settle();
    await Promise.all([
      this.#loop,
      ...[...this.#forges.values()].map(async (each) => each.close()),
    ]);
  }

  async #run(): Promise<void> {
    const { config, ports } = this.#setup;
    const { signal } = this.#stopped;
    const everyMs = config.environments?.everyMs ?? 60_000;
    const { options } = new StackRenderer(toRenderable(this.#setup), { kind: "live" });
    while (!signal.aborted) {
      this.#wake = new AbortController();
      let retryAtMs = 0;
      const refreshed = this.#refresh(options).catch((error: unknown) => {
        if (signal.aborted) return;
        this.#fail(error);
        if (error instanceof ForgeError) retryAtMs = error.retryAtMs ?? 0;
      });
      await untilAborted(refreshed, signal);
      this.#listedOnce.abort();
      const minMs = Math.max(Math.min(INTERVAL_MS_MIN, everyMs), retryAtMs - ports.clock.now());
      await pause(ports.clock, minMs, signal);
      await pause(ports.clock, Math.max(0, everyMs - minMs), this.#wake.signal);
    }
  }

  #fail(error: unknown): void {
    const isExpected = [AgentError, GeneratorError, RenderError].some(
      (each) => error instanceof each,
    );
    if (!isExpected || !(error instanceof Error)) throw error;
    this.#isBroken = isFaultOfSet(error);
    const { config, ports } = this.#setup;
    // The error of a stand-in (`restoreFailingSet`) is about nothing that is in Git.
    const isStandIn = this.#isBroken && config.applicationSet && config.parent?.invalid?.restored;
    const cause = isStandIn ? "the set's declaration is invalid" : error.message;
    const message = `the pull requests cannot be listed, so no environment changes: ${cause}`;
    if (message === this.error) return;
    this.error = message;
    ports.log.warn(message, { stack: config.name });
    this.#queue.requestPass();
  }

  async #refresh(options: RenderOptions): Promise<void> {
    try {
      await this.#list(options);
    } catch (error) {
      if (isFaultOfSet(error)) await this.#dropClosed();
      throw error;
    }
  }

  /** The forge can tell that a pull request is closed without the set's generators. */
  async #dropClosed(): Promise<void> {
    const { environments, name } = this.#setup.config;
    const lists: Lists = new Map();
    const { stacks = [] } = this.#registry.children.tree.children.get(name) ?? {};
    for (const repository of environments?.repositories ?? []) {
      if (!stacks.some(({ parent }) => parent.environment?.repository === repository)) continue;
      lists.set(repository, await this.forgeOf(repository).listAll());
    }
    const { closed } = await this.#findDepartures([], lists);
    if (dequal(this.current?.closed ?? new Set(), closed)) return;
    const { declarations } = this.#registry.children.feedOf(name).record;
    const last = this.current ?? declarations?.environments ?? NOT_LISTED;
    const children = last.children.filter(
      ({ environment }) => !(environment && closed.has(pullRequestKey(environment))),
    );
    this.current = { ...last, children, closed };
    this.#queue.requestPass();
  }

  async #list(options: RenderOptions): Promise<void> {
    const commit = this.#commit;
    const lists: Lists = new Map();
    const candidates = await this.#findCandidates(commit, options, lists, (each) => !each.isFork);
    const forks = await this.#findForks(commit, options, lists);
    const { closed, deselected, unlisted } = await this.#findDepartures(candidates, lists);
    const results = new Map<string, Result>();
    const children: Declaration[] = [];
    const refused = new Map(
      unlisted.map((key) => [key, "the forge's list lacks it, but it is open"]),
    );
    const pulls = [];
    for (const [index, candidate] of candidates.entries()) {
      if (this.#stopped.signal.aborted) return;
      const { pull } = candidate;
      const key = JSON.stringify([commit, candidate.origin, pull]);
      const result =
        index < CANDIDATES_MAX ? (this.#results.get(key) ?? (await declare(candidate))) : TOO_MANY;
      if (result.isTransient !== true) results.set(key, result);
      const { declarations, refusal = findClash(declarations, children) } = result;
      if (refusal === undefined) children.push(...declarations);
      else refused.set(pullRequestKey(pull), refusal.message);
      if (refusal !== undefined || declarations.length > 0) {
        pulls.push({ pull, isSkipped: refusal?.isSkipped === true });
      }
    }
    this.#results = results;
    this.pulls = [...pulls, ...forks.map((pull) => ({ pull, isSkipped: true }))];
    this.deselected = deselected;
    this.#onListed({ children, refused, closed });
  }

  /** Runs only the filters. No template sees a fork's texts. */
  async #findForks(
    commit: string,
    options: RenderOptions,
    lists: Lists,
  ): Promise<readonly ListedPullRequest[]> {
    const open = [...lists.values()].flat();
    if (!open.some(({ isFork }) => isFork)) return [];
    // A status belongs to a commit, so a fork's would replace that of an environment at the same one.
    const taken = new Set(open.flatMap(({ headCommit, isFork }) => (isFork ? [] : headCommit)));
    const forks = await this.#findCandidates(
      commit,
      options,
      lists,
      ({ headCommit }) => !taken.has(headCommit),
    );
    return forks.map(({ pull }) => pull).slice(-FORKS_MAX);
  }

  async #findDepartures(
    candidates: readonly CandidatePullRequest[],
    lists: Lists,
  ): Promise<Departures> {
    return findDepartures(this.#setup.config.name, this.#registry.children.nameOwners, {
      lists,
      selected: candidates.map(({ pull }) => pull),
      isOpen: async (pull) =>
        this.current?.closed?.has(pullRequestKey(pull)) !== true &&
        this.forgeOf(pull.repository).isOpen(pull.number),
    });
  }

  #onListed(environments: SetEnvironments): void {
    const hasChanged = !dequal(this.current, environments);
    const isNews = hasChanged || this.error !== undefined;
    if (hasChanged) this.current = environments;
    this.error = undefined;
    if (isNews) this.#queue.requestPass();
    this.statuses.onListed();
  }

  async #findCandidates(
    commit: string,
    options: RenderOptions,
    lists: Lists,
    isWanted: (pull: ListedPullRequest) => boolean,
  ): Promise<readonly CandidatePullRequest[]> {
    const { config } = this.#setup;
    const list = async (repository: string): Promise<readonly ListedPullRequest[]> => {
      const pulls = lists.get(repository) ?? (await this.forgeOf(repository).listAll());
      lists.set(repository, pulls);
      return pulls.filter((each) => isWanted(each) && !this.#isOwnBranch(each.branch));
    };
    const context = { options, list, openSource: this.#setup.openOtherSource };
    const candidates = await (isApplicationSetStack(config)
      ? findApplicationCandidates(config, commit, context)
      : findResourceSetCandidates(config, context));
    return candidates.toSorted((a, b) => a.pull.number - b.pull.number);
  }

  /** Any agent's proposals, reverts and promotions, and the branches that this one is configured to push to. */
  #isOwnBranch(branch: string): boolean {
    const { all } = this.#setup.stacks.current;
    return branch.startsWith("lockstep/") || all.some(({ reports }) => reports.branch === branch);
  }
}

function isFaultOfSet(error: unknown): boolean {
  return error instanceof GeneratorError || error instanceof RenderError;
}

const TOO_MANY: Result = {
  declarations: [],
  refusal: new RefusedPullRequest(
    `the set selects more than ${CANDIDATES_MAX} pull requests`,
    true,
  ),
};

async function declare(candidate: CandidatePullRequest): Promise<Result> {
  const { branch, headCommit } = candidate.pull;
  try {
    if (branch === "" || !/^[a-f\d]{40,64}$/.test(headCommit)) {
      throw new RefusedPullRequest("the forge names no commit for it", true);
    }
    return { declarations: await candidate.declare() };
  } catch (error) {
    if (error instanceof RefusedPullRequest) return { declarations: [], refusal: error };
    if (!(error instanceof AgentError || error instanceof RenderError)) throw error;
    return { declarations: [], refusal: new RefusedPullRequest(error.message), isTransient: true };
  }
}

/** A name that two declarations share would make both invalid, so the newer pull request yields. */
function findClash(
  added: readonly Declaration[],
  earlier: readonly Declaration[],
): RefusedPullRequest | undefined {
  const { name } = added.find((each) => earlier.some((other) => other.name === each.name)) ?? {};
  return name === undefined
    ? undefined
    : new RefusedPullRequest(`an older pull request has the name ${name}`);
}
