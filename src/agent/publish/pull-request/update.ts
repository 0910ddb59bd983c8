import {
  identityOf,
  OPENING,
  type ProposedChange,
  type ProposedDrift,
} from "../../../core/drift/proposals/proposal.ts";
import {
  type RenderedPullRequest,
  renderPullRequest,
} from "../../../core/drift/proposals/pull-request.ts";
import { serializeProposals } from "../../../core/drift/proposals/storage.ts";
import {
  applyPullRequestState,
  assignPullRequest,
  markReported,
  setOpenedNumber,
} from "../../../core/drift/proposals/tracking.ts";
import { SourceError } from "../../../core/model/base/errors.ts";
import type { PullRequestStatus } from "../../../core/report/documents/status-document.ts";
import { reportPaths } from "../../../core/report/plan.ts";
import type { ForgePort, PullRequest } from "../../../ports/forge-port.ts";
import type { ProposalChange, RebuildResult } from "../../../ports/proposal-branch-port.ts";
import type { ProposalPorts } from "../../../ports/proposal-ports.ts";
import { nextAttemptAtMs } from "../../runtime/backoff.ts";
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
 * The result of an update. `lost`: the head or base branch moved meanwhile. `early`: the pull
 * request is unchanged on the forge, and no update is due yet.
 */
export type UpdateOutcome = "changed" | "same" | "lost" | "early";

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
  const { proposal, setup } = context;
  const ports = setup.ports.proposals;
  const { pullRequest } = setup.config.reports;
  if (ports === undefined || pullRequest === undefined) return "same";
  const branches = { head: pullRequest.branch, base: setup.config.source.branch };
  const known = Math.max(0, ...proposal.book.map((each) => each.pullRequest));
  const latest = await ports.forge.findPullRequest({ ...branches, known });
  const isSame = !recordLatest(context, latest);
  if (isSame && setup.ports.clock.now() < proposal.dueAtMs) return "early";
  return await rebuildPullRequest({ context, ports, seen: latest, branches });
}

async function rebuildPullRequest(update: Update): Promise<UpdateOutcome> {
  const { context, seen: latest, branches } = update;
  const { proposal } = context;
  const isOpened = latest !== undefined && latest.number > proposal.notes.newest;
  const byIdentity = isOpened ? setOpenedNumber(proposal.book, latest.number) : proposal.book;
  proposal.book = applyPullRequestState(byIdentity, latest, branches.base);
  if (latest?.state === "open" && latest.base !== branches.base) {
    return leaveRetargeted(context, latest);
  }
  const base = currentInputs(context);
  const planned = await planEdits(context);
  const outcome = planned === undefined ? "same" : await publishOrClose(update, planned);
  if (outcome !== "lost") proposal.published = { ...base, ...planned?.published };
  return outcome;
}

/** Records the newest pull request. @returns whether its number or state changed. */
function recordLatest({ proposal }: PullRequestContext, latest: PullRequest | undefined): boolean {
  const newest = latest === undefined ? "" : `${latest.number} ${latest.state}`;
  const hasChanged = newest !== proposal.newest;
  proposal.newest = newest;
  // Cleared at once, so that the status names no closed pull request even if a later step fails.
  if (latest?.state !== "open") proposal.pullRequest = undefined;
  return hasChanged;
}

/**
 * Handles a pull request whose base branch a user changed: it is not updated, and no second one is
 * opened.
 */
function leaveRetargeted(
  context: PullRequestContext,
  { number, url, base }: PullRequest,
): UpdateOutcome {
  const { proposal } = context;
  const proposed = proposal.book.filter((each) => each.pullRequest === number).length;
  setPullRequestStatus(proposal, { number, url, offered: proposed, base });
  proposal.published = currentInputs(context);
  return "same";
}

/**
 * Sets the status, but keeps the existing object if it is equal, because the publisher detects
 * changes by identity.
 */
function setPullRequestStatus(proposal: PullRequestState, status: PullRequestStatus): void {
  if (JSON.stringify(status) !== JSON.stringify(proposal.pullRequest)) {
    proposal.pullRequest = status;
  }
}

