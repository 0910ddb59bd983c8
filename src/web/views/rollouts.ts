import { capitalize } from "../../core/model/base/sentences.ts";
import { countText } from "../../core/model/base/text.ts";
import { findApproval } from "../../core/report/history/approvals.ts";
import { LISTED_MAX as RECORDED_MAX } from "../../core/report/history/transitions.ts";
import { compareUrl, pullRequestUrl } from "../../core/report/messages/forge-urls.ts";
import {
  authorOf,
  describeDuration,
  describeOutcome,
  describeVersionChange,
  describeWouldBeRollback,
  findCommitRange,
  listRolloutNotes,
  pullRequestNumberOf,
} from "../../core/report/messages/rollouts.ts";
import type { PageStack } from "../../core/report/page-document.ts";
import { findLastGood, parseRollouts } from "../../core/state/records/rollout-history.ts";
import { describeActor } from "../../core/state/status/actions.ts";
import { headlineOf, listNotableBlame } from "../../core/state/status/named-commit.ts";
import { type RolloutRecord, STACK_PREFIX } from "../../core/state/status/rollout-record.ts";
import type { CommitSummary } from "../../core/state/status/stack-change.ts";
import { explainCause } from "../../core/state/wording/stalls.ts";
import {
  ago,
  elementId,
  entryDetails,
  entryElement,
  hint,
  joinFirst,
  olderEntries,
} from "../html/elements.ts";
import type { IconStyle } from "../html/icon.ts";
import { type ElementContent, joinWithSpaces, type PageNode } from "../html/node.ts";
import { sentence } from "../html/sentence.ts";
import { html } from "../html/tags.ts";
import { commitLink } from "./forge-links.ts";
import { objectLink, type StackContext } from "./stack-context.ts";

/**
 * How many rollouts are shown expanded. More are shown if that is needed to include the last good
 * rollout, which is the newest one that succeeded and was not rolled back.
 */
const EXPANDED_MIN = 5;
/** The most held objects that an entry lists. A longer list of version changes is collapsed. */
const LISTED_MAX = 4;

const STYLES: Readonly<Record<RolloutRecord["outcome"], IconStyle>> = {
  "in-progress": { iconName: "rolling", tone: "moving" },
  succeeded: { iconName: "ready", tone: "good" },
  failed: { iconName: "cross", tone: "bad" },
  superseded: { iconName: "dash", tone: "quiet" },
};

interface Entry {
  readonly record: RolloutRecord;
  readonly previous: RolloutRecord | undefined;
  readonly next: RolloutRecord | undefined;
  readonly isLastGood: boolean;
}

/** The newest stored rollout. The history has one on each line, so only the first is parsed. */
export function findLastRollout({ rollouts = "" }: PageStack): RolloutRecord | undefined {
  return parseRollouts(rollouts.split("\n", 1)[0])[0];
}

/** `3m ago`. A stack that was in sync when its history began was rolled out at some earlier time. */
export function renderRolloutAge({ start, trigger }: RolloutRecord): ElementContent {
  return [trigger === "found" && "over ", ago(start)];
}

/** The timeline of a stack's stored rollouts, newest first. */
export function renderRollouts(context: StackContext): PageNode {
  const { rollouts, status } = context.stack;
  const records = parseRollouts(rollouts);
  const lastGood = findLastGood(records);
  const entries = records.map((record, index) => {
    // The history may have gaps, because good rollouts are kept longer than others. An adjacent
    // record is the next or previous rollout only if no number lies between them.
    const [next, previous] = [-1, 1].map((offset) =>
      Math.abs((records[index + offset]?.number ?? Infinity) - record.number) <= 1
        ? records[index + offset]
        : undefined,
    );
    return renderEntry({ record, previous, next, isLastGood: record === lastGood }, context);
  });
  const expandedCount = Math.max(EXPANDED_MIN, records.findIndex((each) => each === lastGood) + 1);
  const older = entries.slice(expandedCount);
  const id = elementId("rollouts", status.name);
  return html.section(
    { id, class: "findings rollouts" },
    html.h3("Rollouts"),
    records.length === 0
      ? hint("No rollout is recorded yet.")
      : html.ol({ class: "entries" }, entries.slice(0, expandedCount)),
    olderEntries(`${id}-older`, older.length, html.ol({ class: "entries" }, older)),
  );
}

