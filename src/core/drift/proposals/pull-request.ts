import { uniqueBy } from "../../model/base/collections.ts";
import { capitalize } from "../../model/base/sentences.ts";
import { countText, truncate } from "../../model/base/text.ts";
import { formatTime, parseTime, timeText } from "../../model/base/time.ts";
import { explainUndo, listRecoveries } from "../../report/messages/adoption.ts";
import { markdownCode } from "../../report/messages/markdown.ts";
import type { AdoptedDrift, UnadoptedDrift } from "../adopt/adoption.ts";
import {
  describeAuthors,
  describeLocation,
  explainLeftOut,
  nameEdit,
  renderEditDiff,
} from "./edit-text.ts";
import { objectOf, type ProposedDrift, type ProposedEdit } from "./proposal.ts";

/** The texts of a pull request and of its commit. */
export interface RenderedPullRequest {
  readonly title: string;
  readonly body: string;
  /** The commit message. It omits live values, because they are untrusted. */
  readonly message: string;
}

/** An edit in a pull request. */
export type ShownEdit = {
  readonly proposal: ProposedEdit;
  /** The proposal's drifts, without the values that have become private since it was recorded. */
  readonly drifts: readonly ProposedDrift[];
  /** The commit that it undoes, if it does nothing else. */
  readonly undoes?: string | undefined;
} & (
  | { readonly isOffered: true; readonly edited: readonly AdoptedDrift<ProposedDrift>[] }
  | { readonly isOffered: false; readonly cause: UnadoptedDrift<ProposedDrift> }
);

interface PullRequestContent {
  readonly stack: string;
  readonly cluster: string;
  /** Newest first. */
  readonly edits: readonly ShownEdit[];
  /** The number of edits that are deferred to a later pull request. */
  readonly deferredCount: number;
  /** The location of the stack's drift report. */
  readonly report: {
    readonly path: string;
    readonly branch: string;
    /** The URL of its web page, if known. */
    readonly url: string | undefined;
  };
  /** The forge's limits, in characters. */
  readonly limits: { readonly title: number; readonly body: number };
}

/** How many edits of each section are shown with their diff, and at all. They are tried in turn until the body fits. */
const DETAIL_LIMITS: readonly (readonly [diffs: number, edits: number])[] = [
  [100, 100],
  [10, 100],
  [5, 25],
  [1, 5],
  [0, 0],
];

/** Renders a pull request. Equal input gives equal text. */
export function renderPullRequest(content: PullRequestContent): RenderedPullRequest {
  const { stack, cluster, edits, limits } = content;
  const bodies = DETAIL_LIMITS.map((limit) => renderBody(content, limit));
  const body = bodies.find((text) => text.length <= limits.body) ?? bodies.at(-1) ?? "";
  // The commit has only what is offered. Without that it is empty, so that a merge changes nothing.
  const offered = edits.filter(({ isOffered }) => isOffered);
  const committed = offered.length === 0 ? edits : offered;
  const lines = committed.map(({ drifts }) => `- ${capitalize(nameEdit(drifts))}`);
  const paragraphs = [
    renderTitle({ ...content, edits: committed }),
    ...(lines.length > 1 ? [lines.join("\n")] : []),
    // This commit trailer marks the commit as Lockstep's proposal ("offer") for the stack.
    `Lockstep-Offer: ${cluster}/${stack}`,
  ];
  return { title: renderTitle(content), body, message: `${paragraphs.join("\n\n")}\n` };
}

/** Names the newest edit that a merge adopts, or else the newest one, and counts the others. */
function renderTitle({ edits, stack, cluster, limits }: PullRequestContent): string {
  const offered = edits.filter(({ isOffered }) => isOffered);
  const [newest, ...others] = offered.length === 0 ? edits : offered;
  const listedCount = edits.length - others.length - 1;
  const subject = [
    `${newest?.isOffered ? "Adopt" : "Report"} ${nameEdit(newest?.drifts ?? [])}`,
    others.length > 0 ? ` and ${countText(others.length, "more edit")}` : "",
    listedCount > 0 ? `, and report ${countText(listedCount, "edit")}` : "",
  ].join("");
  const stacks = new Set(edits.map(({ proposal }) => proposal.stack ?? stack));
  const where = stacks.size === 1 ? [...stacks].join() : stack;
  return truncate(`${subject} (${where} on ${cluster})`, limits.title);
}

