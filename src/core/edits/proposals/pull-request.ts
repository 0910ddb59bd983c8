import type { AdoptedDrift, UnadoptedDrift } from "../../drift/adopt/adoption.ts";
import { uniqueBy } from "../../model/base/collections.ts";
import { capitalize } from "../../model/base/sentences.ts";
import { countText, truncate } from "../../model/base/text.ts";
import { formatTime, parseTime, timeText } from "../../model/base/time.ts";
import { explainUndo, listRecoveries } from "../../report/messages/adoption.ts";
import { markdownCode } from "../../report/messages/markdown.ts";
import { escapeBoxKeys, renderBox, renderKey, renderTrailers } from "./boxes.ts";
import {
  describeAuthors,
  describeLocation,
  explainLeftOut,
  nameEdit,
  renderEditDiff,
} from "./edit-text.ts";
import type { MergedPullRequest } from "./outcomes.ts";
import { isNewObject, objectOf, type ProposedDrift, type ProposedEdit } from "./proposal.ts";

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
  | {
      /** Whether the branch has it. */
      readonly isOffered: boolean;
      /** `isTicked` differs from `isOffered` while a rebuild is outstanding. */
      readonly box: { readonly key: string; readonly isTicked: boolean };
      readonly edited: readonly AdoptedDrift<ProposedDrift>[];
    }
  | {
      readonly isOffered: false;
      readonly box?: undefined;
      readonly key: string;
      readonly cause: UnadoptedDrift<ProposedDrift>;
    }
);

interface PullRequestContent {
  readonly stack: string;
  readonly cluster: string;
  /** Newest first. */
  readonly edits: readonly ShownEdit[];
  /** The number of edits that are deferred to a later pull request. */
  readonly deferredCount: number;
  /** The number of edits that are held back while a reviewer chooses. */
  readonly heldCount?: number;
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

/**
 * How many edits of each section are shown with their diff, and with more than a box. They are tried in
 * turn until the body fits.
 */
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
  const subject = renderTitle({ ...content, edits: offered.length === 0 ? edits : offered });
  const names = offered.map(({ box, drifts }) => [box?.key ?? "", nameEdit(drifts)] as const);
  const message = `${subject}\n\n${renderTrailers(`${cluster}/${stack}`, new Map(names))}\n`;
  return { title: renderTitle(content), body, message };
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
  const { stack, cluster, edits, deferredCount, heldCount = 0, report } = content;
  const boxed = edits.filter(({ box }) => box !== undefined);
  const listed = edits.filter(({ box }) => box === undefined);
  const keptCount = edits.filter(({ isOffered }) => isOffered).length;
  const share = keptCount === boxed.length ? "" : `${keptCount} of `;
  const link =
    report.url === undefined
      ? markdownCode(report.path)
      : `[${markdownCode(report.path)}](${report.url})`;
  return `${[
    `Stack ${markdownCode(stack)} was changed outside Git in cluster ${markdownCode(cluster)}.`,
    ...renderSection(`Merging keeps ${share}${countText(boxed.length, "edit")}`, boxed, limit),
    ...renderSection(`Not included: ${countText(listed.length, "edit")}`, listed, limit),
    ...(deferredCount === 0
      ? []
      : [`The next pull request will have ${countText(deferredCount, "more edit")}.`]),
    ...(heldCount === 0
      ? []
      : [`Lockstep holds back ${countText(heldCount, "newer edit")} while you choose.`]),
    "## What to do",
    listChoices(boxed, listed).join("\n"),
    `The values come from the cluster, so never merge automatically, and let CI treat the branch as untrusted. Earlier edits are in ${link} on branch ${markdownCode(report.branch)}.`,
  ].join("\n\n")}\n`;
}

function renderSection(
  title: string,
  edits: readonly ShownEdit[],
  [diffsMax, editsMax]: (typeof DETAIL_LIMITS)[number],
): readonly string[] {
  if (edits.length === 0) return [];
  const omittedCount = edits.slice(editsMax).filter(({ box }) => box === undefined).length;
  return [
    `## ${title}`,
    ...edits.flatMap((edit, index) => {
      const { box, drifts } = edit;
      const start = box === undefined ? "" : renderBox(box.key, box.isTicked);
      if (index >= editsMax) {
        return box === undefined ? [] : start + markdownCode(nameEdit(drifts)) + placeOf(edit);
      }
      const paragraphs = [
        renderSummary(edit),
        ...(index < diffsMax ? renderEditDiff(drifts) : []),
        ...renderAdvice(edit),
      ];
      const end = edit.box === undefined ? `\n\n${renderKey(edit.key)}` : "";
      return start + escapeBoxKeys(paragraphs.join("\n\n")) + end;
    }),
    ...(omittedCount > 0
      ? [`There is no room here for ${countText(omittedCount, "more edit")}.`]
      : []),
  ];
}

