import { type AdoptedDrift, type Adoption, findCause } from "../../drift/adopt/adoption.ts";
import { countText, truncate } from "../../model/base/text.ts";
import { formatTime } from "../../model/base/time.ts";
import { readablePath } from "../../model/object/pointer.ts";
import { explainUnadopted, listRecoveries } from "../../report/messages/adoption.ts";
import {
  escapeForgeCommands,
  markdownCode,
  markdownRow,
  markdownSection,
  markdownTable,
  sanitizeForCommitMessage,
} from "../../report/messages/markdown.ts";
import type { StackStatus } from "../../state/status/status-document.ts";
import { describeAuthors, describeLocation, explainLeftOut, renderEditDiff } from "./edit-text.ts";
import type { ProposedDrift } from "./proposal.ts";
import type { RenderedPullRequest } from "./pull-request.ts";

interface HotfixContent {
  readonly stack: string;
  readonly cluster: string;
  readonly hotfix: { readonly id: string; readonly reason: string; readonly untilMs: number };
  readonly adoption: Adoption<ProposedDrift>;
  /** The rollback or window that keeps the stack at an earlier commit, if any. */
  readonly pin: Pick<StackStatus, "rollback" | "window">;
  /** Whether the edits are based on an earlier commit than the branch's tip. */
  readonly isBehindTip: boolean;
}

const ROWS_MAX = 25;

/** Renders the pull request of a hot-fix. Equal input gives equal text. */
export function renderHotfixPullRequest(content: HotfixContent): RenderedPullRequest {
  const { stack, cluster, hotfix, adoption } = content;
  const reason = escapeForgeCommands(
    hotfix.reason.split(/\s+/).map(sanitizeForCommitMessage).join(" ").replaceAll("?", ""),
  );
  const subject = `Hot-fix of ${sanitizeForCommitMessage(hotfix.id.replace(/^(\w+)\.[^/]*/, "$1"))} in ${cluster}`;
  const title = reason === "" ? subject : `${subject}: ${truncate(reason, 60)}`;
  const unadoptedRows = adoption.unadopted.map((each) =>
    markdownRow([markdownCode(readablePath(each.drift.path)), explainLeftOut(each)]),
  );
  const body = [
    `${markdownCode(hotfix.id)} of stack ${markdownCode(stack)} was edited by hand in cluster ${markdownCode(cluster)}.`,
    `**Unless this is merged, Lockstep reverts the fix at ${expiryText(hotfix.untilMs)}.**`,
    ...(hotfix.reason === "" ? [] : [`Reason: ${markdownCode(hotfix.reason)}`]),
    ...pinWarnings(content),
    ...markdownSection("Changes", renderChanges(adoption.edited)),
    ...markdownSection(
      "Not included: commit these yourself, or they are reverted",
      tableOf(["Field", "Why"], unadoptedRows),
    ),
    ...listRecoveries(adoption.unadopted.map(({ drift }) => drift)),
    ...markdownSection("What to do", [
      unadoptedRows.length === 0
        ? "- **Merge** to keep the fix. It stays live until the commit is applied, which restarts no pods."
        : "- **Merge** to keep the changes above, and commit those that are not included.",
      "- **Close** to revert it now.",
      `- To get more time, run ${markdownCode(`lockstep hotfix ${hotfix.id} --for 4h`)}.`,
    ]),
    "Further edits of the object update this pull request. The values come from the cluster, so review them like an untrusted contribution.",
  ];
  const lines = adoption.edited.map(
    ({ drift }) => `- ${sanitizeForCommitMessage(readablePath(drift.path))}`,
  );
  // The trailer marks the commit as Lockstep's proposal ("offer") for the stack.
  const message = `${title}\n\n${lines.join("\n")}\n\nLockstep-Offer: ${cluster}/${stack}\n`;
  return { title, body: `${body.join("\n\n")}\n`, message };
}

function renderChanges(edited: readonly AdoptedDrift<ProposedDrift>[]): readonly string[] {
  return [...Map.groupBy(edited, ({ file }) => file).values()].flatMap((inFile) => {
    const drifts = inFile.map(({ drift }) => drift);
    const summary = `Changed by ${describeAuthors(drifts)}. In Git: ${describeLocation(inFile[0] ?? {})}.`;
    return [summary, "", ...renderEditDiff(drifts)];
  });
}

/** Warnings about merging while the stack is pinned or the edits are behind the tip. */
function pinWarnings({ pin: { rollback, window }, isBehindTip }: HotfixContent): readonly string[] {
  const warnings = [
    rollback &&
      "The stack is rolled back, and the fix stays live for up to 7 days after a merge. Merging does not end the rollback, unless this changes a field that went back.",
    window &&
      "A window holds the stack's changes. After a merge, the fix stays live for up to 7 days, until one opens.",
    isBehindTip && "This is based on the commit that runs, and may conflict with later ones.",
  ];
  return warnings.filter((each) => typeof each === "string");
}

export function expiryText(untilMs: number): string {
  return `${formatTime(untilMs).slice(0, 16).replace("T", " ")} UTC`;
}

function tableOf(columns: readonly string[], rows: readonly string[]): readonly string[] {
  return markdownTable({ columns, rows }, ROWS_MAX, (count) =>
    count === 0 ? [] : [`And ${countText(count, "more field")}.`],
  );
}

/**
 * Says how many of a hot-fix's edits its pull request leaves out, and the first reason. Returns
 * `undefined` if it has them all.
 */
export function explainUnproposed(
  { edited, unadopted }: Adoption<ProposedDrift>,
  editCount: number,
): string | undefined {
  const missingCount = editCount - edited.length;
  if (missingCount === 0) return undefined;
  const why = explainUnadopted(findCause(unadopted)?.reason ?? "masked");
  return edited.length === 0
    ? `no pull request: ${why}`
    : `the pull request leaves out ${countText(missingCount, "edit")}: ${why}`;
}