function renderBody(content: PullRequestContent, limit: (typeof DETAIL_LIMITS)[number]): string {
  const { stack, cluster, edits, deferredCount, report } = content;
  const offered = edits.filter(({ isOffered }) => isOffered);
  const listed = edits.filter(({ isOffered }) => !isOffered);
  const link =
    report.url === undefined
      ? markdownCode(report.path)
      : `[${markdownCode(report.path)}](${report.url})`;
  return `${[
    `Stack ${markdownCode(stack)} was changed outside Git in cluster ${markdownCode(cluster)}.`,
    ...renderSection(`Merging keeps ${countText(offered.length, "edit")}`, offered, limit),
    ...renderSection(`Not included: ${countText(listed.length, "edit")}`, listed, limit),
    ...(deferredCount === 0
      ? []
      : [`The next pull request will have ${countText(deferredCount, "more edit")}.`]),
    "## What to do",
    listChoices(offered, listed).join("\n"),
    `The values come from the cluster, so never merge automatically, and let CI treat the branch as untrusted. Earlier edits are in ${link} on branch ${markdownCode(report.branch)}.`,
  ].join("\n\n")}\n`;
}

function renderSection(
  title: string,
  edits: readonly ShownEdit[],
  [diffsMax, editsMax]: (typeof DETAIL_LIMITS)[number],
): readonly string[] {
  if (edits.length === 0) return [];
  const omittedCount = edits.length - editsMax;
  return [
    `## ${title}`,
    ...edits
      .slice(0, editsMax)
      .flatMap((edit, index) => [
        renderSummary(edit),
        ...(index < diffsMax ? renderEditDiff(edit.drifts) : []),
        ...renderAdvice(edit),
      ]),
    ...(omittedCount > 0
      ? [`There is no room here for ${countText(omittedCount, "more edit")}.`]
      : []),
  ];
}

/** The object, who and when, whether it was reverted, and the edited files. */
function renderSummary(edit: ShownEdit): string {
  const { proposal, drifts } = edit;
  const isDeletion = drifts.some((each) => each.class === "missing");
  const recordedTimes = drifts.flatMap(({ at = "" }) => parseTime(at) ?? []);
  const atMs = recordedTimes.length === 0 ? proposal.foundAtMs : Math.max(...recordedTimes);
  const ofStack = proposal.stack === undefined ? "" : ` of stack ${markdownCode(proposal.stack)}`;
  const action = `${isDeletion ? "Deleted" : "Changed"} by ${describeAuthors(drifts)} at ${timeText(formatTime(atMs))}`;
  const files = edit.isOffered
    ? uniqueBy(edit.edited, ({ file }) => file).map(describeLocation)
    : [];
  const where = files.length === 0 ? "" : ` In Git: ${files.join(", ")}.`;
  return `**${markdownCode(objectOf(proposal))}**${ofStack}<br>${action}, and ${describeState(proposal, isDeletion)}.${where}`;
}

function describeState({ state, isReverting }: ProposedEdit, isDeletion: boolean): string {
  const reverted = isDeletion ? "recreated" : "reverted";
  if (state === "reverted") return reverted;
  return isReverting ? `not ${reverted} yet` : `not ${reverted}`;
}

function renderAdvice(edit: ShownEdit): readonly string[] {
  const sentences = [
    ...(edit.undoes === undefined
      ? []
      : [`**${capitalize(explainUndo(edit.undoes, markdownCode))}.**`]),
    ...(edit.isOffered ? [] : [`${capitalize(explainLeftOut(edit.cause))}.`]),
    ...listRecoveries(edit.drifts),
  ];
  return sentences.length === 0 ? [] : [`> ${sentences.join(" ")}`];
}

function listChoices(
  offered: readonly ShownEdit[],
  listed: readonly ShownEdit[],
): readonly string[] {
  if (offered.length === 0) {
    return [
      "- **Close** to acknowledge. This pull request changes no file, and its edits are not listed again.",
      "- To keep an edit, commit it yourself.",
    ];
  }
  const states = new Set(offered.map(({ proposal }) => proposal.state));
  return [
    `- **Merge** to adopt the cluster's values into Git.${states.has("reverted") ? " Lockstep then applies them again." : ""}`,
    `- **Close** to keep the values in Git. The same edits are not proposed again.${states.has("open") ? " Those that were not reverted remain as drift." : ""}`,
    `- To keep only some edits${listed.length === 0 ? "" : ", or one that is not included"}, commit them yourself.${listed.length === 0 ? "" : " After a merge or close, none is listed again."}`,
  ];
}
