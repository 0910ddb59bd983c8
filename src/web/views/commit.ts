import { objectLogPath, objectPath } from "../../agent/runtime/page-paths.ts";
import type { ObjectFate } from "../../core/changes/remains.ts";
import { countText, shortCommit } from "../../core/model/base/text.ts";
import { parseObjectId } from "../../core/model/object/object-id.ts";
import type { CommitStage, CommitSuccessor, Deadline } from "../../core/report/commits/progress.ts";
import type { CommitPromotion } from "../../core/report/commits/promotion.ts";
import type { CommitTrace, TracedStack } from "../../core/report/commits/trace.ts";
import { commitUrl } from "../../core/report/messages/forge-urls.ts";
import { describeVersionChange } from "../../core/report/messages/rollouts.ts";
import type { PageDocument, PageStack } from "../../core/report/page-document.ts";
import { STACK_PREFIX } from "../../core/state/status/rollout-record.ts";
import { explainCheck } from "../../core/state/wording/checks.ts";
import { createObjectNamer } from "../../core/state/wording/objects.ts";
import { ago, elementId, hint, joinFirst, timeLeft } from "../html/elements.ts";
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
import { renderObjectName } from "./stack-context.ts";
import { renderListing } from "./stack-list.ts";

/** The most stacks that are listed, and the most checks and unfolded objects of each. */
const STACKS_MAX = 300;
const LINES_MAX = 10;
const NAMES_MAX = 5;

const NO_CHANGE = { state: "unchanged", promotion: undefined } as const;
const NOT_RECORDED = { ...commitAppearance(NO_CHANGE), label: "Not recorded" };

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
  const { commit, details, seenBy, stacks: all } = trace;
  // A right may have ended since the lookup.
  const stacks = all.filter(({ name }) => visible.has(name));
  const title = `Commit ${shortCommit(commit)}`;
  const unrecorded = trace.unrecorded.filter((name) => visible.has(name));
  const isUnrecorded = stacks.length === 0 && unrecorded.length > 0;
  const style = isUnrecorded ? NOT_RECORDED : commitAppearance(stacks[0] ?? NO_CHANGE);
  const rows = stacks.slice(0, STACKS_MAX).flatMap((each) => {
    const stack = visible.get(each.name);
    return stack === undefined
      ? []
      : renderStackRow(each, stack, {
          commit,
          visible,
          mayRollBack: actionable.includes(each.name),
        });
  });
  const content = [
    renderHeader({
      trail: [],
      title,
      badge: badge(style, style.label),
      sentence: details?.subject,
      facts: listFacts(trace, visible.get(seenBy)),
    }),
    stacks.length === 0
      ? !isUnrecorded &&
        html.p({ class: "sentence" }, "It is fetched, and changes none of your stacks.")
      : renderListing(
          { id: "commit-stacks", title: "Stacks that it changed", count: stacks.length },
          html.ul({ class: "commit-rows" }, rows),
          stacks.length > rows.length && hint(`${stacks.length - rows.length} more`),
        ),
    unrecorded.length > 0 &&
      html.p(
        { class: isUnrecorded ? "sentence" : "hint" },
        "What it changed in ",
        joinFirst(unrecorded, NAMES_MAX, (name) => stackLink(name)),
        " is not recorded, because it is older than the changes that Lockstep keeps.",
      ),
  ];
  const count = stacks.length > 0 ? `, ${countText(stacks.length, "stack")}` : "";
  return { summary: `${title}: ${style.label.toLowerCase()}${count}`, content };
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

interface RowContext {
  readonly commit: string;
  readonly visible: ReadonlyMap<string, PageStack>;
  readonly mayRollBack: boolean;
}

