import { isDeepStrictEqual } from "node:util";
import type { Adoption, UnadoptedReason } from "../../../core/drift/adopt/adoption.ts";
import { classifyDrifts, type LocatedDrift } from "../../../core/drift/adopt/eligibility.ts";
import { joinAdoptions } from "../../../core/drift/adopt/plan.ts";
import { sortingPathOf } from "../../../core/drift/order.ts";
import {
  driftIdentity,
  type ProposalList,
  type ProposedChange,
  type ProposedDrift,
  type StoredProposals,
} from "../../../core/drift/proposals/proposal.ts";
import {
  type AdoptionWithinLimits,
  planNewestAdoption,
} from "../../../core/drift/proposals/pull-request.ts";
import {
  findProposalBudget,
  type ProposalBudget,
  serializeAtMaxSize,
  spendProposalBudget,
} from "../../../core/drift/proposals/storage.ts";
import { dropProposals } from "../../../core/drift/proposals/tracking.ts";
import { WITHHELD } from "../../../core/model/base/credential-names.ts";
import { takeFitting } from "../../../core/model/base/encoding.ts";
import { groupBy } from "../../../core/model/base/group-by.ts";
import { once } from "../../../core/model/base/memoize.ts";
import { compareText } from "../../../core/model/base/text.ts";
import { objectKey } from "../../../core/model/object/object-id.ts";
import type { DesiredState } from "../../../core/plan/model/snapshot.ts";
import type { PullRequestStatus } from "../../../core/report/documents/status-document.ts";
import { readEditable } from "../../adopt/draft-commit.ts";
import { adoptRenderedDrift } from "../../adopt/rendered-adoption.ts";
import { finishInSlices } from "../../runtime/turns.ts";
import type { PublisherContext } from "../context.ts";
import type { ReportPublisher } from "../reports.ts";
import type { ProposalExchange } from "./exchange.ts";

/**
 * The state of the drift pull request. `PullRequestPublisher` owns it, and only one update changes
 * it at a time.
 */
export interface PullRequestState {
  /** The drifts that are tracked for adoption through the pull request. */
  proposals: StoredProposals["proposals"];
  /** What Lockstep last pushed, opened and closed. It is stored across restarts. */
  notes: StoredProposals["notes"];
  /** The inputs of the last update. `undefined` if the forge has to be read again. */
  publishedInputs: PullRequestInputs | undefined;
  /** The open pull request. */
  pullRequest: PullRequestStatus | undefined;
  /** The pull request is not changed before this time. */
  dueAtMs: number;
  /**
   * The newest pull request as `<number> <state>`. If the forge shows something else, a user has
   * changed it.
   */
  lastSeenKey: string;
  /** The cached edits of overlays and values files, so that polling the forge needs no render. */
  readonly renderedEditsCache: WeakMap<DesiredState, RenderedEdits>;
}

interface RenderedEdits {
  readonly drifts: readonly LocatedDrift<ProposedDrift>[];
  readonly adoption: Adoption<ProposedDrift>;
  readonly revision: string;
}

export interface PullRequestContext extends Pick<PublisherContext, "setup" | "source" | "state"> {
  readonly reports: Pick<ReportPublisher, "files" | "readCurrentFiles">;
  readonly pullRequestState: PullRequestState;
  readonly exchange: Pick<ProposalExchange, "findEditableChildren" | "rootTip">;
}

/** The context for planning one stack's edits, with its own settings, renderers and secrets. */
interface EditContext extends Pick<PullRequestContext, "setup" | "source"> {
  readonly pullRequestState: Pick<PullRequestState, "proposals" | "renderedEditsCache">;
  readonly desired: DesiredState;
  /** The commit to edit. A child's own revision may be older, but has the same files. */
  readonly revision: string;
  /** How many more characters may be parsed. All stacks of one pull request share it. */
  readonly budget: { remaining: number };
}

/** The edits to propose for a commit. */
export interface PlannedEdits extends AdoptionWithinLimits {
  /** The commit that the edits are based on. The active revision may change before the push. */
  readonly revision: string;
  readonly publishedInputs: Pick<PullRequestInputs, "proposalsKey" | "resolvedIds">;
}

