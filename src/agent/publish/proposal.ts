import { SourceError } from "../../core/base/errors.ts";
import type { PullRequestStatus } from "../../core/documents/status-document.ts";
import { identityOf, type Offer, type OfferedDrift, OPENING } from "../../core/offer/offer.ts";
import { type RenderedOffer, renderOffer } from "../../core/offer/pull-request.ts";
import { renderOffers } from "../../core/offer/storage.ts";
import {
  answerOffers,
  enterPullRequest,
  markReported,
  nameOpened,
} from "../../core/offer/tracking.ts";
import { reportPaths } from "../../core/report/plan.ts";
import type { ForgePort, PullRequest } from "../../ports/forge-port.ts";
import type { OfferChange, RebuiltOffer } from "../../ports/offer-branch-port.ts";
import type { OfferPorts } from "../../ports/offer-ports.ts";
import { nextAttemptAtMs } from "../runtime/backoff.ts";
import {
  checkLeader,
  offerBaseOf,
  type PlannedOffer,
  type Proposal,
  type ProposalContext,
  planOffer,
} from "./edits.ts";

/** Posted when Lockstep closes its own pull request. */
const NOTHING_LEFT =
  "Closing because no changes are left to propose: the cluster matches Git again, or the proposed changes have expired. Lockstep opens a new pull request when it finds new drift.";

/**
 * The result of an update. `lost`: the head or base branch moved meanwhile. `early`: the pull
 * request is unchanged on the forge, and no update is due yet.
 */
export type OfferOutcome = "changed" | "same" | "lost" | "early";

/** Two closes by Lockstep count as consecutive if they are less than this far apart. */
const ROW_MS = 86_400_000;

/**
 * Opens, rebuilds or closes the stack's pull request so that it matches the current proposals. A
 * user's close or merge is recorded first.
 *
 * @throws {SourceError}
 * @throws {ForgeError}
 */
export async function makeOffer(context: ProposalContext): Promise<OfferOutcome> {
  const { proposal, setup } = context;
  const ports = setup.ports.proposals;
  const { pullRequest } = setup.config.reports;
  if (ports === undefined || pullRequest === undefined) return "same";
  const branches = { head: pullRequest.branch, base: setup.config.source.branch };
  const known = Math.max(0, ...proposal.book.map((each) => each.pullRequest));
  const seen = await ports.forge.findPullRequest({ ...branches, known });
  const isSame = !noteSeen(context, seen);
  if (isSame && setup.ports.clock.now() < proposal.dueAtMs) return "early";
  return await remakeOffer({ context, ports, seen, branches });
}

async function remakeOffer(making: OfferMaking): Promise<OfferOutcome> {
  const { context, seen, branches } = making;
  const { proposal } = context;
  const isOpened = seen !== undefined && seen.number > proposal.notes.newest;
  const book = isOpened ? nameOpened(proposal.book, seen.number) : proposal.book;
  proposal.book = answerOffers(book, seen, branches.base);
  if (seen?.state === "open" && seen.base !== branches.base) return leaveOffer(context, seen);
  const base = offerBaseOf(context);
  const planned = await planOffer(context);
  const outcome = planned === undefined ? "same" : await tellForge(making, planned);
  if (outcome !== "lost") proposal.published = { ...base, ...planned?.published };
  return outcome;
}

/** @returns whether the newest pull request, or its state, differs from the last read. */
function noteSeen({ proposal }: ProposalContext, seen: PullRequest | undefined): boolean {
  const newest = seen === undefined ? "" : `${seen.number} ${seen.state}`;
  const isNews = newest !== proposal.newest;
  proposal.newest = newest;
  // Cleared at once, so that the status names no closed pull request even if a later step fails.
  if (seen?.state !== "open") proposal.pullRequest = undefined;
  return isNews;
}

/**
 * A user changed the pull request's base branch. It is left as it is, and no second one is opened.
 */
