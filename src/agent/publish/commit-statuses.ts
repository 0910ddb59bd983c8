import { LRUCache } from "lru-cache";
import type { ChangeLog } from "../../core/changes/log.ts";
import { ForgeError } from "../../core/model/base/errors.ts";
import { shortCommit } from "../../core/model/base/text.ts";
import {
  changesOwnObjects,
  findChangedDescendants,
  isStillChangedBy,
  listDescendants,
} from "../../core/report/history/children.ts";
import { listFailedCommits } from "../../core/report/history/commit-blame.ts";
import {
  type CommitState,
  describeCommitOfChildren,
  describeCommitStatuses,
  describeEarlierCommit,
  describeLateOutcome,
  describeRecovery,
  type FamilyRollouts,
  toDescription,
} from "../../core/report/history/commit-status.ts";
import { commitPageUrl } from "../../core/report/messages/forge-urls.ts";
import type { StateConfigMap } from "../../core/state/objects/state-config-map.ts";
import type { StackStatus } from "../../core/state/status/status-document.ts";
import type { ForgePort, PostedStatus } from "../../ports/forge-port.ts";
import { type Backoff, nextAttemptAtMs } from "../runtime/backoff.ts";
import { Timer } from "../runtime/timers.ts";
import type { PublisherContext } from "./context.ts";

/**
 * The shortest time between two progress updates. Without it, every pod that becomes ready would
 * cause one.
 */
const UPDATE_INTERVAL_MS = 10_000;

const BACKOFF: Backoff = { firstMs: 60_000 };

/**
 * The maximum number of progress updates per commit. GitHub accepts 1,000 statuses per commit and
 * context, and the final one must still fit.
 */
const UPDATES_MAX = 100;

/** The number of commits whose last status is remembered. */
const COMMITS_MAX = 20;

/** How many of the newest rollouts may need a status. Each costs a new leader a request to the forge. */
const ROLLOUTS_MAX = 10;

/** How many failed commits get a status. With the newest ones, they must fit into `COMMITS_MAX`. */
const FAILED_MAX = 7;

type Rollouts = FamilyRollouts;

interface Context extends Pick<PublisherContext, "setup" | "currentStatus" | "errors"> {
  readonly rollouts: Rollouts & {
    withEarlierOfChildren(records: Rollouts["records"]): Rollouts["records"];
  };
  readonly source: {
    readonly isTipForChildren: boolean;
    readonly changes: { readonly log: ChangeLog | undefined };
  };
}

type DesiredStatus = PostedStatus & {
  /** Whether it is a late failure. Nothing else replaces a success. */
  readonly isLate?: boolean;
};

interface TrackedCommit {
  readonly commit: string;
  /** What the forge shows. */
  postedStatus: PostedStatus | "unknown" | "none";
  postCount: number;
  /** The stacks that last decided its state, while it was the active commit. */
  awaited?: CommitState["awaited"];
  /** The stack whose failure it was blamed for. */
  failedIn?: string;
  /** States that the forge will not accept for this commit. */
  readonly rejectedStates: Set<PostedStatus["state"]>;
  /** The earliest time for the next progress update. */
  nextUpdateAtMs: number;
  retryAtMs: number;
}

interface Failures {
  /** By the commit that is to blame. */
  readonly descriptions: ReadonlyMap<string, string>;
  readonly stacks: readonly (Rollouts & { readonly name: string })[];
}

interface Update {
  readonly trackedCommit: TrackedCommit;
  readonly desiredStatus: DesiredStatus;
  readonly dueAtMs: number;
}

/** Posts the progress of a stack's commits to the forge. */
export class CommitStatusPublisher {
  readonly #context: Context;
  readonly #timer: Timer;
  readonly #commits = new LRUCache<string, TrackedCommit>({ max: COMMITS_MAX });
  #delivery: Promise<void> | undefined;
  #rateLimitedUntilMs = 0;

  constructor(context: Context) {
    this.#context = context;
    this.#timer = new Timer(context.setup.ports.clock);
  }