/**
 * The maximum number of characters parsed for one pull request, including those parsed to verify
 * edits. That many take up to half a minute.
 */
const PARSED_CHARACTERS_MAX = 32 * 1024 * 1024;

/**
 * A drift that is not adopted for one of these reasons was resolved by a later commit: Git already
 * has the live value, has changed the field, or has dropped the manifest.
 */
const RESOLVED_REASONS: ReadonlySet<string> = new Set(["already", "git-moved", "no-manifest"]);

/**
 * Plans the edits for all proposals that were not declined, and drops those that a commit has
 * resolved.
 * @returns `undefined` while the stack is pinned or behind the tip, or a child is catching up. The
 * tip may resolve some of the proposals.
 * @throws {SourceError}
 */
export async function planEdits(context: PullRequestContext): Promise<PlannedEdits | undefined> {
  const { pullRequestState } = context;
  const { desired } = context.source;
  const tip = findTip(context);
  if (desired === undefined || tip === undefined) return undefined;
  const activeProposals = withoutDeclinedOrResolved(pullRequestState.proposals);
  const children = context.exchange.findEditableChildren(activeProposals);
  if (children === undefined) return undefined;
  const { adoption, deferredCount } = await planStacks(
    { ...context, desired, revision: tip, budget: { remaining: PARSED_CHARACTERS_MAX } },
    children,
    activeProposals,
  );
  const resolved = adoption.unadopted.filter(({ reason }) => RESOLVED_REASONS.has(reason));
  const resolvedIds = new Set(resolved.map(({ drift }) => driftIdentity(drift)));
  pullRequestState.proposals = dropProposals(pullRequestState.proposals, resolvedIds);
  const unadopted = adoption.unadopted.filter((each) => !resolved.includes(each));
  const publishedInputs = { proposalsKey: proposalsKey(activeProposals, resolvedIds), resolvedIds };
  return { revision: tip, adoption: { ...adoption, unadopted }, deferredCount, publishedInputs };
}

/** The commit to edit, if the stack is at it. A child's own tip is only the last commit that touched it. */
function findTip({ exchange, setup, source }: PullRequestContext): string | undefined {
  if (setup.config.parent !== undefined) return exchange.rootTip;
  const { desired, target, tip } = source;
  return desired?.revision === tip && target.kind !== "pinned" ? tip : undefined;
}

/** Plans edits of the stack's own objects at its active revision. @throws {AgentError} */
export async function planOwnEdits(
  context: Pick<EditContext, "setup" | "source">,
  desired: DesiredState,
  drifts: readonly ProposedDrift[],
): Promise<Adoption<ProposedDrift>> {
  const pullRequestState = { proposals: [], renderedEditsCache: new WeakMap() };
  const budget = { remaining: PARSED_CHARACTERS_MAX };
  const editContext = { ...context, pullRequestState, desired, revision: desired.revision, budget };
  return (await planFiles(editContext, drifts, findProposalBudget([]))).adoption;
}

/** Plans the stack's own edits and then each child's, within the limits of one pull request. */
async function planStacks(
  context: EditContext,
  children: ReadonlyMap<string, Pick<EditContext, "setup" | "source">>,
  proposals: ProposalList,
): Promise<AdoptionWithinLimits> {
  // The empty name stands for the top-level stack itself.
  const byStack = groupBy(proposals, ({ stack = "" }) => stack);
  // Read each stack's desired state before the first `await`, so that all of them belong to the same tip.
  const stacks = [["", context] as const, ...children].map(([name, { setup, source }]) => ({
    stack: { ...context, setup, source, desired: source.desired ?? context.desired },
    drifts: (byStack.get(name) ?? []).map(({ drift }) => drift),
  }));
  const parts: Partial<Adoption<ProposedDrift>>[] = [];
  const editedFiles = new Set<string>();
  let proposalBudget = findProposalBudget(context.pullRequestState.proposals);
  let deferredCount = 0;
  for (const { stack, drifts } of stacks) {
    const { adoption, deferredCount: count } = await planFiles(stack, drifts, proposalBudget);
    // Two stacks' edits of one file were not verified together. Defer all edits of the later stack.
    const isOverlapping = [...adoption.files.keys()].some((path) => editedFiles.has(path));
    deferredCount += count + (isOverlapping ? adoption.edited.length : 0);
    parts.push(isOverlapping ? { unadopted: adoption.unadopted } : adoption);
    if (isOverlapping) continue;
    for (const path of adoption.files.keys()) editedFiles.add(path);
    proposalBudget = spendProposalBudget(
      proposalBudget,
      adoption.edited.map(({ drift }) => drift),
    );
  }
  const drifts = stacks.flatMap((each) => each.drifts);
  return { adoption: joinAdoptions(parts, drifts), deferredCount };
}

