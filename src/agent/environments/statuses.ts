import { dequal } from "dequal";
import type { SetEnvironments } from "../../core/children/declarations/declarations.ts";
import { explainFullSet } from "../../core/children/settings/environments.ts";
import type { StackConfig } from "../../core/config/agent-config.ts";
import {
  type ListedPullRequest,
  pullRequestKey,
} from "../../core/config/environments/pull-request.ts";
import { environmentKeyOf } from "../../core/config/environments/settings.ts";
import { descendsFrom } from "../../core/config/stack-set.ts";
import { ForgeError } from "../../core/model/base/errors.ts";
import {
  describeEndedEnvironment,
  describeEnvironment,
  type EnvironmentState,
} from "../../core/report/history/environment-status.ts";
import type { StackStatus } from "../../core/state/status/status-document.ts";
import type { EnvironmentForge } from "../../ports/environment-forge.ts";
import { currentStatusOf } from "../children/child-stacks.ts";
import type { StackSetup } from "../runtime/setup.ts";
import type { StackRegistry } from "../stacks/registry.ts";

/** GitHub accepts 1,000 statuses for a commit and context, and an environment may keep changing its state. */
const POSTS_MAX = 100;

/** In how many listings the last status of an ended environment is tried. */
const ENDED_ATTEMPTS_MAX = 10;

const FORK_REFUSAL = "a pull request from a fork gets no environment";

/** See `EnvironmentSet`. */
interface Listing {
  readonly current: SetEnvironments | undefined;
  readonly pulls: readonly { readonly pull: ListedPullRequest; readonly isSkipped: boolean }[];
  readonly deselected: readonly ListedPullRequest[];
  readonly error: string | undefined;
  forgeOf(repository: string): EnvironmentForge;
}

export interface StatusDeps {
  readonly setup: StackSetup;
  readonly registry: Pick<StackRegistry, "children" | "get" | "isInTransition">;
}

interface Posted {
  readonly pull: ListedPullRequest;
  /** Unset if it must be sent again after the next listing. */
  readonly status: EnvironmentState | undefined;
  /** Whether GitLab may start a pipeline that lacks it. */
  readonly mustRepeat?: boolean;
  readonly listing: number;
  readonly count: number;
}

interface Ended {
  readonly pull: ListedPullRequest;
  readonly status: EnvironmentState;
  listing: number;
  attemptsLeft: number;
}

/** Shows each environment's state on its pull request. */
export class EnvironmentStatuses {
  readonly #deps: StatusDeps;
  readonly #set: Listing;
  /** By pull request and commit. */
  #posted = new Map<string, Posted>();
  /** By pull request. */
  readonly #ended = new Map<string, Ended>();
  /** Counts the listings, which pace the retries. */
  #listing = 0;
  #failedInListing = -1;
  #delivery: Promise<void> | undefined;

  constructor(deps: StatusDeps, set: Listing) {
    this.#deps = deps;
    this.#set = set;
  }

  onListed(): void {
    this.#listing += 1;
    this.update();
  }