  /** Posts the next status that differs from the one on the forge. */
  onPass(): void {
    const { errors, setup } = this.#context;
    // The forge client is in `proposals`, the ports for the drift pull request.
    const { clock, proposals } = setup.ports;
    // Post nothing during a cluster error, because the stack's status is then out of date.
    if (proposals === undefined || this.#delivery !== undefined || errors.has("cluster")) {
      return;
    }
    this.#timer.stop();
    const [next] = this.#findUpdates(proposals.forge).toSorted((a, b) => a.dueAtMs - b.dueAtMs);
    if (next === undefined) return;
    const waitMs = Math.max(next.dueAtMs, this.#rateLimitedUntilMs) - clock.now();
    if (waitMs > 0) {
      this.#timer.set(waitMs, () => this.onPass());
      return;
    }
    this.#delivery = this.#deliver(proposals.forge, next)
      .finally(() => {
        this.#delivery = undefined;
      })
      .then(() => this.onPass());
    this.#context.setup.background.watch(this.#delivery);
  }

  /**
   * Tracks the commits that the last leader may have left as "pending": the recorded one, one that a window
   * holds, and a parent's overtaken ones. The newest rollout's commit may also have been left as failed.
   */
  restore(stored: StackStatus | undefined, { content }: StateConfigMap): void {
    const records = stored?.children === undefined ? [] : this.#context.rollouts.records;
    const commits = [
      ...records
        .slice(0, ROLLOUTS_MAX)
        .flatMap((each) => (each.outcome === "superseded" && !each.observed ? each.commit : [])),
      this.#context.rollouts.records[0]?.commit ?? "",
      content.revision,
      stored?.window === undefined ? "" : stored.tip,
    ];
    for (const commit of commits) if (commit !== "") this.#track(commit);
  }

  /** Waits until everything is sent, has failed or is due later. */
  async settle(): Promise<void> {
    while (this.#delivery !== undefined) await this.#delivery;
  }

  stop(): void {
    this.#timer.stop();
  }

  #track(commit: string): TrackedCommit {
    const trackedCommit = this.#commits.get(commit) ?? {
      commit,
      postedStatus: "unknown",
      postCount: 0,
      rejectedStates: new Set(),
      nextUpdateAtMs: 0,
      retryAtMs: 0,
    };
    this.#commits.set(commit, trackedCommit);
    return trackedCommit;
  }

  #findUpdates(forge: ForgePort): readonly Update[] {
    const { commitStatuses = "all" } = this.#context.setup.config.reports.pullRequest ?? {};
    if (commitStatuses === "none") return [];
    const status = this.#context.currentStatus();
    const { children, records } = this.#context.rollouts;
    const rollouts = { children, log: this.#context.source.changes.log, records };
    for (const { commit, failedLate, observed } of records.slice(0, ROLLOUTS_MAX)) {
      if (failedLate === true && observed === undefined) this.#track(commit);
    }
    const lengthMax = forge.limits.description;
    const history = this.#context.rollouts.withEarlierOfChildren(records);
    const changed = findChangedDescendants(children, [status.revision], history);
    const ofChildren = this.#context.source.isTipForChildren
      ? describeCommitOfChildren(status, lengthMax, rollouts)
      : undefined;
    const currentStatuses = describeCommitStatuses(status, lengthMax, changed, rollouts).map(
      (each) => (each.commit === ofChildren?.commit ? ofChildren : each),
    );
    const failures = this.#trackFailures(rollouts, lengthMax);
    for (const { commit, awaited } of currentStatuses) this.#track(commit).awaited = awaited;
    return [...this.#commits.values()].toReversed().flatMap((trackedCommit) => {
      const desiredStatus =
        followRecord(trackedCommit, rollouts, lengthMax) ??
        currentStatuses.find(({ commit }) => commit === trackedCommit.commit) ??
        followChanges(trackedCommit, rollouts, status, lengthMax) ??
        followBlame(trackedCommit, failures, lengthMax) ??
        describeSuperseded(trackedCommit.commit, status);
      if (desiredStatus === undefined) return [];
      if (commitStatuses === "final" && desiredStatus.state === "pending") return [];
      if (staysFailed(trackedCommit, desiredStatus, records)) return [];
      const dueAtMs = findDueTime(trackedCommit, desiredStatus);
      return dueAtMs === undefined ? [] : [{ trackedCommit, desiredStatus, dueAtMs }];
    });
  }

  /** Tracks the commits that are to blame in the stack or a descendant, even those that never were a tip. */
  #trackFailures(rollouts: Rollouts, lengthMax: number): Failures {
    const own = { ...rollouts, name: this.#context.setup.config.name };
    const stacks = [...listDescendants(rollouts.children), own];
    const failed = stacks.flatMap((stack) =>
      listFailedCommits(stack).map((each) => ({ ...each, stack: stack.name })),
    );
    const descriptions = new Map<string, string>();
    for (const { cause, commit, stack } of failed) {
      if (descriptions.has(commit) || descriptions.size >= FAILED_MAX) continue;
      const where = stack === own.name ? "" : ` in ${stack}`;
      descriptions.set(commit, toDescription(`failed${where}: ${cause}`, lengthMax));
      this.#track(commit).failedIn = stack;
    }
    return { descriptions, stacks };
  }

  /** Sends one request: a read if the forge's status is unknown, and otherwise the update. */
  async #deliver(forge: ForgePort, { trackedCommit, desiredStatus }: Update): Promise<void> {
    const { clusterName, config, mask, pageUrl, ports, publicUrl } = this.#context.setup;
    const context = `lockstep/${clusterName}/${config.name}`;
    const { commit, postedStatus } = trackedCommit;
    const { state, description } = desiredStatus;
    const base = state === "failure" ? pageUrl : publicUrl;
    const url = base && commitPageUrl(base, commit);
    try {
      if (postedStatus === "unknown") {
        trackedCommit.postedStatus = (await forge.findCommitStatus(commit, context)) ?? "none";
        return;
      }
      // A failed request may still have taken effect.
      trackedCommit.postedStatus = "unknown";
      await forge.setCommitStatus(commit, {
        context,
        state,
        description: mask.apply(description),
        ...(url !== undefined && { url }),
        branch: config.source.branch,
      });
      trackedCommit.postedStatus = desiredStatus;
      trackedCommit.postCount += 1;
      trackedCommit.nextUpdateAtMs = ports.clock.now() + UPDATE_INTERVAL_MS;
    } catch (error) {
      if (!(error instanceof ForgeError)) throw error;
      ports.log.warn(`cannot update the commit status: ${error.message}`, {
        stack: config.name,
        code: error.code,
      });
      const isCommitGone = state === "superseded" && error.code === "not-found";
      if (error.httpStatus === 422 || isCommitGone) trackedCommit.rejectedStates.add(state);
      else trackedCommit.retryAtMs = nextAttemptAtMs(BACKOFF, { atMs: ports.clock.now(), error });
      this.#rateLimitedUntilMs = error.retryAtMs ?? 0;
    }
  }
}

