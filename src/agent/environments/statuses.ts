import { dequal } from "dequal";
import type { StackConfig } from "../../core/config/agent-config.ts";
import type { SetEnvironments } from "../../core/config/children/declarations.ts";
import {
  type ListedPullRequest,
  pullRequestKey,
} from "../../core/config/environments/pull-request.ts";
import { environmentKeyOf } from "../../core/config/environments/settings.ts";
import { ForgeError } from "../../core/model/base/errors.ts";
import { descendsFrom } from "../../core/plan/stacks/stack-set.ts";
import type { StackStatus } from "../../core/report/documents/status-document.ts";
import {
  describeEndedEnvironment,
  describeEnvironment,
  type EnvironmentState,
} from "../../core/report/history/environment-status.ts";
import type { EnvironmentForge } from "../../ports/environment-forge.ts";
import { currentStatusOf } from "../children/child-stacks.ts";
import type { StackSetup } from "../runtime/setup.ts";
import type { StackRegistry } from "../stacks/registry.ts";

/** GitHub accepts 1,000 statuses for a commit and context, and an environment may keep changing its state. */
const POSTS_MAX = 100;

/** See `EnvironmentSet`. */
interface Listing {
  readonly current: SetEnvironments | undefined;
  readonly pulls: readonly { readonly pull: ListedPullRequest; readonly isSkipped: boolean }[];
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

/** Shows each environment's state on its pull request. */
export class EnvironmentStatuses {
  readonly #deps: StatusDeps;
  readonly #set: Listing;
  /** By pull request and commit. */
  #posted = new Map<string, Posted>();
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
    this.#delivery ??= this.#deliver().finally(() => {
      this.#delivery = undefined;
    });
  }

  async settle(): Promise<void> {
    await this.#delivery;
  }

  async #deliver(): Promise<void> {
    const earlier = [...this.#posted.values()];
    const keys = new Set(this.#set.pulls.map(({ pull }) => keyOf(pull)));
    this.#posted = new Map([...this.#posted].filter(([key]) => keys.has(key)));
    const listed = new Set(this.#set.pulls.map(({ pull }) => pullRequestKey(pull)));
    for (const { pull, status } of earlier) {
      if (listed.has(pullRequestKey(pull)) || this.#failedInListing === this.#listing) continue;
      const ended = status && describeEndedEnvironment(status);
      if (ended !== undefined) await this.#post(pull, ended);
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
    return status.state !== posted.status.state || (isLaterListing && posted.count < POSTS_MAX);
  }

  /** `undefined` until the tree has the listing. */
  #describe(pull: ListedPullRequest, isSkipped: boolean): EnvironmentState | undefined {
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
      isSkipped,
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