function leaveOffer(context: ProposalContext, { number, url, base }: PullRequest): OfferOutcome {
  const { proposal } = context;
  const offered = proposal.book.filter((each) => each.pullRequest === number).length;
  showPullRequest(proposal, { number, url, offered, base });
  proposal.published = offerBaseOf(context);
  return "same";
}

/** Keeps the existing object if it is equal, because the publisher detects changes by identity. */
function showPullRequest(proposal: Proposal, shown: PullRequestStatus): void {
  if (JSON.stringify(shown) !== JSON.stringify(proposal.pullRequest)) {
    proposal.pullRequest = shown;
  }
}

async function tellForge(making: OfferMaking, planned: PlannedOffer): Promise<OfferOutcome> {
  const { context, ports, seen } = making;
  const reported = reportedBy(planned);
  const open = seen?.state === "open" ? seen.number : undefined;
  const hasReport = context.proposal.book.some(
    ({ drift, reportedIn }) =>
      (reportedIn === undefined || reportedIn === open) && reported.has(identityOf(drift)),
  );
  if (planned.adoption.edited.length > 0 || hasReport) return await offerEdit(making, planned);
  return await endOffer(context, ports.forge, seen);
}

/** The drifts without an edit. A removed field that Git does not set either is not worth a pull request. */
function reportedBy({ adoption }: PlannedOffer): ReadonlySet<string> {
  return new Set(
    adoption.refused
      .filter(({ reason }) => reason !== "not-in-file")
      .map(({ drift }) => identityOf(drift)),
  );
}

async function endOffer(
  context: ProposalContext,
  forge: ForgePort,
  seen: PullRequest | undefined,
): Promise<OfferOutcome> {
  const { proposal } = context;
  proposal.pullRequest = undefined;
  if (seen?.state !== "open") return "same";
  proposal.book = enterPullRequest(proposal.book, seen.number, new Set());
  noteClose(context, seen.number);
  await keepOffers(context);
  await forge.closePullRequest(seen.number);
  proposal.newest = `${seen.number} closed`;
  // Scheduled before the comment, which may fail.
  paceOffer(context, proposal.notes.closedAtMs);
  await forge.comment(seen.number, NOTHING_LEFT);
  return "changed";
}

function noteClose({ proposal, setup }: ProposalContext, number: number): void {
  const { notes } = proposal;
  const nowMs = setup.ports.clock.now();
  const isInRow = Math.abs(nowMs - notes.closedAtMs) < ROW_MS;
  // Retrying a failed close does not count as another close.
  const more = notes.closed === number ? 0 : 1;
  const ownCloses = isInRow ? notes.ownCloses + more : 1;
  proposal.notes = { ...notes, closed: number, closedAtMs: nowMs, ownCloses };
}

/** The inputs of one update. */
interface OfferMaking {
  readonly context: ProposalContext;
  readonly ports: OfferPorts;
  readonly seen: PullRequest | undefined;
  readonly branches: { readonly head: string; readonly base: string };
}

async function offerEdit(making: OfferMaking, planned: PlannedOffer): Promise<OfferOutcome> {
  const { context, ports, seen } = making;
  const { proposal } = context;
  const { adoption, revision } = planned;
  const rendered = await render(context, ports.forge, planned);
  const pushed = await pushEdit(making, {
    base: revision,
    files: new Map([...context.reports.files, ...adoption.files]),
    message: rendered.message,
  });
  if (pushed === "lost") return "lost";
  if (pushed === "empty") return await endOffer(context, ports.forge, seen);
  const offered = new Set(adoption.edited.map(({ drift }) => identityOf(drift)));
  if (seen?.state !== "open") {
    proposal.notes = { ...proposal.notes, newest: seen?.number ?? 0, isUnlabelled: true };
    proposal.book = enterPullRequest(proposal.book, OPENING, offered);
    await keepOffers(context);
  }
  const { made, isChanged } = await showEdit(making, rendered);
  proposal.book = enterPullRequest(proposal.book, made.number, offered);
  proposal.book = markReported(proposal.book, made.number, reportedBy(planned));
  const { number, url } = made;
  proposal.newest = `${number} open`;
  showPullRequest(proposal, { number, url, offered: offered.size });
  return pushed === "pushed" || isChanged ? "changed" : "same";
}