/** What a rollout's record says once it has ended, which the stack's present status may not show. */
function followRecord(
  { commit, postedStatus }: TrackedCommit,
  rollouts: Rollouts,
  lengthMax: number,
): DesiredStatus | undefined {
  const posted = typeof postedStatus === "string" ? undefined : postedStatus;
  const late = describeLateOutcome(commit, posted?.description, rollouts, lengthMax);
  return late && { ...late, isLate: late.state === "failure" };
}

/** The failure of a commit that is not the newest, and its recovery. */
function followBlame(
  { commit, failedIn, postedStatus }: TrackedCommit,
  { descriptions, stacks }: Failures,
  lengthMax: number,
): DesiredStatus | undefined {
  const description = descriptions.get(commit);
  if (typeof postedStatus === "string" || postedStatus.state !== "failure") {
    return description === undefined ? undefined : { state: "failure", description };
  }
  const stack =
    description === undefined && failedIn && stacks.find(({ name }) => name === failedIn);
  return stack ? describeRecovery(commit, stack, lengthMax) : undefined;
}

/** A workload that keeps crashing seems to make progress after each restart. */
function staysFailed(
  { commit, postedStatus }: TrackedCommit,
  { state }: PostedStatus,
  [newest]: Rollouts["records"],
): boolean {
  const isShownAsFailed = typeof postedStatus !== "string" && postedStatus.state === "failure";
  const hasFailed = newest?.commit === commit && newest.outcome === "failed";
  return state === "pending" && isShownAsFailed && hasFailed;
}

/** A later commit for other stacks does not supersede one whose stacks are still rolling it out. */
function followChanges(
  { awaited, commit, postedStatus }: TrackedCommit,
  { children, log, records }: Rollouts,
  status: StackStatus,
  lengthMax: number,
): DesiredStatus | undefined {
  const posted = typeof postedStatus === "string" ? undefined : postedStatus;
  if (posted?.state === "success" || awaited === undefined) return undefined;
  const names = new Set(awaited.children);
  const changed = listDescendants(children).filter(
    (each) => names.has(each.name) && isStillChangedBy(each, commit),
  );
  const isOwnReplaced = awaited.isOwnChanged !== changesOwnObjects(status, [commit]);
  const isReplaced = isOwnReplaced || changed.length < names.size;
  if (isReplaced || (names.size === 0 && !awaited.isOwnChanged)) return undefined;
  const next = describeEarlierCommit(status, lengthMax, commit, {
    children: changed,
    log,
    records,
  });
  // The description also counts other children, whose progress is no news for this commit.
  // Nor is the wait for a later commit's pass, which makes every child look pending.
  return posted !== undefined && [posted.state, "pending"].includes(next.state) ? posted : next;
}

/** The newest commit replaces it, even if a window holds that one. */
function describeSuperseded(commit: string, status: StackStatus): DesiredStatus | undefined {
  const newest = status.tip || status.revision;
  if (newest === "" || newest === commit) return undefined;
  return { state: "superseded", description: `superseded by ${shortCommit(newest)}` };
}

/** When the next update is due, or `undefined` if the forge needs none. */
function findDueTime(
  trackedCommit: TrackedCommit,
  desiredStatus: DesiredStatus,
): number | undefined {
  const { postedStatus, retryAtMs } = trackedCommit;
  if (trackedCommit.rejectedStates.has(desiredStatus.state)) return undefined;
  if (postedStatus === "unknown") return retryAtMs;
  if (desiredStatus.state === "superseded") {
    // This only ends a pending status. So with `commitStatuses: final`, such a commit gets none.
    return postedStatus !== "none" && postedStatus.state === "pending" ? retryAtMs : undefined;
  }
  if (postedStatus === "none") return retryAtMs;
  // The commit does not cause other later changes of health, such as a replaced pod.
  if (postedStatus.state === "success" && desiredStatus.isLate !== true) return undefined;
  if (postedStatus.state !== desiredStatus.state && desiredStatus.state !== "pending") {
    return retryAtMs;
  }
  const isSame =
    postedStatus.state === desiredStatus.state &&
    postedStatus.description === desiredStatus.description;
  return isSame || trackedCommit.postCount >= UPDATES_MAX
    ? undefined
    : Math.max(retryAtMs, trackedCommit.nextUpdateAtMs);
}
