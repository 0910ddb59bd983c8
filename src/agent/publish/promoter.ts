import { dequal } from "dequal";
import type { PromoteConfig, StackConfig } from "../../core/config/agent-config.ts";
import { rootNameOf } from "../../core/config/children/tree.ts";
import { AgentError, SourceError } from "../../core/model/base/errors.ts";
import { haveSameItems } from "../../core/model/base/memoize.ts";
import { formatTime } from "../../core/model/base/time.ts";
import { rolloutOf } from "../../core/plan/stacks/rollout.ts";
import { followSameRef, type StackSet } from "../../core/plan/stacks/stack-set.ts";
import type { PromotionStatus, StackStatus } from "../../core/report/documents/status-document.ts";
import { isStackOff, withoutReady } from "../../core/report/documents/status-predicates.ts";
import {
  describePromotionRequest,
  explainPromotion,
} from "../../core/report/messages/promotion.ts";
import { assess, withVerdict } from "../../core/report/verdict/assessment.ts";
import type { Effects } from "../../core/report/verdict/effects.ts";
import type { ForgePort } from "../../ports/forge-port.ts";
import type { PromotionPort } from "../../ports/promotion-port.ts";
import { type Backoff, nextAttemptAtMs } from "../runtime/backoff.ts";
import { pause } from "../runtime/timers.ts";
import type { OtherStacks } from "../stacks/other-stacks.ts";
import type { PublisherContext } from "./context.ts";
import { pageLink } from "./pull-request-content.ts";

const CHECK_INTERVAL_MS = 1_000;
/**
 * The check interval when other stacks must be healthy too. It is longer because reading them may
 * take requests.
 */
const MULTI_STACK_CHECK_INTERVAL_MS = 5_000;
const BACKOFF: Backoff = { firstMs: 60_000 };
/** If the health is unknown for this long, the healthy period starts again. */
const UNKNOWN_HEALTH_MS_MAX = 30_000;

interface Deps extends Pick<PublisherContext, "setup" | "currentStatus" | "elector" | "queue"> {
  readonly otherStacks: Pick<OtherStacks, "readStatus">;
}

type Outcome = Omit<PromotionStatus, "branch" | "commit">;

interface Target extends PromoteConfig {
  readonly git: PromotionPort;
}

/**
 * Promotes the active revision once it has been healthy for `promote.after`. Only time observed by
 * this leader counts.
 */
export class Promoter {
  readonly #deps: Deps;
  readonly #target: Target | undefined;
  /** The other stacks that must be healthy. */
  #requiredStacks: readonly StackConfig[] = [];
  #status: PromotionStatus | undefined;
  #healthyPeriod:
    | { readonly commit: string; readonly sinceMs: number; lastHealthyAtMs: number }
    | undefined;
  #retryAtMs = 0;

  constructor(deps: Deps) {
    const { config, ports } = deps.setup;
    this.#deps = deps;
    this.#target = ports.promotion && config.promote && { ...config.promote, git: ports.promotion };
  }

  get status(): PromotionStatus | undefined {
    return this.#status;
  }

  /**
   * Restores a finished promotion, so that a restart does not promote the commit again after a user has
   * reset the target branch.
   */
  restore(storedStatus: PromotionStatus | undefined): void {
    this.#healthyPeriod = undefined;
    this.#status =
      isDone(storedStatus) && storedStatus?.branch === this.#target?.branch
        ? storedStatus
        : undefined;
  }

