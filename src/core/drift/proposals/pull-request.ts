import type { Steps } from "../../manifests/yaml/steps.ts";
import { takeFitting } from "../../model/base/encoding.ts";
import { countText, listText } from "../../model/base/text.ts";
import { formatTime } from "../../model/base/time.ts";
import { objectKey } from "../../model/object/object-id.ts";
import { readablePath } from "../../model/object/pointer.ts";
import { explainUnadopted } from "../../report/messages/adoption.ts";
import {
  codeOfValue,
  codeOrUnknown,
  type MarkdownTable,
  markdownCode,
  markdownRow,
  markdownSection,
  markdownTable,
  sanitizeForCommitMessage,
} from "../../report/messages/markdown.ts";
import type { AdoptedDrift, Adoption, AdoptionRequest, UnadoptedDrift } from "../adopt/adoption.ts";
import { planAdoption } from "../adopt/plan.ts";
import type { ProposedChange, ProposedDrift } from "./proposal.ts";
import { type ProposalBudget, serializeAtMaxSize } from "./storage.ts";

/** The texts of a pull request and of its commit. */
export interface RenderedPullRequest {
  readonly title: string;
  readonly body: string;
  /** The commit message. It omits live values, because they are untrusted. */
  readonly message: string;
}

interface PullRequestContent {
  readonly stack: string;
  readonly cluster: string;
  readonly adoption: Adoption<ProposedDrift>;
  /** The number of changes that are deferred to a later pull request. */
  readonly deferredCount: number;
  /** The proposal of each drift in `adoption`. */
  readonly proposals: ReadonlyMap<ProposedDrift, ProposedChange>;
  /** The location of the stack's drift report. */
  readonly report: {
    readonly path: string;
    readonly branch: string;
    /** The URL of its web page, if known. */
    readonly url: string | undefined;
  };
  /** The forge's limit on the length of a body, in characters. */
  readonly bodyMax: number;
}

type AdoptedProposals = Pick<PullRequestContent, "adoption" | "proposals">;

/** The row limits that are tried in turn until the body fits. */
const ROW_LIMITS: readonly number[] = [100, 25, 5, 0];

/** Renders a pull request. Equal input gives equal text. */
export function renderPullRequest(content: PullRequestContent): RenderedPullRequest {
  const { stack, cluster, adoption } = content;
  const count = adoption.edited.length;
  const children = new Set([...content.proposals.values()].flatMap((each) => each.stack ?? []));
  const names = listText([...children].toSorted(), 3);
  const where = `stack ${stack}${children.size === 0 ? "" : ` (${names})`}`;
  const title =
    count === 0
      ? `Report ${countText(adoption.unadopted.length, "change")} made in ${cluster} to ${where}`
      : `Adopt ${countText(count, "change")} made in ${cluster} into ${where}`;
  const bodies = ROW_LIMITS.map((rowLimit) =>
    (count === 0 ? renderReportOnlyBody : renderAdoptionBody)(content, rowLimit),
  );
  const body = bodies.find((text) => text.length <= content.bodyMax) ?? bodies.at(-1) ?? "";
  const lines = (count === 0 ? adoption.unadopted.slice(0, ROW_LIMITS[0]) : adoption.edited).map(
    ({ drift }) =>
      `- ${sanitizeForCommitMessage(objectKey(drift.id))} ${sanitizeForCommitMessage(readablePath(drift.path))}`,
  );
  // This commit trailer marks the commit as Lockstep's proposal ("offer") for the stack.
  const trailer = `Lockstep-Offer: ${cluster}/${stack}`;
  return { title, body, message: `${title}\n\n${lines.join("\n")}\n\n${trailer}\n` };
}

/** The body of a pull request with edits: the changes first, then how to respond to them. */
function renderAdoptionBody(content: PullRequestContent, rowLimit: number): string {
  const { adoption, report } = content;
  const unadoptedCount = adoption.unadopted.length;
  return `${[
    renderIntro(content),
    ...markdownSection("Changes", renderTable(editedTable(content), rowLimit)),
    ...renderDeferred(content),
    ...markdownSection("What to do", [renderChoices(content)]),
    `These values come from the cluster, so review them like an untrusted contribution: never merge automatically, and let CI treat the branch as untrusted. The full drift report is ${linkTo(report)} on branch ${markdownCode(report.branch)}.`,
    ...markdownSection(
      `Not included: ${countText(unadoptedCount, "more difference")}`,
      renderTable(unadoptedTable(content), rowLimit),
    ),
  ].join("\n\n")}\n`;
}