/**
 * Plans edits file by file, starting with the newest drift, until the pull request is full. Drift
 * that cannot be adopted does not count against the limit.
 *
 * @param drifts Oldest first.
 */
async function planFiles(
  context: EditContext,
  drifts: readonly ProposedDrift[],
  initialProposalBudget: ProposalBudget,
): Promise<AdoptionWithinLimits> {
  const { budget, desired, revision, setup } = context;
  const { source } = setup.ports;
  const readTree = once(async () => source.readTree(revision));
  const driftedKeys = new Set(drifts.map(({ id }) => objectKey(id)));
  const driftedManifests = desired.manifests.filter(({ id }) => driftedKeys.has(objectKey(id)));
  const manifestsByFile = groupBy(driftedManifests, ({ location }) => location.file);
  // Whether changes to RBAC objects and admission webhooks are proposed too.
  const includesRights = setup.rules.proposesPermissions;
  // `plain` drifts are in YAML files, and `built` ones in the output of a chart or kustomization.
  const { plain, built, unadopted } = classifyDrifts(drifts, driftedManifests, {
    includesRights,
    findPrivateReason: (drift) => drift.withheld ?? findWithholdReason(context, drift),
  });
  const driftsByFile = groupBy(plain.toReversed(), ({ file }) => file);
  const partialAdoptions: Partial<Adoption<ProposedDrift>>[] = [{ unadopted }];
  let proposalBudget = initialProposalBudget;
  let deferredCount = 0;
  for (const [file, fileDrifts] of driftsByFile) {
    if (proposalBudget.count === 0 || budget.remaining < 0) {
      deferredCount += fileDrifts.length;
      continue;
    }
    const entry = (await readTree()).find(({ path }) => path === file);
    // A missing file, a symlink or a file that is too large has no text.
    const text = entry?.kind === "file" ? await readEditable(source, entry.oid) : undefined;
    const files = new Map(text === undefined ? [] : [[file, text]]);
    budget.remaining -= text?.length ?? 0;
    const part = await finishInSlices(
      planNewestAdoption(
        {
          manifests: manifestsByFile.get(file) ?? [],
          files,
          drifts: fileDrifts.map(({ drift }) => drift).toReversed(),
          includesRights,
          budget,
          profile: setup.rules.profile,
        },
        proposalBudget,
      ),
    );
    proposalBudget = spendProposalBudget(
      proposalBudget,
      part.adoption.edited.map(({ drift }) => drift),
    );
    deferredCount += part.deferredCount;
    partialAdoptions.push(part.adoption);
  }
  const fittingDrifts = takeFitting(
    built.toReversed().slice(0, proposalBudget.count),
    proposalBudget.bytes,
    ({ drift }) => serializeAtMaxSize(drift),
  );
  partialAdoptions.push(await planRenderedEdits(context, fittingDrifts));
  return {
    adoption: joinAdoptions(partialAdoptions, drifts),
    deferredCount: deferredCount + built.length - fittingDrifts.length,
  };
}

/** Why the values of a stack's drift must stay out of Git, if they must. */
export function findWithholdReason(
  { setup, source }: Pick<PullRequestContext, "setup" | "source">,
  drift: ProposedDrift,
): UnadoptedReason | undefined {
  // A proposal is masked when it is stored, and the mask must not be committed after a restart.
  if (JSON.stringify([drift.path, drift.live]).includes(WITHHELD)) return "credential";
  const reason = source.privateValues.findPrivateReason(drift);
  return reason ?? (setup.config.reports.values ? undefined : "values-off");
}

