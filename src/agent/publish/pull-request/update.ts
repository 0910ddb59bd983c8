import { adoptBranchOf } from "../../../core/config/values/git.ts";
import {
  driftIdentity,
  type ProposedChange,
  type ProposedDrift,
  UNCONFIRMED_PULL_REQUEST,
} from "../../../core/drift/proposals/proposal.ts";
import {
  type RenderedPullRequest,
  renderChildChanges,
  renderPullRequest,
} from "../../../core/drift/proposals/pull-request.ts";
import { serializeProposals } from "../../../core/drift/proposals/storage.ts";
import {
  applyPullRequestState,
  assignPullRequest,
  markReported,
  setOpenedNumber,
} from "../../../core/drift/proposals/tracking.ts";
import { reportPaths } from "../../../core/report/plan.ts";
import type { ForgePort, PullRequest, PullRequestText } from "../../../ports/forge-port.ts";
import type {
  ProposalBranchPort,
  ProposalChange,
  RebuildResult,
} from "../../../ports/proposal-branch-port.ts";
import { nextAttemptAtMs } from "../../runtime/backoff.ts";
import { reuseIfEqual } from "../../runtime/reuse.ts";
import type { StackSetup } from "../../runtime/setup.ts";
import { pageLink, takenBranchError, updateTitleAndBody } from "../pull-request-content.ts";
import {
  currentInputs,
  type PlannedEdits,
  type PullRequestContext,
  type PullRequestState,
  planEdits,
} from "./edits.ts";

/** Posted when Lockstep closes its own pull request. */
const CLOSING_COMMENT =
  "Closing because no changes are left to propose: the cluster matches Git again, or the proposed changes have expired. Lockstep opens a new pull request when it finds new drift.";

/**
 * The result of an update. `lost-race`: the head or base branch moved meanwhile. `not-due`: the
 * pull request is unchanged on the forge, and no update is due yet.
 */
export type UpdateOutcome = "changed" | "unchanged" | "lost-race" | "not-due";

/** Two closes by Lockstep count as consecutive if they are less than this far apart. */
const CONSECUTIVE_CLOSE_MS = 86_400_000;

/** Where a stack opens its own drift pull request. */
interface PullRequestTarget {
  readonly forge: ForgePort;
  readonly branch: Omit<ProposalBranchPort, "close">;
  readonly head: string;
}

/**
 * Opens, rebuilds or closes the stack's pull request so that it matches the current proposals. A
 * user's close or merge is recorded first.
 *
 * @throws {SourceError}
 * @throws {ForgeError}
 */
export async function updatePullRequest(context: PullRequestContext): Promise<UpdateOutcome> {
  const { pullRequestState: state, setup } = context;
  const target = findPullRequestTarget(setup);
  if (target === undefined) return "unchanged";
  const knownNumber = Math.max(0, ...state.proposals.map((each) => each.pullRequest));
  const base = setup.config.source.branch;
  const latest = await target.forge.findPullRequest({ head: target.head, base, knownNumber });
  const latestKey = latest === undefined ? "" : `${latest.number} ${latest.state}`;
  const isUnchangedOnForge = latestKey === state.lastSeenKey;
  state.lastSeenKey = latestKey;
  // Cleared at once, so that the status names no closed pull request even if a later step fails.
  if (latest?.state !== "open") state.pullRequest = undefined;
  if (isUnchangedOnForge && setup.ports.clock.now() < state.dueAtMs) return "not-due";
  return new PullRequestUpdate(context, target, latest).run();
}

/** A child has a target only with `perChild`. */
function findPullRequestTarget(setup: StackSetup): PullRequestTarget | undefined {
  const { clusterName: cluster, config, ports } = setup;
  const { pullRequest } = config.reports;
  if (pullRequest === undefined) return undefined;
  if (ports.proposals !== undefined) {
    const { forge, branch } = ports.proposals;
    return { forge, branch, head: pullRequest.branch };
  }
  const shared = ports.pullRequests;
  if (pullRequest.perChild !== true || shared === undefined) return undefined;
  const head = adoptBranchOf({ cluster, stack: config.name });
  return { forge: shared.forge, branch: shared.branchOf(head), head };
}

/** One update, given the newest pull request on the forge. */
class PullRequestUpdate {
  readonly #context: PullRequestContext;
  readonly #state: PullRequestState;
  readonly #target: PullRequestTarget;
  readonly #latest: PullRequest | undefined;
  readonly #open: PullRequest | undefined;

  constructor(context: PullRequestContext, target: PullRequestTarget, latest?: PullRequest) {
    this.#context = context;
    this.#state = context.pullRequestState;
    this.#target = target;
    this.#latest = latest;
    this.#open = latest?.state === "open" ? latest : undefined;
  }