function renderReportOnlyBody(content: PullRequestContent, rowLimit: number): string {
  const { report, stack, cluster } = content;
  return `${[
    `Stack ${markdownCode(stack)} was changed in cluster ${markdownCode(cluster)}, and Lockstep has no edit to propose. This pull request holds only the drift report.`,
    ...markdownSection("Changes", renderTable(unadoptedTable(content), rowLimit)),
    ...renderDeferred(content),
    ...markdownSection("What to do", [
      "- To keep a change, commit it yourself.\n- **Close** or **merge** to acknowledge the report. Neither changes the cluster, and the same changes open no new pull request.",
    ]),
    `The full drift report, which says what was reverted, is ${linkTo(report)} on branch ${markdownCode(report.branch)}.`,
  ].join("\n\n")}\n`;
}

function linkTo({ path, url }: PullRequestContent["report"]): string {
  return url === undefined ? markdownCode(path) : `[${markdownCode(path)}](${url})`;
}

function renderIntro(content: PullRequestContent): string {
  const { adoption, stack, cluster } = content;
  const count = adoption.edited.length;
  const revertedCount = countReverted(content);
  const [was, it] = count === 1 ? ["was", "it"] : ["were", "they"];
  const unrevertedCount = count - revertedCount;
  const summary = `${countText(count, "value")} of stack ${markdownCode(stack)} ${was} changed in cluster ${markdownCode(cluster)}`;
  if (revertedCount === 0) {
    return `${summary}, and still ${unrevertedCount === 1 ? "differs" : "differ"} from Git.`;
  }
  if (unrevertedCount === 0) return `${summary}, and ${it} ${was} reverted.`;
  return `${summary}: ${revertedCount} reverted, ${unrevertedCount} still in the cluster.`;
}

function renderDeferred({ deferredCount }: PullRequestContent): readonly string[] {
  if (deferredCount === 0) return [];
  const is = deferredCount === 1 ? "is" : "are";
  return [
    `${countText(deferredCount, "more difference")} ${is} deferred until some of the changes above are resolved: older ones that do not fit, and those in files that were not read.`,
  ];
}

function renderChoices(content: PullRequestContent): string {
  const revertedCount = countReverted(content);
  const reapplyNote =
    revertedCount === 0 ? "" : " Lockstep then reapplies the values that it reverted.";
  const hasUnrevertedChanges = revertedCount < content.adoption.edited.length;
  const remainingDriftNote = hasUnrevertedChanges
    ? " Values that were not reverted remain as drift."
    : "";
  return [
    `- **Merge** to adopt the cluster's values into Git.${reapplyNote}`,
    `- **Close** to keep the values in Git. The same changes are not proposed again.${remainingDriftNote}`,
    "- **Leave it open** to decide later. Lockstep updates it when the drift changes, and closes it when nothing is left to propose.",
    "- To adopt only some changes, commit them yourself. Lockstep then removes them from this pull request.",
  ].join("\n");
}

function countReverted({ adoption, proposals }: PullRequestContent): number {
  return adoption.edited.filter(({ drift }) => proposals.get(drift)?.state === "reverted").length;
}

/**
 * The table of proposed edits. The details share one cell, because field paths do not wrap and a
 * fourth column would be cut off.
 */
function editedTable({ adoption, proposals }: PullRequestContent): MarkdownTable {
  return {
    columns: ["Difference: Git → cluster", "Changed by", "State"],
    rows: adoption.edited.map((edit) => {
      const { drift } = edit;
      const proposal = proposals.get(drift);
      const difference = `**${markdownCode(objectKey(drift.id))}**<br>${describeEdit(edit)}${childStackSuffix(proposal)}`;
      return markdownRow([difference, codeOrUnknown(drift.manager), describeOutcome(proposal)]);
    }),
  };
}