async function publishOrClose(update: Update, planned: PlannedEdits): Promise<UpdateOutcome> {
  const { context, ports, seen: latest } = update;
  const reported = findUneditedDrifts(planned);
  const open = latest?.state === "open" ? latest.number : undefined;
  const hasReport = context.proposal.book.some(
    ({ drift, reportedIn }) =>
      (reportedIn === undefined || reportedIn === open) && reported.has(identityOf(drift)),
  );
  if (planned.adoption.edited.length > 0 || hasReport) return await publishEdits(update, planned);
  return await closePullRequest(context, ports.forge, latest);
}

/**
 * The ids of the drifts that have no edit and are only reported. It excludes removed fields that
 * Git does not set either.
 */
function findUneditedDrifts({ adoption }: PlannedEdits): ReadonlySet<string> {
  return new Set(
    adoption.refused
      .filter(({ reason }) => reason !== "not-in-file")
      .map(({ drift }) => identityOf(drift)),
  );
}

async function closePullRequest(
  context: PullRequestContext,
  forge: ForgePort,
  latest: PullRequest | undefined,
): Promise<UpdateOutcome> {
  const { proposal } = context;
  proposal.pullRequest = undefined;
  if (latest?.state !== "open") return "same";
  proposal.book = assignPullRequest(proposal.book, latest.number, new Set());
  recordClose(context, latest.number);
  await storeProposals(context);
  await forge.closePullRequest(latest.number);
  proposal.newest = `${latest.number} closed`;
  // Scheduled before the comment, which may fail.
  scheduleNextUpdate(context, proposal.notes.closedAtMs);
  await forge.comment(latest.number, CLOSING_COMMENT);
  return "changed";
}

function recordClose({ proposal, setup }: PullRequestContext, number: number): void {
  const { notes } = proposal;
  const nowMs = setup.ports.clock.now();
  const isConsecutive = Math.abs(nowMs - notes.closedAtMs) < CONSECUTIVE_CLOSE_MS;
  // Retrying a failed close does not count as another close.
  const more = notes.closed === number ? 0 : 1;
  const ownCloses = isConsecutive ? notes.ownCloses + more : 1;
  proposal.notes = { ...notes, closed: number, closedAtMs: nowMs, ownCloses };
}

/** The inputs of one update. */
interface Update {
  readonly context: PullRequestContext;
  readonly ports: ProposalPorts;
  readonly seen: PullRequest | undefined;
  readonly branches: { readonly head: string; readonly base: string };
}

async function publishEdits(update: Update, planned: PlannedEdits): Promise<UpdateOutcome> {
  const { context, ports, seen: latest } = update;
  const { proposal } = context;
  const { adoption, revision } = planned;
  const rendered = await render(context, ports.forge, planned);
  const pushed = await pushEdit(update, {
    base: revision,
    files: new Map([...context.reports.files, ...adoption.files]),
    message: rendered.message,
  });
  if (pushed === "lost") return "lost";
  if (pushed === "empty") return await closePullRequest(context, ports.forge, latest);
  const proposed = new Set(adoption.edited.map(({ drift }) => identityOf(drift)));
  if (latest?.state !== "open") {
    proposal.notes = { ...proposal.notes, newest: latest?.number ?? 0, isUnlabelled: true };
    proposal.book = assignPullRequest(proposal.book, OPENING, proposed);
    await storeProposals(context);
  }
  const { made, isChanged } = await createOrUpdate(update, rendered);
  proposal.book = assignPullRequest(proposal.book, made.number, proposed);
  proposal.book = markReported(proposal.book, made.number, findUneditedDrifts(planned));
  const { number, url } = made;
  proposal.newest = `${number} open`;
  setPullRequestStatus(proposal, { number, url, offered: proposed.size });
  return pushed === "pushed" || isChanged ? "changed" : "same";
}

/**
 * Stores the proposals before a pull request is opened or closed. After a crash or a lost response,
 * this distinguishes our own close from a user's.
 */
async function storeProposals(context: PullRequestContext): Promise<void> {
  assertLeader(context.elector);
  await context.state.write(() => ({ offers: serializeProposals(context.proposal) }));
}