/** A box changes at once, and the branch later. So the text beside it says what a merge would do. */
function placeOf({ box, isOffered }: ShownEdit): string {
  if (box === undefined) return "";
  return isOffered ? " (in the branch)" : " (not in the branch)";
}

/** The object, who and when, whether it was reverted, and the edited files. */
function renderSummary(edit: ShownEdit): string {
  const { proposal, drifts } = edit;
  const isDeletion = drifts.some((each) => each.class === "missing");
  const recordedTimes = drifts.flatMap(({ at = "" }) => parseTime(at) ?? []);
  const atMs = recordedTimes.length === 0 ? proposal.foundAtMs : Math.max(...recordedTimes);
  const ofStack = proposal.stack === undefined ? "" : ` of stack ${markdownCode(proposal.stack)}`;
  const byWhom = `by ${describeAuthors(drifts)} at ${timeText(formatTime(atMs))}`;
  const action = isNewObject(edit)
    ? `Created ${byWhom}, and left in place`
    : `${isDeletion ? "Deleted" : "Changed"} ${byWhom}, and ${describeState(proposal, isDeletion)}`;
  const files =
    edit.box === undefined ? [] : uniqueBy(edit.edited, ({ file }) => file).map(describeLocation);
  const label = isNewObject(edit) ? "Ticking adds" : "In Git:";
  const where = files.length === 0 ? "" : ` ${label} ${files.join(", ")}.`;
  return `**${markdownCode(objectOf(proposal))}**${ofStack}${placeOf(edit)}<br>${action}.${where}`;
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
    ...(edit.box === undefined ? [`${capitalize(explainLeftOut(edit.cause))}.`] : []),
    ...listRecoveries(edit.drifts),
  ];
  return sentences.length === 0 ? [] : [`> ${sentences.join(" ")}`];
}

function listChoices(boxed: readonly ShownEdit[], listed: readonly ShownEdit[]): readonly string[] {
  if (boxed.length === 0) {
    return [
      "- **Close** to acknowledge. This pull request changes no file, and its edits are not listed again.",
      "- To keep an edit, commit it yourself.",
    ];
  }
  const changes = boxed.filter((edit) => !isNewObject(edit));
  const states = new Set(changes.map(({ proposal }) => proposal.state));
  const ways = [
    ...(changes.length > 0 ? ["**Untick** an edit to decline it."] : []),
    ...(changes.length < boxed.length
      ? ["**Tick** a new object to add it to Git. Otherwise it stays in the cluster, unmanaged."]
      : []),
  ];
  return [
    `- ${ways.join(" ")} Then wait until the text beside the box shows that the branch has followed.`,
    `- **Merge** to adopt what is in the branch into Git.${states.has("reverted") ? " Lockstep then applies it again." : ""}`,
    `- **Close** to keep the values in Git. The same edits are not proposed again.${states.has("open") ? " Those that were not reverted remain as drift." : ""}`,
    ...(listed.length === 0
      ? []
      : [
          "- To keep an edit that is not included, commit it yourself. After a merge or close, it is not listed again.",
        ]),
  ];
}

/** The comment for a merge whose commit differs from the boxes. `undefined` if they agree. */
export function explainEarlyMerge({ kept, ticks }: MergedPullRequest): string | undefined {
  const lateCount = [...ticks].filter(([key, isTicked]) => isTicked && !kept.has(key)).length;
  const hasUnticked = kept.keys().some((key) => ticks.get(key) !== true);
  if (lateCount === 0 && !hasUnticked) return undefined;
  const lines = [...kept].map(([key, name]) => {
    const note = ticks.get(key) === true ? "" : ", **although it was not ticked**";
    return `- ${markdownCode(name)}${note}`;
  });
  return [
    `This pull request was merged while its boxes and its branch differed. The merge kept ${kept.size === 0 ? "no edit." : `${countText(kept.size, "edit")}:`}`,
    ...(kept.size === 0 ? [] : [lines.join("\n")]),
    ...(hasUnticked ? ["To undo an edit that you did not want, change it back in Git."] : []),
    ...(lateCount === 0
      ? []
      : [
          `The branch lacked ${countText(lateCount, "ticked edit")}, which the next pull request offers if Git still differs.`,
        ]),
  ].join("\n\n");
}