/** Plans edits of overlays and values files, for drift in kustomize or Helm output. */
async function planRenderedEdits(
  { pullRequestState, setup, source, desired, revision }: EditContext,
  newestFirst: readonly LocatedDrift<ProposedDrift>[],
): Promise<Adoption<ProposedDrift>> {
  const drifts = newestFirst
    .toReversed()
    .toSorted(
      ({ drift: a }, { drift: b }) =>
        compareText(objectKey(a.id), objectKey(b.id)) ||
        compareText(sortingPathOf(a), sortingPathOf(b)),
    );
  const cache = pullRequestState.renderedEditsCache.get(desired);
  // If a Flux or Argo CD object declares the child, the edits may be in the parent's files. Those
  // can change while the child's `desired` stays the same, so the revision must match too.
  const isCacheCurrent = setup.config.parent?.tool === undefined || cache?.revision === revision;
  if (cache !== undefined && isCacheCurrent && isDeepStrictEqual(cache.drifts, drifts)) {
    // Callers look drifts up by reference, and a pass may have replaced them with equal objects.
    const current = new Map(cache.drifts.map(({ drift }, index) => [drift, drifts[index]?.drift]));
    function renew<Entry extends { readonly drift: ProposedDrift }>(entry: Entry): Entry {
      return { ...entry, drift: current.get(entry.drift) ?? entry.drift };
    }
    const { files, edited, unadopted } = cache.adoption;
    return { files, edited: edited.map(renew), unadopted: unadopted.map(renew) };
  }
  const adoption = await adoptRenderedDrift({
    setup,
    drifts,
    inputs: source.inputs.activeOptions,
    source: setup.ports.source,
    revision,
    isCancelled: () => setup.term?.hasEnded === true,
  });
  if (!adoption.hadTransientError) {
    pullRequestState.renderedEditsCache.set(desired, { drifts, adoption, revision });
  }
  return adoption;
}

/** The inputs from which a pull request is built. */
export interface PullRequestInputs {
  /**
   * The tip, followed by the names of the children whose files can be edited. Empty while a stack is not at
   * the tip, in which case nothing can be proposed.
   */
  readonly revisionKey: string;
  /** The files on the report branch. */
  readonly reportFiles: ReadonlyMap<string, string>;
  readonly proposalsKey: string;
  /**
   * The ids of drifts that this revision resolves. A pass may still report them, for example on a
   * held object.
   */
  readonly resolvedIds: ReadonlySet<string>;
}

/**
 * Whether the pull request was built from the current inputs, so that an update would change
 * nothing.
 */
export function isUpToDate(context: PullRequestContext): boolean {
  const { publishedInputs } = context.pullRequestState;
  if (publishedInputs === undefined) return false;
  const latestInputs = currentInputs(context, publishedInputs.resolvedIds);
  return (
    publishedInputs.revisionKey === latestInputs.revisionKey &&
    publishedInputs.reportFiles === latestInputs.reportFiles &&
    publishedInputs.proposalsKey === latestInputs.proposalsKey
  );
}

export function currentInputs(
  context: PullRequestContext,
  resolvedIds: ReadonlySet<string> = new Set(),
): PullRequestInputs {
  const { reports, pullRequestState, exchange } = context;
  const tip = findTip(context);
  const proposals = withoutDeclinedOrResolved(pullRequestState.proposals);
  const children = exchange.findEditableChildren(
    proposals.filter(({ drift }) => !resolvedIds.has(driftIdentity(drift))),
  );
  return {
    revisionKey: children && tip !== undefined ? [tip, ...children.keys()].join(" ") : "",
    reportFiles: reports.files,
    proposalsKey: proposalsKey(proposals, resolvedIds),
    resolvedIds,
  };
}

function withoutDeclinedOrResolved(proposals: ProposalList): readonly ProposedChange[] {
  return proposals.filter(({ isDeclined, isResolved }) => !isDeclined && isResolved !== true);
}

function proposalsKey(proposals: ProposalList, resolvedIds: ReadonlySet<string>): string {
  return proposals
    .filter(({ drift }) => !resolvedIds.has(driftIdentity(drift)))
    .map(({ drift, state }) => `${state} ${driftIdentity(drift)}`)
    .join("\n");
}
