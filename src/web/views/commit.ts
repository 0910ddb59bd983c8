import { objectLogPath, objectPath } from "../../agent/runtime/page-paths.ts";
import { countText, shortCommit } from "../../core/model/base/text.ts";
import { parseObjectId } from "../../core/model/object/object-id.ts";
import type { CommitStage, Deadline } from "../../core/report/commits/progress.ts";
import type { CommitPromotion } from "../../core/report/commits/promotion.ts";
import type { CommitTrace, TracedStack } from "../../core/report/commits/trace.ts";
import { explainCheck } from "../../core/report/messages/checks.ts";
import { commitUrl } from "../../core/report/messages/forge-urls.ts";
import { createObjectNamer } from "../../core/report/messages/objects.ts";
import { describeVersionChange } from "../../core/report/messages/rollouts.ts";
import type { PageDocument, PageStack } from "../../core/report/page-document.ts";
import { ago, elementId, hint, timeLeft } from "../html/elements.ts";
import { type ElementContent, joinWith, joinWithSpaces, type PageNode } from "../html/node.ts";
import { sentence as asSentence } from "../html/sentence.ts";
import { html } from "../html/tags.ts";
import { canRollBack, formLink, renderFetchButton } from "./actions.ts";
import { badge } from "./badge.ts";
import { commitAppearance } from "./commit-rows.ts";
import { commitLink } from "./forge-links.ts";
import { fact, renderHeader } from "./header.ts";
import { mayReadLogs } from "./kubectl.ts";
import { describePromotion } from "./promotion.ts";
import { stackLink } from "./route.ts";
import { renderListing } from "./stack-list.ts";

/** The most stacks that are listed, and the most versions and checks of each. */
const STACKS_MAX = 300;
const LINES_MAX = 10;

type FoundTrace = Extract<CommitTrace, { kind: "found" }>;

interface Content {
  readonly summary: string;
  readonly content: ElementContent;
  readonly isFound?: boolean;
}

/** The page of a commit: the stacks that it changed, and how far it has come in each. */
export function renderCommit({ lookup, stacks }: PageDocument, prefix: string): Content {
  const { actionable = [], trace } = lookup ?? {};
  const title = `Commit ${shortCommit(prefix)}`;
  function explain(...sentence: readonly ElementContent[]): PageNode {
    return renderHeader({ trail: [], title, sentence });
  }
  if (trace === undefined) return { summary: title, content: explain("Reading the repository…") };
  switch (trace.kind) {
    case "unknown": {
      const advice =
        "It may be on another branch, not be promoted to this cluster yet, or wait for the next poll. Lockstep knows the last 500 commits of each branch that your stacks follow.";
      const buttons = actionable.map((name) =>
        renderFetchButton(name, actionable.length > 1 ? `Fetch now for ${name}` : undefined),
      );
      const actions = buttons.length > 0 && html.div({ class: "actions" }, buttons);
      const sentence = "None of your stacks has fetched this commit.";
      const content = [renderHeader({ trail: [], title, sentence, actions }), hint(advice)];
      return { summary: `${title}: not fetched`, content, isFound: false };
    }
    case "ambiguous": {
      const links = trace.commits.slice(0, LINES_MAX).map((each) => commitLink(each, each));
      const content = explain("Several commits start like this: ", joinWith(", ", links));
      return { summary: `${title}: ambiguous`, content };
    }
    case "found":
      return renderTrace(
        trace,
        new Map(stacks.map((each) => [each.status.name, each])),
        actionable,
      );
  }
}

function renderTrace(
  trace: FoundTrace,
  visible: ReadonlyMap<string, PageStack>,
  actionable: readonly string[],
): Content {
  const { commit, details, isPartial, seenBy, stacks: all } = trace;
  // A right may have ended since the lookup.
  const stacks = all.filter(({ name }) => visible.has(name));
  const title = `Commit ${shortCommit(commit)}`;
  const style = stacks[0] && commitAppearance(stacks[0]);
  const rows = stacks.slice(0, STACKS_MAX).flatMap((each) => {
    const stack = visible.get(each.name);
    return stack === undefined
      ? []
      : renderStackRow(each, stack, commit, actionable.includes(each.name));
  });
  const content = [
    renderHeader({
      trail: [],
      title,
      badge: style && badge(style, style.label),
      sentence: details?.subject,
      facts: listFacts(trace, visible.get(seenBy)),
    }),
    stacks.length === 0
      ? html.p({ class: "sentence" }, "It is fetched, and changes none of your stacks.")
      : renderListing(
          { id: "commit-stacks", title: "Stacks that it changed", count: stacks.length },
          html.ul({ class: "commit-rows" }, rows),
          stacks.length > rows.length && hint(`${stacks.length - rows.length} more`),
        ),
    isPartial &&
      hint(
        "Its files cannot be compared, so the list has the stacks that rolled out at this commit. It may include the changes of earlier commits.",
      ),
  ];
  const state = style
    ? `${style.label.toLowerCase()}, ${countText(stacks.length, "stack")}`
    : "no change";
  return { summary: `${title}: ${state}`, content };
}