  /**
   * Restarts the healthy period if the pass found an obstacle, so that a short failure between two
   * checks is not missed.
   */
  onPassEnded(): void {
    if (this.#healthyPeriod === undefined) return;
    if (findObstacle(this.#deps.currentStatus(), this.#healthyPeriod.commit) !== undefined) {
      this.#healthyPeriod = undefined;
    }
  }

  async run(signal: AbortSignal): Promise<void> {
    const target = this.#target;
    if (target === undefined) return;
    const { elector, setup } = this.#deps;
    while (!signal.aborted) {
      const commit = this.#deps.currentStatus().revision;
      const isPending = commit !== "" && !(isDone(this.#status) && this.#status?.commit === commit);
      const isPromotingStack = this.#updateRequiredStacks();
      if (!elector.isLeader || !isPromotingStack) this.#healthyPeriod = undefined;
      else if (isPending) {
        const outcome = await this.#promoteIfDue(target, commit);
        if (outcome !== undefined) this.#setStatus({ branch: target.branch, commit, ...outcome });
      }
      await pause(
        setup.ports.clock,
        this.#requiredStacks.length === 0 ? CHECK_INTERVAL_MS : MULTI_STACK_CHECK_INTERVAL_MS,
        signal,
      );
    }
  }

  /**
   * Updates the stacks that must be healthy, and restarts the healthy period if they changed.
   * @returns whether this stack promotes. Among stacks that are promoted together, only the first
   * one does.
   */
  #updateRequiredStacks(): boolean {
    const { config, stacks } = this.#deps.setup;
    const promotedStacks = stacks.current.findPromotedTogether(config);
    const isPromotingStack = promotedStacks[0]?.name === config.name;
    // `slice(1)` leaves out this stack.
    const required = isPromotingStack
      ? findRequiredStacks(promotedStacks, stacks.current).slice(1)
      : [];
    if (!haveSameItems(required, this.#requiredStacks)) this.#healthyPeriod = undefined;
    this.#requiredStacks = required;
    if (!isPromotingStack && this.#status !== undefined) {
      this.#status = undefined;
      this.#deps.queue.requestPass();
    }
    return isPromotingStack;
  }

  /**
   * Checks the health, and promotes the commit if it is due.
   * @returns `undefined` if there is nothing new to report.
   */
  async #promoteIfDue(target: Target, commit: string): Promise<Outcome | undefined> {
    const { clock } = this.#deps.setup.ports;
    try {
      const { reason, isKnown } = await this.#assessHealth(commit);
      if (reason !== undefined) {
        this.#healthyPeriod = undefined;
        return { state: "held", reason };
      }
      if (!isKnown) return undefined;
      const nowMs = clock.now();
      if (
        this.#healthyPeriod?.commit !== commit ||
        nowMs - this.#healthyPeriod.lastHealthyAtMs > UNKNOWN_HEALTH_MS_MAX
      ) {
        this.#healthyPeriod = { commit, sinceMs: nowMs, lastHealthyAtMs: nowMs };
      }
      this.#healthyPeriod.lastHealthyAtMs = nowMs;
      const dueAtMs = this.#healthyPeriod.sinceMs + target.afterMs;
      if (nowMs < dueAtMs) return { state: "waiting", dueAt: formatTime(dueAtMs) };
      if (nowMs < this.#retryAtMs && this.#status?.commit === commit) return undefined;
      return await this.#promote(target, commit).finally(() => {
        // Passes kept checking the health during the push, so a slow push does not restart the
        // healthy period.
        if (this.#healthyPeriod !== undefined) this.#healthyPeriod.lastHealthyAtMs = clock.now();
      });
    } catch (error) {
      if (!(error instanceof AgentError)) throw error;
      this.#retryAtMs = nextAttemptAtMs(BACKOFF, { atMs: clock.now(), error });
      return { state: "failed", reason: error.message };
    }
  }

  async #assessHealth(
    commit: string,
  ): Promise<{ readonly reason: string | undefined; readonly isKnown: boolean }> {
    const { otherStacks, setup } = this.#deps;
    const otherStatuses = await Promise.all(
      this.#requiredStacks.map(async (stack) => {
        const { status } = await otherStacks.readStatus(stack);
        // Do not expect a child at this commit: it stays at the last commit that touched it. Its parent's
        // `rollout` shows whether it is up to date.
        const mustBeAtCommit = stack.parent === undefined && followSameRef(stack, setup.config);
        return { status, expectedCommit: mustBeAtCommit ? commit : status.revision };
      }),
    );
    // Report the deepest child's obstacle first, because it is also what holds up its ancestors.
    const statuses = [
      ...otherStatuses.filter(({ status }) => status.parent !== undefined).toReversed(),
      { status: this.#deps.currentStatus(), expectedCommit: commit },
      ...otherStatuses.filter(({ status }) => status.parent === undefined),
    ];
    return {
      reason: statuses.flatMap(
        ({ status, expectedCommit }) => findObstacle(status, expectedCommit) ?? [],
      )[0],
      isKnown: statuses.every(({ status }) => rolloutOf(status) !== undefined),
    };
  }

  async #promote(target: Target, commit: string): Promise<Outcome | undefined> {
    const { branch, git, head } = target;
    const { elector, setup } = this.#deps;
    const mayPush = (): boolean =>
      elector.isLeader &&
      this.#healthyPeriod?.commit === commit &&
      this.#deps.currentStatus().rollout === "complete";
    // Without `promote.pullRequest` there is no `head` branch, so push to the target directly.
    if (head === undefined) {
      return (await git.fastForward(branch, commit, mayPush)) ? { state: "promoted" } : undefined;
    }
    const isMerged = await git.contains(branch, commit);
    if (isMerged === undefined) {
      throw new SourceError("not-found", `the branch ${branch} does not exist; create it`);
    }
    if (isMerged) return { state: "promoted" };
    const forge = setup.ports.proposals?.forge;
    // Open the pull request from a separate `head` branch: one from the source branch would also
    // get later, untested commits.
    if (forge === undefined || !(await git.fastForward(head, commit, mayPush))) return undefined;
    return { state: "proposed", url: await this.#propose(forge, { ...target, head }, commit) };
  }

  /** Opens or updates the promotion's pull request. @returns its URL. */
  async #propose(
    forge: ForgePort,
    { head, branch: base, afterMs }: Target & { readonly head: string },
    commit: string,
  ): Promise<string> {
    const { clusterName: cluster, config, linkTo, mask } = this.#deps.setup;
    const stacks = [config, ...this.#requiredStacks].flatMap(({ name, parent }) =>
      parent === undefined ? [name] : [],
    );
    const { title, body } = describePromotionRequest({ commit, cluster, stacks, afterMs });
    const content = {
      title: mask.apply(title),
      body: mask.apply(body + pageLink(linkTo(config.name))),
    };
    const existing = await forge.findPullRequest({ head, base });
    // Do not propose a commit twice, even if its pull request was closed.
    if (existing?.body.includes(commit) === true) return existing.url;
    if (existing?.state !== "open") {
      return (await forge.createPullRequest({ head, base, ...content })).url;
    }
    await forge.updatePullRequest(existing.number, content);
    return existing.url;
  }

  #setStatus(status: PromotionStatus): void {
    if (dequal(status, this.#status)) return;
    const { queue, setup } = this.#deps;
    this.#status = status;
    if (status.state !== "held") {
      const level = status.state === "failed" ? "warn" : "info";
      setup.ports.log[level](explainPromotion(status), {
        stack: setup.config.name,
        commit: status.commit,
      });
    }
    queue.requestPass();
  }
}

/** The promoted stacks with their children, and what all of them depend on. */
function findRequiredStacks(
  promoted: readonly StackConfig[],
  stacks: StackSet,
): readonly StackConfig[] {
  const names = new Set(promoted.map(({ name }) => name));
  const children = stacks.all.filter(
    (each) => each.parent !== undefined && names.has(rootNameOf(each)),
  );
  return stacks.withDependencies([...promoted, ...children]);
}

function isDone(status: PromotionStatus | undefined): boolean {
  return status?.state === "promoted" || status?.state === "proposed";
}

/** Whether the promotion's status says that it waits for a rollout or prune that has finished. */
export function isOutdatedHold(promotion: PromotionStatus, status: StackStatus): boolean {
  return (
    promotion.state === "held" &&
    status.rollout === "complete" &&
    findObstacle(status, promotion.commit) !== promotion.reason &&
    (["incomplete", "pruning"] as const).some(
      (rollout) => findObstacle({ ...status, rollout }, promotion.commit) === promotion.reason,
    )
  );
}

const OBSTACLE_TEXTS: Readonly<Record<Effects["promotion"], string | undefined>> = {
  rollback: "is rolled back",
  declaration: "rejects a declaration",
  incomplete: "is not rolled out and healthy",
  hotfix: "has a live hot-fix",
  pruning: "has not finished pruning",
  none: undefined,
};

/** Returns why a stack blocks the promotion. */
function findObstacle(status: StackStatus, commit: string): string | undefined {
  const { name, objects, parent, revision, tip } = status;
  const { promotion } = assess(withVerdict(status, false));
  if (status.suspended !== undefined) return `stack ${name} is suspended`;
  if (promotion !== "rollback") {
    if (parent !== undefined && (revision === "" || revision !== tip)) {
      return `stack ${name} has not applied its newest commit`;
    }
    if (revision !== commit) return `stack ${name} is at another commit`;
  }
  // Skipped objects count as in sync, but the commit was not tested on them.
  const isSkipped =
    isStackOff(status) || withoutReady(objects).some(({ skip }) => skip !== undefined);
  const text = OBSTACLE_TEXTS[promotion] ?? (isSkipped ? "has skipped objects" : undefined);
  return text && `stack ${name} ${text}`;
}