function renderEntry(entry: Entry, context: StackContext): PageNode {
  const { record, next, isLastGood } = entry;
  const { cause, held = [], number, outcome, start, trigger } = record;
  const { commit, earlier = [], subject } = headlineOf(record);
  const isRollback = trigger === "rollback";
  const style: IconStyle =
    isRollback && outcome === "succeeded" ? { iconName: "undo", tone: "held" } : STYLES[outcome];
  // A doubt is too long for a badge.
  const { doubt, ...withoutDoubt } = record;
  const badges = [...(isLastGood ? ["last good"] : []), ...listRolloutNotes(withoutDoubt, next)];
  return entryElement(
    { id: elementId("rollout", context.stack.status.name, String(number), start), ...style },
    html.p(
      { class: "rollout-title" },
      joinWithSpaces(
        isRollback && "Back to",
        commitLink(commit),
        subject,
        ...badges.map((text) => html.span({ class: "count" }, capitalize(text))),
      ),
    ),
    renderFacts(entry, context.stack),
    earlier.map((each) => renderCommit("With", each)),
    listNotableBlame(record).map((each) => renderCommit("Blamed:", each)),
    cause !== undefined &&
      !isInHead(cause, context) &&
      html.p({ class: "rollout-cause" }, sentence(cause)),
    doubt && html.p({ class: "rollout-cause" }, sentence("in doubt, because ", doubt.reason)),
    describeWouldBeRollback(record).map((text) => html.p(sentence(text))),
    renderHeldObjects(held, context),
    renderVersions(record, context),
  );
}

function renderCommit(label: string, { author, commit, subject }: CommitSummary): PageNode {
  return html.p(joinWithSpaces(label, commitLink(commit), subject, author && `by ${author}`));
}

function isInHead(text: string, { failures }: StackContext): boolean {
  return failures.some(({ cause }) => cause && text.includes(explainCause(cause)));
}

function renderFacts({ record, previous }: Entry, stack: PageStack): PageNode {
  const { reason, start, trigger } = record;
  const author = trigger === "inputs" ? "" : authorOf(record);
  const duration = describeDuration(record);
  const comparison = findCommitRange(record, previous);
  // The commit's pull request did not cause a rollback or a change of inputs, so it
  // is omitted there. `found` means that the stack was already in sync when the history began.
  const showsCommitDetails = trigger === "commit" || trigger === "found";
  const pullRequest = showsCommitDetails ? pullRequestNumberOf(record) : undefined;
  const approval = findApproval(stack.status.actions ?? [], record);
  return entryDetails(
    html.span({ class: "tag" }, capitalize(describeOutcome(record))),
    html.span(ago(start)),
    // A reason from the page already names the user.
    author !== "" && !reason?.startsWith(`by ${author}`) && html.span(`by ${author}`),
    reason !== undefined && html.span(reason),
    approval && html.span(`approved ${describeActor(approval)}`),
    duration !== "" && html.span(`took ${duration}`),
    comparison &&
      link(
        compareUrl(stack, comparison.base, comparison.head),
        trigger === "rollback" ? "undone changes" : "changes",
      ),
    pullRequest !== undefined &&
      link(pullRequestUrl(stack, pullRequest), `pull request ${pullRequest}`),
  );
}

function link(href: string | undefined, text: string): ElementContent {
  return href === undefined ? undefined : html.a({ href }, text);
}

function renderHeldObjects(ids: readonly string[], context: StackContext): ElementContent {
  if (ids.length === 0) return undefined;
  const links = joinFirst(ids, LISTED_MAX, (id) =>
    id.startsWith(STACK_PREFIX)
      ? `stack ${id.slice(STACK_PREFIX.length)}`
      : objectLink(context, id),
  );
  return html.p({ class: "rollout-held" }, "Held back: ", links);
}

function renderVersions({ versions }: RolloutRecord, context: StackContext): ElementContent {
  if (versions.length === 0) return undefined;
  const list = html.dl(
    { class: "versions" },
    versions.map((each) =>
      joinWithSpaces(html.dt(objectLink(context, each.id)), html.dd(describeVersionChange(each))),
    ),
  );
  if (versions.length <= LISTED_MAX) return list;
  const summary = html.summary(
    versions.length < RECORDED_MAX
      ? countText(versions.length, "version change")
      : `${versions.length} or more version changes`,
  );
  return html.details({ class: "older" }, summary, list);
}
