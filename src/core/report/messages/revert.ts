import { countText, listText, shortCommit } from "../../model/base/text.ts";
import type { UnresolvedFailure } from "../../state/records/stored-failure.ts";
import { nameCandidates } from "../../state/status/named-commit.ts";
import type { CommitSummary } from "../../state/status/stack-change.ts";
import {
  markdownCode,
  markdownRow,
  markdownSection,
  markdownSentence,
  markdownTable,
  sanitizeForCommitMessage,
} from "./markdown.ts";

const ROWS_MAX = 15;
/** The maximum number of stacks that are described in full. */
const DETAILED_STACKS_MAX = 3;

/** A failed stack whose files a pull request restores. */
export interface RevertedStack extends UnresolvedFailure {
  readonly stack: string;
  /** The commits to blame, the likeliest first. */
  readonly failed: readonly CommitSummary[];
  /** Whether only the objects that they changed are restored. */
  readonly isPartial: boolean;
  /** The last good commit. */
  readonly good: string;
  /** The commit that the cluster was rolled back to, if it was. */
  readonly rolledBackTo: string | undefined;
}

interface RevertRequest {
  readonly cluster: string;
  readonly stacks: readonly [RevertedStack, ...RevertedStack[]];
  /** The failed stacks whose files are not restored, with the reason. */
  readonly omitted: readonly { readonly stack: string; readonly reason: string }[];
  readonly otherStacksReadingRestoredFiles: readonly string[];
}

export const RECOVERY_COMMENT =
  "Closing because the rollout has recovered: the cluster runs the branch's newest commit, and is healthy.";

export const BOTH_FAIL_COMMENT =
  "Closing because the earlier version fails in the same way, so look for another cause. To deploy the change again, run `lockstep resume`.";

/** The texts of the pull request that restores the files of failed stacks. */
export function describeRevertPullRequest(
  request: RevertRequest,
): Record<"title" | "body" | "message", string> {
  const { cluster, stacks, omitted, otherStacksReadingRestoredFiles } = request;
  const [first, ...others] = stacks;
  const target =
    others.length === 0
      ? nameRevert(first)
      : `${first.stack} and ${countText(others.length, "other stack")}`;
  const title = `Revert ${target}: the rollout failed in cluster ${cluster}`;
  const blocks = [
    ...stacks.slice(0, DETAILED_STACKS_MAX).map((each) => summarize(each, cluster)),
    ...markdownSection("Before you merge", [
      ...stacks.flatMap((each) => warningsOf(each, others.length > 0)).slice(0, ROWS_MAX),
      ...(otherStacksReadingRestoredFiles.length === 0
        ? []
        : [`- **Other stacks read these files:** ${listAsCode(otherStacksReadingRestoredFiles)}.`]),
    ]),
    ...stacks.slice(0, DETAILED_STACKS_MAX).flatMap((each) => detailsOf(each, others.length > 0)),
    ...markdownSection(
      "Also restored",
      truncatedTable(stacks.slice(DETAILED_STACKS_MAX).map(describeBriefly)),
    ),
    ...markdownSection(
      "Failed, but not restored",
      truncatedTable(omitted.map(({ stack, reason }) => `- ${markdownCode(stack)}: ${reason}`)),
    ),
    "---",
    "Lockstep never merges this pull request. It closes it when the rollout recovers, for example after a commit that fixes the cause. If you close it, it stays closed.",
  ];
  const messageLines = stacks.map(
    ({ stack, failed, good, isPartial, stalled: [cause] }) =>
      `${stack}: ${nameCandidates(failed)} failed (${sanitizeForCommitMessage(cause?.reason ?? "Stalled")}); restore ${isPartial ? "what it changed to" : "the files of"} ${shortCommit(good)}.`,
  );
  return {
    title,
    body: blocks.join("\n\n"),
    message: `Revert ${target}\n\n${messageLines.join("\n")}`,
  };
}

function nameRevert({ failed, good, isPartial, stack }: RevertedStack): string {
  const commits = failed.map(({ commit }) => shortCommit(commit));
  return isPartial
    ? `${listText(commits, DETAILED_STACKS_MAX)} in ${stack}`
    : `${stack} to ${shortCommit(good)}`;
}