async function pushEdit(
  { context, ports, seen: latest, branches }: Update,
  edit: Omit<ProposalChange, "expected">,
): Promise<RebuildResult["kind"]> {
  const { proposal } = context;
  const tip = await ports.branch.findTip();
  const ownCommits = [proposal.notes.pushed, latest?.state === "merged" ? latest.headCommit : ""];
  if (tip !== undefined && !tip.isOurs && !ownCommits.includes(tip.commit)) {
    throw new SourceError(
      "push-refused",
      `branch ${branches.head} has commits that Lockstep did not push and will not overwrite; merge or close its pull request and delete the branch to get a new one`,
    );
  }
  const rebuilt = await ports.branch.rebuild({ ...edit, expected: tip?.commit });
  if ("commit" in rebuilt && rebuilt.commit !== proposal.notes.pushed) {
    proposal.notes = { ...proposal.notes, pushed: rebuilt.commit };
  }
  return rebuilt.kind;
}

/**
 * The title prefixes that mark a draft. Gitea's defaults are `WIP:` and `[WIP]`.
 *
 * @see https://docs.gitlab.com/user/project/merge_requests/drafts/
 */
const DRAFT = /^\s*(?:\[(?:draft|wip)\]|\(draft\)|(?:draft|wip):)\s*/i;

async function createOrUpdate(
  { ports, seen: latest, branches }: Update,
  { title, body }: RenderedPullRequest,
): Promise<{ readonly made: PullRequest; readonly isChanged: boolean }> {
  const { forge } = ports;
  if (latest?.state !== "open") {
    return { made: await forge.createPullRequest({ ...branches, title, body }), isChanged: true };
  }
  // Gitea and GitLab store the draft state in the title, so a prefix that a user added is kept.
  const kept = (DRAFT.exec(latest.title)?.[0] ?? "") + title;
  if (latest.title === kept && latest.body.trim() === body.trim()) {
    return { made: latest, isChanged: false };
  }
  await forge.updatePullRequest(latest.number, { title: kept, body });
  return { made: latest, isChanged: true };
}

async function render(
  { proposal, setup }: PullRequestContext,
  forge: ForgePort,
  { adoption, later }: PlannedEdits,
): Promise<RenderedPullRequest> {
  const { config, clusterName } = setup;
  const { path, branch } = config.reports;
  const { markdown } = reportPaths({ path, cluster: clusterName, stack: config.name });
  const page = await forge.findFilePage({ branch, path: markdown });
  const byIdentity = new Map(
    proposal.book.map((each): [string, ProposedChange] => [identityOf(each.drift), each]),
  );
  // Passes replace the proposals while edits are rendered, so they are matched by id.
  const offers = new Map<ProposedDrift, ProposedChange>();
  for (const { drift } of adoption.edited) {
    const offer = byIdentity.get(identityOf(drift));
    if (offer !== undefined) offers.set(drift, offer);
  }
  return renderPullRequest({
    stack: config.name,
    cluster: clusterName,
    adoption,
    later,
    offers,
    report: { path: markdown, branch, page },
    bodyMax: forge.limits.body,
  });
}

/**
 * Labels a newly opened pull request once. Labels that a user removes later are not restored.
 * @throws {ForgeError}
 */
export async function labelPullRequest({ proposal, setup }: PullRequestContext): Promise<void> {
  const { isUnlabelled, newest } = proposal.notes;
  const { number } = proposal.pullRequest ?? { number: 0 };
  if (!isUnlabelled || number <= newest) return;
  const { labels = [] } = setup.config.reports.pullRequest ?? {};
  if (labels.length > 0) await setup.ports.proposals?.forge.addLabels(number, labels);
  proposal.notes = { ...proposal.notes, isUnlabelled: false };
}

/**
 * The maximum number of times that the wait for the next pull request doubles, once per consecutive
 * close. The wait limits pull requests for intermittent drift.
 */
const DOUBLINGS_MAX = 6;

/**
 * Sets the earliest time for the next update. The wait is constant while a pull request is open,
 * and otherwise grows with each close.
 *
 * @param sinceMs When the pull request was last changed or closed, in epoch milliseconds.
 */
export function scheduleNextUpdate({ proposal, setup }: PullRequestContext, sinceMs: number): void {
  const { ownCloses } = proposal.notes;
  const isOpen = proposal.pullRequest !== undefined;
  const { everyMs } = setup.config.reports;
  proposal.dueAtMs = nextAttemptAtMs(
    { firstMs: everyMs, maxMs: everyMs * 2 ** DOUBLINGS_MAX },
    { atMs: sinceMs, count: isOpen ? 1 : Math.max(ownCloses, 1) },
  );
}