function renderStackRow(
  traced: TracedStack,
  stack: PageStack,
  { commit, mayRollBack, visible }: RowContext,
): PageNode {
  const {
    cause,
    checks = [],
    deadlines = [],
    isFailing = false,
    name,
    promotion,
    suspects = [],
  } = traced;
  const style = commitAppearance(traced);
  const nameOf = createObjectNamer(stack.status);
  const isMoving = !["failed", "rejected", "rolled-back", "reverted"].includes(traced.state);
  return html.li(
    { id: elementId("commit", name), class: "commit-stack" },
    html.p({ class: "commit-name" }, joinWithSpaces(stackLink(name), badge(style, style.label))),
    html.div(
      html.p(explainState(traced, commit)),
      html.dl(
        { class: "commit-facts" },
        cause !== undefined &&
          fact(traced.state === "rolling-out" ? "Now" : "Why", asSentence(cause)),
        suspects.length > 0 &&
          fact(
            "Also named",
            joinFirst(suspects, NAMES_MAX, (it) => commitLink(it)),
          ),
        isFailing && renderStalled(stack),
        renderObjects(traced, stack, visible),
        checks.slice(0, LINES_MAX).map((each) => fact("Metric check", explainCheck(each, nameOf))),
        deadlines.map(({ at, kind }) => fact(DEADLINE_LABELS[kind], timeLeft(at))),
        promotion &&
          (isMoving || promotion.kind !== "behind") &&
          fact("Promotion", asSentence(explainCommitPromotion(promotion, commit))),
      ),
      isFailing && mayRollBack && canRollBack(stack) && html.p(formLink(stack, "rollback")),
    ),
  );
}

const FATES: Readonly<Record<ObjectFate, string | undefined>> = {
  kept: undefined,
  amended: "changed since, but keeps this image",
  unknown: "may have changed since",
  replaced: "changed since",
  reverted: "reverted",
};

function renderObjects(
  { objectCount, objects, state }: TracedStack,
  { status }: PageStack,
  visible: RowContext["visible"],
): ElementContent {
  const nameOf = createObjectNamer(status);
  const existing = new Set([...status.objects, ...status.orphans].map(({ id }) => id));
  const lines = objects.flatMap(({ fate, id, images = [], version }) => {
    if (id.startsWith(STACK_PREFIX)) {
      // The name of a stack that is gone may be another team's too.
      const name = id.slice(STACK_PREFIX.length);
      return visible.has(name) ? html.div("The declaration of ", stackLink(name)) : [];
    }
    const href = existing.has(id) ? objectPath(status.name, id) : undefined;
    const note = state !== "live" && FATES[fate];
    return html.div(
      joinWithSpaces(
        renderObjectName(nameOf(id), href),
        version ? describeVersionChange(version) : images.length > 0 && images.join(", "),
        note && html.small(note),
      ),
    );
  });
  const folded = lines.slice(LINES_MAX);
  const unlistedCount = objectCount - lines.length;
  return (
    objectCount > 0 &&
    fact(countText(objectCount, "object"), [
      lines.slice(0, LINES_MAX),
      folded.length > 0 && html.details(html.summary(`${folded.length} more`), folded),
      unlistedCount > 0 && html.div(html.small(`${unlistedCount} not listed`)),
    ])
  );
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
  failed: "It is named as a cause of a rollout that failed",
  rejected: "It was not applied, because the stack's files are invalid at this commit",
  "rolled-back": "Its rollout began",
  waiting: "It is fetched, but not fully applied yet",
  "rolling-out": "Its rollout began",
  live: "It rolled out",
  "partly-replaced": "A part of its change still runs",
  replaced: "Each of its objects has changed again",
  reverted: "Its objects are as they were before it",
  unchanged: "It made the stack valid again, and left nothing to roll out",
};

/** The time of its rollout that a sentence ends with. */
const TIMES: Readonly<Partial<Record<CommitStage, "end" | "start">>> = {
  failed: "end",
  "rolled-back": "start",
  "rolling-out": "start",
  live: "end",
};

function explainState(traced: TracedStack, commit: string): ElementContent {
  const { companions, partOf, rollout, state, successor } = traced;
  const time = TIMES[state];
  const at = time && rollout?.[time];
  const isFound = rollout?.trigger === "found" && state === "live";
  const links = joinFirst(companions, NAMES_MAX, (each) => commitLink(each));
  return [
    isFound ? "The stack was found to run it" : SENTENCES[state],
    at !== undefined && [" ", ago(at)],
    time && state !== "failed" && companions.length > 0 && [", together with ", links],
    ".",
    successor && explainSuccessor(successor),
    partOf !== undefined && explainGroup(partOf, commit),
  ];
}

function explainGroup(newest: string, commit: string): ElementContent {
  return newest === commit
    ? " This covers earlier commits too, which cannot be told apart from it."
    : [
        " This is the result of ",
        commitLink(newest),
        ", which includes it and was examined as a whole.",
      ];
}

function explainSuccessor({ commit, kind }: CommitSuccessor): ElementContent {
  if (kind === "input") return " A setting, variable or chart version has changed since.";
  return kind === "rollback"
    ? [" The stack was rolled back to ", commitLink(commit), "."]
    : [" Its objects were last changed by ", commitLink(commit), "."];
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