/** Summarizes one stack's failure. Commit ids are written in full, so that forges link them. */
function summarize(reverted: RevertedStack, cluster: string): string {
  const { stack, failed, good, isPartial, rolledBackTo, noRollback } = reverted;
  const label = failed.length > 1 ? "Suspected commit" : "Failed commit";
  const scope = isPartial
    ? `the objects that the ${label.toLowerCase()}${failed.length > 1 ? "s" : ""} changed`
    : "the stack's files";
  const state =
    rolledBackTo === undefined
      ? `**not rolled back**, because ${noRollback ?? "the rollback was ended"}`
      : `**rolled back** to ${rolledBackTo}, and stays there until Git is fixed`;
  return [
    `The rollout of **${stack}** failed in cluster **${cluster}**. Merge this to restore ${scope} to the last good commit.${isPartial ? " Other objects keep their changes." : ""}`,
    "",
    ...failed.map(
      ({ author, commit, subject }) =>
        `- ${label}: ${commit} ${markdownCode(subject)}${author && ` by ${markdownCode(author)}`}`,
    ),
    `- Last good commit: ${good}`,
    `- Cluster: ${state}`,
  ].join("\n");
}

function warningsOf(failed: RevertedStack, includesStackName: boolean): string[] {
  const { stack, downgrades = [], newData, secrets = [], startedHooks, startedJob } = failed;
  const where = includesStackName ? ` in ${stack}` : "";
  const hooksWarning = `- **Hooks have run${where}.** Merging does not undo their work, such as a migration, and runs the hooks of the restored version.`;
  return [
    ...downgrades.map(
      ({ id, before, after }) =>
        `- **Merging downgrades a database.** ${markdownCode(id)} would go from ${markdownCode(before ?? "")} to ${markdownCode(after ?? "")}, which may be unable to read the newer data. To keep its version, edit this branch first.`,
    ),
    ...(secrets.length === 0
      ? []
      : [`- **Secrets go back to earlier values**, which may be revoked: ${listAsCode(secrets)}.`]),
    ...newData.map(
      ({ id, loss }) =>
        `- **Data may be deleted.** Merging removes ${markdownCode(id)} from Git. If it were pruned, ${loss}.`,
    ),
    ...(startedHooks === true ? [hooksWarning] : []),
    ...(startedJob === undefined
      ? []
      : [
          `- **A Job has run${where}.** Merging does not undo the work of ${markdownCode(startedJob)}, such as a migration.`,
        ]),
  ];
}

function detailsOf(failed: RevertedStack, includesStackName: boolean): readonly string[] {
  const { stack, stalled, held = [], versions } = failed;
  const where = includesStackName ? ` in ${stack}` : "";
  const causes = stalled.map(
    ({ id, reason, message }) =>
      `- ${markdownCode(id)} stalled: ${markdownCode(reason)}${message === "" ? "" : `\\\n  ${markdownSentence(message)}`}`,
  );
  const rows = versions.map(({ id, before, after }) =>
    markdownRow([id, before, after].map((each) => (each === null ? "none" : markdownCode(each)))),
  );
  return [
    ...markdownSection(`Cause${where}`, causes),
    ...markdownSection(
      `Held back, so never applied${where}`,
      truncatedTable(held.map((id) => `- ${markdownCode(id)}`)),
    ),
    ...markdownSection(
      `Versions${where}`,
      truncatedTable(rows, ["Object", "Before", "In the failed commit"]),
    ),
  ];
}

function describeBriefly({ stack, good, stalled: [cause] }: RevertedStack): string {
  return `- ${markdownCode(stack)} to ${good}: ${markdownCode(cause?.reason ?? "Stalled")}`;
}

function truncatedTable(
  rows: readonly string[],
  columns: readonly string[] = [],
): readonly string[] {
  return markdownTable({ columns, rows }, ROWS_MAX, (more) =>
    more === 0 ? [] : [`And ${more} more.`],
  );
}

function listAsCode(names: readonly string[]): string {
  return listText(names.map(markdownCode), ROWS_MAX);
}