/**
 * Stores the proposals before a pull request is opened or closed. After a crash or a lost response,
 * this distinguishes our own close from a user's.
 */
async function keepOffers(context: ProposalContext): Promise<void> {
  checkLeader(context.elector);
  await context.state.write(() => ({ offers: renderOffers(context.proposal) }));
}

async function pushEdit(
  { context, ports, seen, branches }: OfferMaking,
  edit: Omit<OfferChange, "expected">,
): Promise<RebuiltOffer["kind"]> {
  const { proposal } = context;
  const tip = await ports.branch.findTip();
  const ends = [proposal.notes.pushed, seen?.state === "merged" ? seen.headCommit : ""];
  if (tip !== undefined && !tip.isOurs && !ends.includes(tip.commit)) {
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

async function showEdit(
  { ports, seen, branches }: OfferMaking,
  { title, body }: RenderedOffer,
): Promise<{ readonly made: PullRequest; readonly isChanged: boolean }> {
  const { forge } = ports;
  if (seen?.state !== "open") {
    return { made: await forge.createPullRequest({ ...branches, title, body }), isChanged: true };
  }
  // Gitea and GitLab store the draft state in the title, so a prefix that a user added is kept.
  const kept = (DRAFT.exec(seen.title)?.[0] ?? "") + title;
  if (seen.title === kept && seen.body.trim() === body.trim()) {
    return { made: seen, isChanged: false };
  }
  await forge.updatePullRequest(seen.number, { title: kept, body });
  return { made: seen, isChanged: true };
}

async function render(
  { proposal, setup }: ProposalContext,
  forge: ForgePort,
  { adoption, later }: PlannedOffer,
): Promise<RenderedOffer> {
  const { config, clusterName } = setup;
  const { path, branch } = config.reports;
  const { markdown } = reportPaths({ path, cluster: clusterName, stack: config.name });
  const page = await forge.findFilePage({ branch, path: markdown });
  const book = new Map(
    proposal.book.map((each): [string, Offer] => [identityOf(each.drift), each]),
  );
  // Passes replace the proposals while edits are rendered, so they are matched by id.
  const offers = new Map<OfferedDrift, Offer>();
  for (const { drift } of adoption.edited) {
    const offer = book.get(identityOf(drift));
    if (offer !== undefined) offers.set(drift, offer);
  }
  return renderOffer({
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
export async function labelOffer({ proposal, setup }: ProposalContext): Promise<void> {
  const { isUnlabelled, newest } = proposal.notes;
  const { number } = proposal.pullRequest ?? { number: 0 };
  if (!isUnlabelled || number <= newest) return;
  const { labels = [] } = setup.config.reports.pullRequest ?? {};
  if (labels.length > 0) await setup.ports.proposals?.forge.addLabels(number, labels);
  proposal.notes = { ...proposal.notes, isUnlabelled: false };
}

/**
 * Each consecutive close doubles the wait for the next pull request, up to this many times. This
 * limits the pull requests for drift that comes and goes.
 */
const DOUBLINGS_MAX = 6;

/**
 * Sets the earliest time for the next update. The wait is constant while a pull request is open,
 * and otherwise grows with each close.
 *
 * @param sinceMs When the pull request was last changed or closed, in epoch milliseconds.
 */
export function paceOffer({ proposal, setup }: ProposalContext, sinceMs: number): void {
  const { ownCloses } = proposal.notes;
  const isOpen = proposal.pullRequest !== undefined;
  const { everyMs } = setup.config.reports;
  proposal.dueAtMs = nextAttemptAtMs(
    { firstMs: everyMs, maxMs: everyMs * 2 ** DOUBLINGS_MAX },
    { atMs: sinceMs, count: isOpen ? 1 : Math.max(ownCloses, 1) },
  );
}