/** An edit in the lines of one table cell: the field, its values and its location. */
export function describeEdit({ drift, file, line }: AdoptedDrift<ProposedDrift>): string {
  const values = `${codeOfValue(drift.desired ?? null)} → ${codeOfValue(drift.live ?? null)}`;
  const where = `in ${markdownCode(`${file}:${line}`)}`;
  return [markdownCode(readablePath(drift.path)), values, where].join("<br>");
}

function formatField({ id, path }: ProposedDrift): string {
  if (path === "") return markdownCode(objectKey(id));
  return `${markdownCode(objectKey(id))} ${markdownCode(readablePath(path))}`;
}

function describeOutcome(proposal: ProposedChange | undefined): string {
  if (proposal?.state !== "reverted") return "not reverted";
  // Where several teams share the pull request, the time helps each to find its own change.
  return proposal.stack === undefined
    ? "reverted"
    : `reverted<br>${formatTime(proposal.foundAtMs)}`;
}

function childStackSuffix(proposal: ProposedChange | undefined): string {
  return proposal?.stack === undefined ? "" : ` of stack ${markdownCode(proposal.stack)}`;
}

/**
 * Renders a Markdown list of child stacks' unadopted changes, or `undefined` if there are none.
 * This file gives the pull request something to commit when it has no edits.
 */
export function renderChildChanges({ adoption, proposals }: AdoptedProposals): string | undefined {
  const unadopted = adoption.unadopted.filter(
    ({ drift }) => proposals.get(drift)?.stack !== undefined,
  );
  if (unadopted.length === 0) return undefined;
  const table = unadoptedTable({ adoption: { ...adoption, unadopted }, proposals });
  return `${["# Changes to child stacks that were not adopted", "", ...renderTable(table, unadopted.length)].join("\n")}\n`;
}

function unadoptedTable({ adoption: { unadopted }, proposals }: AdoptedProposals): MarkdownTable {
  return {
    columns: ["Difference", "Reason"],
    rows: unadopted.map((each) =>
      markdownRow([
        formatField(each.drift) + childStackSuffix(proposals.get(each.drift)),
        renderUnadoptedReason(each),
      ]),
    ),
  };
}

function renderUnadoptedReason({ reason, file, line }: UnadoptedDrift<ProposedDrift>): string {
  const where =
    file === undefined ? "" : ` (${markdownCode(line === undefined ? file : `${file}:${line}`)})`;
  return `${explainUnadopted(reason)}${where}`;
}

function renderTable(table: MarkdownTable, rowLimit: number): readonly string[] {
  return markdownTable(table, rowLimit, (count) => {
    const verb = count === 1 ? "does" : "do";
    return count === 0 ? [] : [`${countText(count, "more row")} ${verb} not fit here.`];
  });
}

/** The edits that fit into one pull request. */
export interface AdoptionWithinLimits {
  readonly adoption: Adoption<ProposedDrift>;
  /** The number of adoptable changes that exceed the limit. */
  readonly deferredCount: number;
}

/**
 * Plans the edits for the newest adoptable drifts that fit into the budget. `request.drifts` must
 * be sorted oldest first.
 */
export function* planNewestAdoption(
  request: AdoptionRequest<ProposedDrift>,
  budget: ProposalBudget,
): Steps<AdoptionWithinLimits> {
  const fullAdoption = yield* planAdoption(request);
  const newestFirst = fullAdoption.edited.map(({ drift }) => drift).toReversed();
  const deferredCount =
    fullAdoption.edited.length -
    takeFitting(newestFirst.slice(0, budget.count), budget.bytes, serializeAtMaxSize).length;
  if (deferredCount === 0) return { adoption: fullAdoption, deferredCount };
  const chosenDrifts = new Set(fullAdoption.edited.slice(deferredCount).map(({ drift }) => drift));
  const drifts = request.drifts.filter((drift) => chosenDrifts.has(drift));
  const adoption = yield* planAdoption({ ...request, drifts });
  return {
    adoption: { ...adoption, unadopted: [...fullAdoption.unadopted, ...adoption.unadopted] },
    deferredCount,
  };
}
