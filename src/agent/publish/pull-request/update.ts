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
import type { PullRequestStatus } from "../../../core/report/documents/status-document.ts";
import { reportPaths } from "../../../core/report/plan.ts";
import type { ForgePort, PullRequest } from "../../../ports/forge-port.ts";
import type { ProposalChange, RebuildResult } from "../../../ports/proposal-branch-port.ts";
import type { ProposalPorts } from "../../../ports/proposal-ports.ts";
import { nextAttemptAtMs } from "../../runtime/backoff.ts";
import type { StackSetup } from "../../runtime/setup.ts";
import { pageLink, takenBranchError, updateTitleAndBody } from "../pull-request-content.ts";
import {
  assertLeader,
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

/**
 * Opens, rebuilds or closes the stack's pull request so that it matches the current proposals. A
 * user's close or merge is recorded first.
 *
 * @throws {SourceError}
 * @throws {ForgeError}
 */
export async function updatePullRequest(context: PullRequestContext): Promise<UpdateOutcome> {
  const { pullRequestState, setup } = context;
  const target = findPullRequestTarget(setup);
  if (target === undefined) return "unchanged";
  const { ports, head } = target;
  const branches = { head, base: setup.config.source.branch };
  const knownNumber = Math.max(0, ...pullRequestState.proposals.map((each) => each.pullRequest));
  const latest = await ports.forge.findPullRequest({ ...branches, knownNumber });
  const isUnchangedOnForge = !recordLatest(context, latest);
  if (isUnchangedOnForge && setup.ports.clock.now() < pullRequestState.dueAtMs) return "not-due";
  return await rebuildPullRequest({ context, ports, latest, branches });
}

/** Where the stack opens its own drift pull request, if it does. A child does with `perChild`. */
function findPullRequestTarget(
  setup: StackSetup,
): { readonly ports: Update["ports"]; readonly head: string } | undefined {
  const { clusterName: cluster, config, ports } = setup;
  const { pullRequest } = config.reports;
  if (pullRequest === undefined) return undefined;
  if (ports.proposals !== undefined) return { ports: ports.proposals, head: pullRequest.branch };
  const shared = ports.pullRequests;
  if (pullRequest.perChild !== true || shared === undefined) return undefined;
  const head = adoptBranchOf({ cluster, stack: config.name });
  return { ports: { forge: shared.forge, branch: shared.branchOf(head) }, head };
}

async function rebuildPullRequest(update: Update): Promise<UpdateOutcome> {
  const { context, latest, branches } = update;
  const { pullRequestState } = context;
  // `notes.newest` is the number of the newest pull request before Lockstep last tried to open one.
  const isFromLastAttempt = latest !== undefined && latest.number > pullRequestState.notes.newest;
  const currentProposals = isFromLastAttempt
    ? setOpenedNumber(pullRequestState.proposals, latest.number)
    : pullRequestState.proposals;
  pullRequestState.proposals = applyPullRequestState(currentProposals, latest, branches.base);
  if (latest?.state === "open" && latest.base !== branches.base) {
    return handleRetargeted(context, latest);
  }
  const initialInputs = currentInputs(context);
  const plannedEdits = await planEdits(context);
  const outcome =
    plannedEdits === undefined ? "unchanged" : await publishOrClose(update, plannedEdits);
  if (outcome !== "lost-race") {
    pullRequestState.publishedInputs = { ...initialInputs, ...plannedEdits?.publishedInputs };
  }
  return outcome;
}

/** Records the newest pull request. @returns whether its number or state changed. */
function recordLatest(
  { pullRequestState }: PullRequestContext,
  latest: PullRequest | undefined,
): boolean {
  const latestKey = latest === undefined ? "" : `${latest.number} ${latest.state}`;
  const hasChanged = latestKey !== pullRequestState.lastSeenKey;
  pullRequestState.lastSeenKey = latestKey;
  // Cleared at once, so that the status names no closed pull request even if a later step fails.
  if (latest?.state !== "open") pullRequestState.pullRequest = undefined;
  return hasChanged;
}

/**
 * Handles a pull request whose base branch a user changed: it is not updated, and no second one is
 * opened.
 */
function handleRetargeted(
  context: PullRequestContext,
  { number, url, base }: PullRequest,
): UpdateOutcome {
  const { pullRequestState } = context;
  const proposedCount = pullRequestState.proposals.filter(
    (each) => each.pullRequest === number,
  ).length;
  // `offered` is the number of changes that the pull request proposes.
  setPullRequestStatus(pullRequestState, { number, url, offered: proposedCount, base });
  pullRequestState.publishedInputs = currentInputs(context);
  return "unchanged";
}

/**
 * Sets the status, but keeps the existing object if it is equal, because the publisher detects
 * changes by identity.
 */
function setPullRequestStatus(pullRequestState: PullRequestState, status: PullRequestStatus): void {
  if (JSON.stringify(status) !== JSON.stringify(pullRequestState.pullRequest)) {
    pullRequestState.pullRequest = status;
  }
}

async function publishOrClose(update: Update, plannedEdits: PlannedEdits): Promise<UpdateOutcome> {
  const { context, ports, latest } = update;
  const uneditedIds = findUneditedIds(plannedEdits);
  const openNumber = latest?.state === "open" ? latest.number : undefined;
  // Drift without an edit opens a pull request only once.
  const hasDriftToReport = context.pullRequestState.proposals.some(
    ({ drift, reportedIn }) =>
      (reportedIn === undefined || reportedIn === openNumber) &&
      uneditedIds.has(driftIdentity(drift)),
  );
  if (plannedEdits.adoption.edited.length > 0 || hasDriftToReport) {
    return await publishEdits(update, plannedEdits);
  }
  return await closePullRequest(context, ports.forge, latest);
}

/**
 * The ids of the drifts that have no edit and are only reported. The removal of a field that Git
 * does not set is left out.
 */
function findUneditedIds({ adoption }: PlannedEdits): ReadonlySet<string> {
  return new Set(
    adoption.unadopted
      .filter(({ reason }) => reason !== "not-in-file")
      .map(({ drift }) => driftIdentity(drift)),
  );
}

async function closePullRequest(
  context: PullRequestContext,
  forge: ForgePort,
  latest: PullRequest | undefined,
): Promise<UpdateOutcome> {
  const { pullRequestState } = context;
  pullRequestState.pullRequest = undefined;
  if (latest?.state !== "open") return "unchanged";
  // Unlink all proposals from the pull request, so that closing it does not mark them as declined.
  pullRequestState.proposals = assignPullRequest(
    pullRequestState.proposals,
    latest.number,
    new Set(),
  );
  recordOwnClose(context, latest.number);
  await storeProposals(context);
  await forge.closePullRequest(latest.number);
  pullRequestState.lastSeenKey = `${latest.number} closed`;
  // Schedule first, because posting the comment may fail.
  scheduleNextUpdate(context, pullRequestState.notes.closedAtMs);
  await forge.comment(latest.number, context.setup.mask.apply(CLOSING_COMMENT));
  return "changed";
}

/** Counts a close by Lockstep in `ownCloses`, and stores the pull request's number in `closed`. */
function recordOwnClose({ pullRequestState, setup }: PullRequestContext, number: number): void {
  const { notes } = pullRequestState;
  const nowMs = setup.ports.clock.now();
  const isConsecutive = Math.abs(nowMs - notes.closedAtMs) < CONSECUTIVE_CLOSE_MS;
  // Retrying a failed close does not count as another close.
  const increment = notes.closed === number ? 0 : 1;
  const ownCloses = isConsecutive ? notes.ownCloses + increment : 1;
  pullRequestState.notes = { ...notes, closed: number, closedAtMs: nowMs, ownCloses };
}

/** The inputs of one update. */
interface Update {
  readonly context: PullRequestContext;
  readonly ports: Pick<ProposalPorts, "forge"> & {
    readonly branch: Omit<ProposalPorts["branch"], "close">;
  };
  readonly latest: PullRequest | undefined;
  readonly branches: { readonly head: string; readonly base: string };
}

async function publishEdits(update: Update, plannedEdits: PlannedEdits): Promise<UpdateOutcome> {
  const { context, ports, latest } = update;
  const { pullRequestState } = context;
  const { adoption, revision } = plannedEdits;
  const reportFiles = await context.reports.readCurrentFiles();
  assertLeader(context.elector);
  const changes = { adoption, proposals: matchProposals(pullRequestState, adoption) };
  const content = await renderContent(context, ports.forge, { ...plannedEdits, ...changes });
  const { clusterName, config, mask } = context.setup;
  const childChanges = renderChildChanges(changes);
  const files = new Map([...mask.apply(reportFiles), ...adoption.files]);
  if (childChanges !== undefined) {
    files.set(
      `${config.reports.path}/${clusterName}/${config.name}/children.md`,
      mask.apply(childChanges),
    );
  }
  const pushResult = await pushBranch(update, {
    base: revision,
    files,
    message: mask.apply(content.message),
  });
  if (pushResult === "lost-race") return pushResult;
  if (pushResult === "empty") return await closePullRequest(context, ports.forge, latest);
  const proposedIds = new Set(adoption.edited.map(({ drift }) => driftIdentity(drift)));
  // Record the attempt before opening a pull request. `UNCONFIRMED_PULL_REQUEST` stands in for its number.
  if (latest?.state !== "open") {
    pullRequestState.notes = {
      ...pullRequestState.notes,
      newest: latest?.number ?? 0,
      isUnlabelled: true,
    };
    pullRequestState.proposals = assignPullRequest(
      pullRequestState.proposals,
      UNCONFIRMED_PULL_REQUEST,
      proposedIds,
    );
    await storeProposals(context);
  }
  const { pullRequest, isChanged } = await createOrUpdate(update, content);
  pullRequestState.proposals = assignPullRequest(
    pullRequestState.proposals,
    pullRequest.number,
    proposedIds,
  );
  pullRequestState.proposals = markReported(
    pullRequestState.proposals,
    pullRequest.number,
    findUneditedIds(plannedEdits),
  );
  const { number, url } = pullRequest;
  pullRequestState.lastSeenKey = `${number} open`;
  setPullRequestStatus(pullRequestState, { number, url, offered: proposedIds.size });
  return pushResult === "pushed" || isChanged ? "changed" : "unchanged";
}

/**
 * Stores the proposals (under the key `offers`) before a pull request is opened or closed. After a
 * crash or a lost response, this distinguishes our own close from a user's.
 */
async function storeProposals({
  elector,
  pullRequestState,
  state,
}: PullRequestContext): Promise<void> {
  await state.write(() =>
    elector.isLeader ? { offers: serializeProposals(pullRequestState) } : {},
  );
  assertLeader(elector);
}

async function pushBranch(
  { context, ports, latest, branches }: Update,
  edit: Omit<ProposalChange, "expected">,
): Promise<RebuildResult["kind"]> {
  const { pullRequestState } = context;
  const tip = await ports.branch.findTip();
  const replaceableCommits = [
    pullRequestState.notes.pushed,
    latest?.state === "merged" ? latest.headCommit : "",
  ];
  if (tip !== undefined && !tip.isOurs && !replaceableCommits.includes(tip.commit)) {
    throw takenBranchError(branches.head);
  }
  const rebuildResult = await ports.branch.rebuild({ ...edit, expected: tip?.commit });
  if ("commit" in rebuildResult && rebuildResult.commit !== pullRequestState.notes.pushed) {
    pullRequestState.notes = { ...pullRequestState.notes, pushed: rebuildResult.commit };
  }
  return rebuildResult.kind;
}

async function createOrUpdate(
  { context, ports, latest, branches }: Update,
  content: RenderedPullRequest,
): Promise<{ readonly pullRequest: PullRequest; readonly isChanged: boolean }> {
  const { forge } = ports;
  const { mask } = context.setup;
  const text = { title: mask.apply(content.title), body: mask.apply(content.body) };
  if (latest?.state !== "open") {
    return {
      pullRequest: await forge.createPullRequest({ ...branches, ...text }),
      isChanged: true,
    };
  }
  return {
    pullRequest: latest,
    isChanged: await updateTitleAndBody(forge, latest, text, mask),
  };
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

async function renderContent(
  { setup: { config, clusterName: cluster, linkTo } }: PullRequestContext,
  forge: ForgePort,
  changes: PlannedEdits & { readonly proposals: ReadonlyMap<ProposedDrift, ProposedChange> },
): Promise<RenderedPullRequest> {
  const { adoption, deferredCount, proposals } = changes;
  const { path, branch } = config.reports;
  const [stack = config.name, ...otherStacks] = new Set(
    [...proposals.values()].map((each) => each.stack ?? config.name),
  );
  // Each stack has its own report, so for several the link is to their folder.
  const reportPath =
    otherStacks.length === 0
      ? reportPaths({ path, cluster, stack }).markdown
      : `${path}/${cluster}`;
  const url = await forge.findFileUrl({ branch, path: reportPath });
  const link = pageLink(linkTo(otherStacks.length === 0 ? stack : config.name));
  const content = renderPullRequest({
    stack: config.name,
    cluster,
    adoption,
    deferredCount,
    proposals,
    report: { path: reportPath, branch, url },
    bodyMax: forge.limits.body - link.length,
  });
  return { ...content, body: content.body + link };
}

/**
 * Labels a newly opened pull request once. Labels that a user removes later are not restored.
 * @throws {ForgeError}
 */
export async function labelPullRequest({
  pullRequestState,
  setup,
}: PullRequestContext): Promise<void> {
  // `newest` is the number of the newest pull request before Lockstep last tried to open one.
  const { isUnlabelled, newest } = pullRequestState.notes;
  const { number } = pullRequestState.pullRequest ?? { number: 0 };
  if (!isUnlabelled || number <= newest) return;
  const { labels = [] } = setup.config.reports.pullRequest ?? {};
  if (labels.length > 0) await findPullRequestTarget(setup)?.ports.forge.addLabels(number, labels);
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