  async run(): Promise<UpdateOutcome> {
    const state = this.#state;
    const { branch } = this.#context.setup.config.source;
    // `notes.newest` is the number of the newest pull request before Lockstep last tried to open one.
    if (this.#latest !== undefined && this.#latest.number > state.notes.newest) {
      state.proposals = setOpenedNumber(state.proposals, this.#latest.number);
    }
    state.proposals = applyPullRequestState(state.proposals, this.#latest, branch);
    const initialInputs = currentInputs(this.#context);
    // If a user has changed its base branch, it is not updated, and no second one is opened.
    if (this.#open !== undefined && this.#open.base !== branch) {
      const { number, url, base } = this.#open;
      // `offered` is the number of changes that the pull request proposes.
      const offered = state.proposals.filter((each) => each.pullRequest === number).length;
      state.pullRequest = reuseIfEqual(state.pullRequest, { number, url, offered, base });
      state.publishedInputs = initialInputs;
      return "unchanged";
    }
    const edits = await planEdits(this.#context);
    const outcome = edits === undefined ? "unchanged" : await this.#publishOrClose(edits);
    if (outcome !== "lost-race") {
      state.publishedInputs = { ...initialInputs, ...edits?.publishedInputs };
    }
    return outcome;
  }

  async #publishOrClose(edits: PlannedEdits): Promise<UpdateOutcome> {
    const state = this.#state;
    const { edited, unadopted } = edits.adoption;
    const proposedIds = identitiesOf(edited);
    // Drift without an edit is only reported, except the removal of a field that Git does not set.
    const uneditedIds = identitiesOf(unadopted.filter(({ reason }) => reason !== "not-in-file"));
    // Drift without an edit opens a pull request only once.
    const hasDriftToReport = state.proposals.some(
      ({ drift, reportedIn }) =>
        (reportedIn === undefined || reportedIn === this.#open?.number) &&
        uneditedIds.has(driftIdentity(drift)),
    );
    if (edited.length === 0 && !hasDriftToReport) return this.#close();
    const { files, ...content } = await this.#render(edits);
    const message = this.#context.setup.mask.apply(content.message);
    const pushResult = await this.#push({ base: edits.revision, files, message });
    if (pushResult === "lost-race") return pushResult;
    if (pushResult === "empty") return this.#close();
    const { mask } = this.#context.setup;
    const text = { title: mask.apply(content.title), body: mask.apply(content.body) };
    const { number, url } = this.#open ?? (await this.#create(text, proposedIds));
    const isChanged =
      this.#open === undefined ||
      (await updateTitleAndBody(this.#target.forge, this.#open, text, mask));
    state.proposals = assignPullRequest(state.proposals, number, proposedIds);
    state.proposals = markReported(state.proposals, number, uneditedIds);
    state.lastSeenKey = `${number} open`;
    // The publisher detects changes by identity.
    state.pullRequest = reuseIfEqual(state.pullRequest, { number, url, offered: proposedIds.size });
    return pushResult === "pushed" || isChanged ? "changed" : "unchanged";
  }

  /** The texts of the pull request, and the files of its commit. */
  async #render(edits: PlannedEdits): Promise<RenderedPullRequest & Pick<ProposalChange, "files">> {
    const { reports, setup } = this.#context;
    const { clusterName: cluster, config, linkTo, mask } = setup;
    const { path, branch } = config.reports;
    const { adoption, deferredCount } = edits;
    const reportFiles = await reports.readCurrentFiles();
    const proposals = matchProposals(this.#state, adoption);
    const [stack = config.name, ...otherStacks] = new Set(
      [...proposals.values()].map((each) => each.stack ?? config.name),
    );
    // Each stack has its own report, so for several the link is to their folder.
    const isOneStack = otherStacks.length === 0;
    const reportPath = isOneStack
      ? reportPaths({ path, cluster, stack }).markdown
      : `${path}/${cluster}`;
    const url = await this.#target.forge.findFileUrl({ branch, path: reportPath });
    const link = pageLink(linkTo(isOneStack ? stack : config.name));
    const content = renderPullRequest({
      stack: config.name,
      cluster,
      adoption,
      deferredCount,
      proposals,
      report: { path: reportPath, branch, url },
      bodyMax: this.#target.forge.limits.body - link.length,
    });
    const files = new Map([...mask.apply(reportFiles), ...adoption.files]);
    const childChanges = renderChildChanges({ adoption, proposals });
    if (childChanges !== undefined) {
      files.set(`${path}/${cluster}/${config.name}/children.md`, mask.apply(childChanges));
    }
    return { ...content, body: content.body + link, files };
  }

  async #push(change: Omit<ProposalChange, "expected">): Promise<RebuildResult["kind"]> {
    const { branch, head } = this.#target;
    const tip = await branch.findTip();
    const mergedCommit = this.#latest?.state === "merged" ? this.#latest.headCommit : "";
    if (tip?.isOurs === false && ![this.#state.notes.pushed, mergedCommit].includes(tip.commit)) {
      throw takenBranchError(head);
    }
    const result = await branch.rebuild({ ...change, expected: tip?.commit });
    if ("commit" in result && result.commit !== this.#state.notes.pushed) {
      this.#state.notes = { ...this.#state.notes, pushed: result.commit };
    }
    return result.kind;
  }

  async #create(text: PullRequestText, proposedIds: ReadonlySet<string>): Promise<PullRequest> {
    const state = this.#state;
    const { forge, head } = this.#target;
    // Record the attempt before opening a pull request. `UNCONFIRMED_PULL_REQUEST` stands in for its number.
    state.notes = { ...state.notes, newest: this.#latest?.number ?? 0, isUnlabelled: true };
    state.proposals = assignPullRequest(state.proposals, UNCONFIRMED_PULL_REQUEST, proposedIds);
    await this.#storeProposals();
    const base = this.#context.setup.config.source.branch;
    return forge.createPullRequest({ head, base, ...text });
  }

  async #close(): Promise<UpdateOutcome> {
    const state = this.#state;
    const { mask, ports } = this.#context.setup;
    state.pullRequest = undefined;
    if (this.#open === undefined) return "unchanged";
    const { number } = this.#open;
    // Unlink all proposals from the pull request, so that closing it does not mark them as declined.
    state.proposals = assignPullRequest(state.proposals, number, new Set());
    state.notes = withOwnClose(state.notes, number, ports.clock.now());
    await this.#storeProposals();
    await this.#target.forge.closePullRequest(number);
    state.lastSeenKey = `${number} closed`;
    // Schedule first, because posting the comment may fail.
    scheduleNextUpdate(this.#context, state.notes.closedAtMs);
    await this.#target.forge.comment(number, mask.apply(CLOSING_COMMENT));
    return "changed";
  }

  /**
   * Stores the proposals (under the key `offers`) before a pull request is opened or closed. After a
   * crash or a lost response, this distinguishes our own close from a user's.
   */
  async #storeProposals(): Promise<void> {
    const { state } = this.#context;
    await state.write(() => ({ offers: serializeProposals(this.#state) }));
  }
}

function identitiesOf(entries: readonly Pick<ProposedChange, "drift">[]): ReadonlySet<string> {
  return new Set(entries.map(({ drift }) => driftIdentity(drift)));
}

type Notes = PullRequestState["notes"];

/** Counts a close by Lockstep in `ownCloses`, and stores the pull request's number in `closed`. */
function withOwnClose(notes: Notes, number: number, nowMs: number): Notes {
  const isConsecutive = Math.abs(nowMs - notes.closedAtMs) < CONSECUTIVE_CLOSE_MS;
  // Retrying a failed close does not count as another close.
  const increment = notes.closed === number ? 0 : 1;
  const ownCloses = isConsecutive ? notes.ownCloses + increment : 1;
  return { ...notes, closed: number, closedAtMs: nowMs, ownCloses };
}

/** Finds the proposal of each drift by id, because a pass may replace the objects while edits are planned. */
function matchProposals(
  { proposals }: PullRequestState,
  { edited, unadopted }: PlannedEdits["adoption"],
): ReadonlyMap<ProposedDrift, ProposedChange> {
  const byIdentity = new Map(proposals.map((each) => [driftIdentity(each.drift), each]));
  return new Map(
    [...edited, ...unadopted].flatMap(({ drift }) => {
      const change = byIdentity.get(driftIdentity(drift));
      return change === undefined ? [] : [[drift, change] as const];
    }),
  );
}

/**
 * Labels a newly opened pull request once. Labels that a user removes later are not restored.
 * @throws {ForgeError}
 */
export async function labelPullRequest(context: PullRequestContext): Promise<void> {
  const { pullRequestState, setup } = context;
  // `newest` is the number of the newest pull request before Lockstep last tried to open one.
  const { isUnlabelled, newest } = pullRequestState.notes;
  const { number } = pullRequestState.pullRequest ?? { number: 0 };
  if (!isUnlabelled || number <= newest) return;
  const { labels = [] } = setup.config.reports.pullRequest ?? {};
  if (labels.length > 0) await findPullRequestTarget(setup)?.forge.addLabels(number, labels);
  pullRequestState.notes = { ...pullRequestState.notes, isUnlabelled: false };
}

/**
 * The wait for the next pull request doubles with each consecutive close, at most this many times.
 * That limits the number of pull requests for intermittent drift.
 */
const DOUBLINGS_MAX = 6;

/**
 * Sets the earliest time for the next update. The wait is constant while a pull request is open,
 * and otherwise grows with each close.
 *
 * @param sinceMs When the pull request was last changed or closed, in epoch milliseconds.
 */
export function scheduleNextUpdate(
  { pullRequestState, setup }: PullRequestContext,
  sinceMs: number,
): void {
  const { ownCloses } = pullRequestState.notes;
  const isOpen = pullRequestState.pullRequest !== undefined;
  const { everyMs } = setup.config.reports;
  pullRequestState.dueAtMs = nextAttemptAtMs(
    { firstMs: everyMs, maxMs: everyMs * 2 ** DOUBLINGS_MAX },
    { atMs: sinceMs, count: isOpen ? 1 : Math.max(ownCloses, 1) },
  );
}
