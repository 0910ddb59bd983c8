import type { CommitStage } from "../../core/report/commits/progress.ts";
import type { FoundCommit } from "../../core/report/commits/search.ts";
import type { TracedStack } from "../../core/report/commits/trace.ts";
import { ago, elementId } from "../html/elements.ts";
import { joinWithSpaces, type PageNode } from "../html/node.ts";
import { html } from "../html/tags.ts";
import { type BadgeStyle, badge } from "./badge.ts";
import { commitLink } from "./forge-links.ts";
import { stackLink } from "./route.ts";

const STYLES: Readonly<Record<CommitStage, BadgeStyle>> = {
  failed: { label: "Failed", iconName: "cross", tone: "bad" },
  rejected: { label: "Rejected", iconName: "alert", tone: "bad" },
  "rolled-back": { label: "Rolled back", iconName: "undo", tone: "held" },
  waiting: { label: "Waiting", iconName: "pause", tone: "held" },
  "rolling-out": { label: "Rolling out", iconName: "rolling", tone: "moving" },
  live: { label: "Live", iconName: "ready", tone: "good" },
  "partly-replaced": { label: "Partly replaced", iconName: "ready", tone: "quiet" },
  replaced: { label: "Replaced", iconName: "dash", tone: "quiet" },
  reverted: { label: "Reverted", iconName: "undo", tone: "quiet" },
  unchanged: { label: "No change", iconName: "dash", tone: "quiet" },
};

/** What has become of a commit in one stack, for a glance. */
export function commitAppearance({
  promotion,
  state,
}: Pick<TracedStack, "promotion" | "state">): BadgeStyle {
  const isPromoted = state === "live" && promotion?.kind === "promoted";
  return isPromoted ? { ...STYLES.live, label: "Live, promoted" } : STYLES[state];
}

const STACKS_MAX = 5;

/** The commits that a search has found. */
export function renderFoundCommits(commits: readonly FoundCommit[]): PageNode {
  const rows = commits.map(({ at, commit, stacks, subject }) => {
    const states = stacks.slice(0, STACKS_MAX).map((each) => {
      const style = commitAppearance(each);
      return html.span(joinWithSpaces(stackLink(each.name), badge(style, style.label)));
    });
    const moreCount = stacks.length - states.length;
    return html.li(
      { id: elementId("found", commit) },
      html.p(joinWithSpaces(commitLink(commit), subject, at !== "" && html.small(ago(at)))),
      html.p(
        { class: "commit-states" },
        joinWithSpaces(...states, moreCount > 0 && `and ${moreCount} more`),
      ),
    );
  });
  return html.ul({ class: "commit-rows" }, rows);
}