function listFacts(
  { commit, details }: FoundTrace,
  follower: PageStack | undefined,
): readonly ElementContent[] {
  const href = follower && commitUrl(follower, commit);
  return [
    details && details.author !== "" && fact("Author", details.author),
    details && details.at !== "" && fact("Committed", ago(details.at)),
    fact("Id", href === undefined ? html.code(commit) : html.a({ href }, html.code(commit))),
    follower?.readFleet && fact("Other clusters", html.a({ href: "/fleet" }, "Fleet")),
  ];
}

function renderStackRow(
  traced: TracedStack,
  stack: PageStack,
  commit: string,
  mayRollBack: boolean,
): PageNode {
  const { cause, checks = [], deadlines = [], name, promotion } = traced;
  const style = commitAppearance(traced);
  const nameOf = createObjectNamer(stack.status);
  const isMoving = ["rolling-out", "waiting", "live", "replaced", "unchanged"].includes(
    traced.state,
  );
  // Once the stack has moved on, its objects and its rollback concern another commit.
  const isFailing = traced.state === "failed" && traced.successor === undefined;
  return html.li(
    { id: elementId("commit", name), class: "commit-stack" },
    html.p({ class: "commit-name" }, joinWithSpaces(stackLink(name), badge(style, style.label))),
    html.div(
      html.p(explainState(traced, commit)),
      html.dl(
        { class: "commit-facts" },
        cause !== undefined &&
          fact(traced.state === "rolling-out" ? "Now" : "Why", asSentence(cause)),
        isFailing && renderStalled(stack),
        renderVersions(traced, nameOf),
        checks.slice(0, LINES_MAX).map((each) => fact("Check", explainCheck(each, nameOf))),
        deadlines.map(({ at, kind }) => fact(DEADLINE_LABELS[kind], timeLeft(at))),
        promotion &&
          (isMoving || promotion.kind !== "behind") &&
          fact("Promotion", asSentence(explainCommitPromotion(promotion, commit))),
      ),
      isFailing && mayRollBack && canRollBack(stack) && html.p(formLink(stack, "rollback")),
    ),
  );
}

function renderVersions({ rollout }: TracedStack, nameOf: (id: string) => string): ElementContent {
  const lines = (rollout?.versions ?? [])
    .slice(0, LINES_MAX)
    .map((each) => html.div(`${nameOf(each.id)} ${describeVersionChange(each)}`));
  return lines.length > 0 && fact(lines.length === 1 ? "Version" : "Versions", lines);
}

function renderStalled(stack: PageStack): ElementContent {
  const { status } = stack;
  const nameOf = createObjectNamer(status);
  const lines = status.objects
    .filter(({ phase }) => phase === "Stalled")
    .slice(0, LINES_MAX)
    .map(({ cause, id }) =>
      html.div(
        html.a({ href: objectPath(status.name, id) }, nameOf(id)),
        (cause?.pod ?? "") !== "" &&
          mayReadLogs(stack, parseObjectId(id)?.namespace) && [
            " · ",
            html.a({ href: objectLogPath(status.name, id) }, "Logs"),
          ],
      ),
    );
  return lines.length > 0 && fact("Stalled", lines);
}

const DEADLINE_LABELS: Readonly<Record<Deadline["kind"], string>> = {
  window: "Window opens",
  stable: "Counts as stable",
  failure: "Counts as failed",
};

const SENTENCES: Readonly<Record<CommitStage, string>> = {
  failed: "Its rollout failed",
  rejected: "It is not applied, because the newest commit is invalid for this stack",
  "rolled-back": "Its rollout began",
  waiting: "It is fetched, but not fully applied yet",
  "rolling-out": "Its rollout began",
  live: "It rolled out",
  replaced: "It reached the stack",
  unchanged: "It changed the stack's files, but left nothing to roll out",
};

function explainState({ rollout, state, successor }: TracedStack, commit: string): ElementContent {
  const { commit: tip, end, start, trigger } = rollout ?? {};
  const at = ["live", "failed"].includes(state) ? end : start;
  const isFound = trigger === "found";
  const arrival = tip === commit || isFound ? undefined : tip;
  return [
    isFound && state === "live" ? "The stack was found to run it" : SENTENCES[state],
    at !== undefined && state !== "waiting" && [" ", ago(at)],
    arrival !== undefined && [", together with ", commitLink(arrival)],
    ".",
    successor && [
      successor.isRollback ? " The stack was rolled back to " : " The stack has moved on to ",
      commitLink(successor.commit),
      ".",
    ],
  ];
}

function explainCommitPromotion(promotion: CommitPromotion, commit: string): ElementContent {
  switch (promotion.kind) {
    case "promoted":
    case "proposed": {
      const verb = promotion.kind === "promoted" ? "promoted to" : "proposed for";
      const carrier = promotion.commit !== commit && [
        ", which is at ",
        commitLink(promotion.commit),
      ];
      const proposal = promotion.commit !== commit && [
        " as part of ",
        commitLink(promotion.commit),
      ];
      return [`${verb} ${promotion.branch}`, promotion.kind === "promoted" ? carrier : proposal];
    }
    case "current":
      return [
        promotion.status.commit !== commit && "it is part of a later commit: ",
        describePromotion(promotion.status),
      ];
    case "rolled-back":
    case "reverted":
      return `not promoted to ${promotion.branch}, because it was ${promotion.kind.replace("-", " ")}`;
    case "behind":
      return [
        `not promoted to ${promotion.status.branch} yet; the earlier `,
        describePromotion(promotion.status),
      ];
  }
}