  /** Call it after each pass of the set. A change of a child's state causes one. */
  update(): void {
    if (this.#deps.setup.config.environments?.commitStatus === false) return;
    this.#delivery ??= this.#deliver().finally(() => {
      this.#delivery = undefined;
    });
    this.#deps.setup.background.watch(this.#delivery);
  }

  async settle(): Promise<void> {
    await this.#delivery;
  }

  async #deliver(): Promise<void> {
    this.#noteEnded();
    const keys = new Set(this.#set.pulls.map(({ pull }) => keyOf(pull)));
    this.#posted = new Map([...this.#posted].filter(([key]) => keys.has(key)));
    for (const ended of this.#ended.values()) {
      const isDue = ended.attemptsLeft > 0 && ended.listing < this.#listing;
      if (!isDue || this.#failedInListing === this.#listing) continue;
      ended.listing = this.#listing;
      ended.attemptsLeft = (await this.#post(ended.pull, ended.status))
        ? 0
        : ended.attemptsLeft - 1;
    }
    for (let next = this.#findNext(); next !== undefined; next = this.#findNext()) {
      const { pull, status } = next;
      const count = this.#posted.get(keyOf(pull))?.count ?? 0;
      const attempt = { pull, status: undefined, listing: this.#listing, count };
      this.#posted.set(keyOf(pull), attempt);
      const result = await this.#post(pull, status);
      if (result) {
        this.#posted.set(keyOf(pull), { ...attempt, ...result, status, count: count + 1 });
      }
    }
  }

  #noteEnded(): void {
    const { deselected, pulls } = this.#set;
    const listed = new Set(pulls.map(({ pull }) => pullRequestKey(pull)));
    const lingering = new Set(deselected.map(pullRequestKey));
    for (const [key, { attemptsLeft }] of this.#ended) {
      if (listed.has(key) || (attemptsLeft === 0 && !lingering.has(key))) this.#ended.delete(key);
    }
    // At GitLab, a job that an earlier leader left pending would block the merge.
    const isGitLab = this.#deps.setup.config.environments?.forge.forge === "gitlab";
    const inherited = isGitLab ? deselected.map((pull) => ({ pull, status: undefined })) : [];
    for (const { pull, status } of [...this.#posted.values(), ...inherited]) {
      const key = pullRequestKey(pull);
      if (listed.has(key) || this.#ended.has(key) || pull.isFork === true) continue;
      const attempts = { listing: -1, attemptsLeft: ENDED_ATTEMPTS_MAX };
      this.#ended.set(key, { pull, status: describeEndedEnvironment(status), ...attempts });
    }
  }

  /** `undefined` if the forge did not take it. */
  async #post(
    pull: ListedPullRequest,
    status: EnvironmentState,
  ): Promise<{ readonly mustRepeat: boolean } | undefined> {
    const { clusterName, config, linkTo, mask, ports } = this.#deps.setup;
    try {
      const mustRepeat = await this.#set
        .forgeOf(pull.repository)
        .ensureStatus(pull, `lockstep/${clusterName}/${config.name}/environment`, {
          state: status.state,
          isNeutral: status.isNeutral,
          description: mask.apply(status.description),
          url: linkTo(status.stack ?? config.name) ?? pull.url,
        });
      return { mustRepeat };
    } catch (error) {
      if (!(error instanceof ForgeError)) throw error;
      const fields = { stack: config.name, code: error.code };
      ports.log.warn(`cannot show an environment's state: ${error.message}`, fields);
      // The other requests would only add to a rate limit.
      if (error.retryAtMs !== undefined) this.#failedInListing = this.#listing;
      return undefined;
    }
  }

  #findNext(): { pull: ListedPullRequest; status: EnvironmentState } | undefined {
    const { registry, setup } = this.#deps;
    const { name } = setup.config;
    const isRunning = registry.get(name)?.setup === setup && !registry.isInTransition(name);
    if (!isRunning || this.#set.error !== undefined) return undefined;
    if (this.#failedInListing === this.#listing) return undefined;
    for (const { pull, isSkipped } of this.#set.pulls) {
      const status = this.#describe(pull, isSkipped);
      if (
        pull.headCommit !== "" &&
        status !== undefined &&
        this.#isDue(status, this.#posted.get(keyOf(pull)))
      ) {
        return { pull, status };
      }
    }
    return undefined;
  }

  #isDue(status: EnvironmentState, posted: Posted | undefined): boolean {
    if (posted === undefined) return true;
    const isLaterListing = posted.listing < this.#listing;
    if (posted.status === undefined) return isLaterListing;
    if (dequal(posted.status, status)) return posted.mustRepeat === true && isLaterListing;
    // A restart or a replaced pod is no news for a commit that has had its result.
    if (status.state === "pending" && posted.status.state === "success") return false;
    const isNewState =
      status.state !== posted.status.state || status.isNeutral !== posted.status.isNeutral;
    return isNewState || (isLaterListing && posted.count < POSTS_MAX);
  }

  /** `undefined` until the tree has the listing. */
  #describe(pull: ListedPullRequest, isSkipped: boolean): EnvironmentState | undefined {
    if (pull.isFork) return describeEnvironment({ refusal: FORK_REFUSAL, isSkipped, stacks: [] });
    const { registry, setup } = this.#deps;
    const { name } = setup.config;
    const { children, stacks } = registry.children.tree;
    const { declarations } = registry.children.feedOf(name).record;
    if (declarations?.environments !== this.#set.current) return undefined;
    const key = pullRequestKey(pull);
    const own = stacks.filter(
      (each) =>
        environmentKeyOf(each) === key && descendsFrom(each, name) && !each.parent?.isRemoved,
    );
    const refusal = children.get(name)?.refusedPullRequests?.get(key);
    return describeEnvironment({
      refusal,
      isSkipped: isSkipped || refusal === explainFullSet(setup.config),
      stacks: own.map((each) => ({ name: each.name, status: this.#statusOf(each, pull) })),
    });
  }

  /** `undefined` until the stack has had a pass with the settings of the pull request's newest commit. */
  #statusOf({ name, parent }: StackConfig, pull: ListedPullRequest): StackStatus | undefined {
    const { registry } = this.#deps;
    const stack = registry.isInTransition(name) ? undefined : registry.get(name);
    if (stack?.health.passEndedAtMs === undefined) return undefined;
    const { environment } = stack.setup.config.parent ?? {};
    const isCurrent = parent?.invalid !== undefined || environment?.headCommit === pull.headCommit;
    return isCurrent ? currentStatusOf(stack) : undefined;
  }
}

function keyOf(pull: ListedPullRequest): string {
  return `${pullRequestKey(pull)} ${pull.headCommit}`;
}
