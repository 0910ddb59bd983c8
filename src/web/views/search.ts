import { objectPath, stackPath } from "../../agent/runtime/page-paths.ts";
import { countText } from "../../core/model/base/text.ts";
import type { PodSummary } from "../../core/report/inspection.ts";
import { explainHeld } from "../../core/report/messages/blockers.ts";
import { describeStack } from "../../core/report/messages/overview.ts";
import type { PageDocument, PageStack } from "../../core/report/page-document.ts";
import type { ObjectStatus, StackStatus } from "../../core/state/status/status-document.ts";
import { type Triaged, triage } from "../../core/state/verdict/triage.ts";
import { createObjectNamer, describeVersion } from "../../core/state/wording/objects.ts";
import { explainCause } from "../../core/state/wording/stalls.ts";
import { findState, STATE_NAMES } from "../../core/state/wording/state-names.ts";
import { elementId, hint } from "../html/elements.ts";
import { icon } from "../html/icon.ts";
import { type ElementContent, joinWithSpaces, type PageNode } from "../html/node.ts";
import { sentence } from "../html/sentence.ts";
import { html } from "../html/tags.ts";
import { type Appearance, appearanceOf } from "./appearance.ts";
import { renderFoundCommits } from "./commit-rows.ts";
import { QUERY_LENGTH_MAX, stackLink, wordsOf } from "./route.ts";
import { renderExcerpt, renderStackRows } from "./stack-list.ts";

/** The most results that are listed. */
const STACKS_MAX = 25;
const COMMITS_MAX = 10;
const OBJECTS_MAX = 100;

/** The search box. It is a plain form, so it needs no script. */
export function renderSearchForm(query: string): PageNode {
  return html.form(
    { id: "search", class: "search", role: "search", action: "/search" },
    html.input({
      type: "search",
      name: "q",
      value: query,
      maxlength: String(QUERY_LENGTH_MAX),
      "aria-label": "Search stacks and objects",
      placeholder: "Stack, object, image or commit",
      autocomplete: "off",
      spellcheck: "false",
    }),
    html.button({ type: "submit" }, "Search"),
  );
}

/** The stacks and objects that match every word of the query, problems first. */
export function renderSearch(
  { lookup, stacks }: PageDocument,
  query: string,
): { readonly summary: string; readonly content: ElementContent } {
  const words = wordsOf(query);
  const foundCommits = lookup?.commits ?? [];
  const foundStacks = words.length === 0 ? [] : findStacks(stacks, words);
  const foundObjects = words.length === 0 ? [] : findObjects(stacks, words);
  const commitCount =
    foundCommits.length === 0 ? "" : `${countText(foundCommits.length, "commit")}, `;
  const counts = `${commitCount}${countText(foundStacks.length, "stack")} and ${countText(foundObjects.length, "object")}`;
  const summary = words.length === 0 ? "Search" : `${counts} match “${query}”`;
  const advice = "add a word to narrow the search";
  const rule =
    "Every word must occur in a stack's name, parent, labels, path, commit or state, in an object's kind, namespace, name, phase, version, image or pods' names, or in a commit's id, subject, author or images.";
  return {
    summary,
    content: [
      html.h2({ class: "title" }, summary),
      foundStacks.length + foundObjects.length + foundCommits.length === 0 ? hint(rule) : undefined,
      renderExcerpt(
        { id: "found-stacks", title: "Stacks", count: foundStacks.length },
        renderStackRows(foundStacks.slice(0, STACKS_MAX)),
        advice,
      ),
      renderExcerpt(
        { id: "found-commits", title: "Commits", count: foundCommits.length },
        renderFoundCommits(foundCommits.slice(0, COMMITS_MAX)),
        advice,
      ),
      renderExcerpt(
        { id: "found-objects", title: "Objects", count: foundObjects.length },
        html.ul({ class: "rows" }, foundObjects.slice(0, OBJECTS_MAX).map(renderObjectRow)),
        advice,
      ),
    ],
  };
}

/** The stacks that match every word: first those named exactly by a word, then by urgency. */
function findStacks(
  stacks: readonly PageStack[],
  words: readonly string[],
): readonly Triaged<PageStack>[] {
  function isNamed({ stack }: Triaged): number {
    return Number(words.includes(stack.status.name));
  }
  return triage(stacks)
    .filter(({ stack }) => hasWords(stackText(stack), words))
    .toSorted((a, b) => isNamed(b) - isNamed(a));
}

function stackText(stack: PageStack): string {
  const { group, state, cause } = describeStack(stack);
  const { change, name, parent = "", revision, tip } = stack.status;
  return [
    name,
    parent,
    ...Object.entries(stack.status.labels ?? {}).map((each) => each.join("=")),
    stack.source.path,
    revision,
    tip,
    change?.commit ?? "",
    STATE_NAMES[group],
    STATE_NAMES[findState(stack)],
    state,
    cause,
  ]
    .join(" ")
    .toLowerCase();
}

interface FoundObject {
  readonly status: StackStatus;
  readonly object: ObjectStatus;
  /** Set if it was found by the name of this pod. */
  readonly pod?: PodSummary | undefined;
}

/** Controllers shorten a long name when they build a pod's name from it. */
const OWNER_NAME_LENGTH = 40;

/**
 * Whether a word may be the name of one of the object's pods, which includes the object's own. It
 * saves a search from inspecting every object of the cluster.
 */
export function mayNamePod(words: readonly string[], { id }: ObjectStatus): boolean {
  const name = id.slice(id.lastIndexOf("/") + 1);
  const prefix = name.length < OWNER_NAME_LENGTH ? `${name}-` : name.slice(0, OWNER_NAME_LENGTH);
  return words.some((word) => word.includes(prefix));
}

/**
 * The objects that match every word, problems first. An object need not match a word that is its
 * stack's name, unless that is the only word.
 */
function findObjects(
  stacks: readonly PageStack[],
  words: readonly string[],
): readonly FoundObject[] {
  const matches = stacks.flatMap(({ images, inspect, status }): readonly FoundObject[] => {
    const imagesById = images?.();
    const wordsBesidesStackName = words.filter((word) => word !== status.name);
    const objectWords = wordsBesidesStackName.length === 0 ? words : wordsBesidesStackName;
    return status.objects.flatMap((object) => {
      const text = status.notEnforcing === undefined ? objectText(object) : object.id.toLowerCase();
      const imageText = imagesById?.get(object.id)?.join(" ").toLowerCase() ?? "";
      const missing = objectWords.filter((word) => !`${text} ${imageText}`.includes(word));
      if (missing.length === 0) return { status, object };
      const pod = (mayNamePod(missing, object) ? (inspect?.(object.id)?.groups ?? []) : [])
        .flatMap(({ pods }) => pods)
        .find(({ name, namespace }) => hasWords(`pod/${name} pod/${namespace}/${name}`, missing));
      return pod === undefined ? [] : { status, object, pod };
    });
  });
  const groups = Map.groupBy(matches, ({ status, object }) => appearanceIn(status, object).group);
  return (["stalled", "held", "moving", "ready"] as const).flatMap(
    (each) => groups.get(each) ?? [],
  );
}

function objectText(object: ObjectStatus): string {
  const { id, phase, version } = object;
  // Also match the id without its API group, because users copy that form from messages.
  const shortId = id.replace(/^([^./]+)[^/]*/, "$1");
  const { label } = appearanceOf(object);
  return [id, shortId, label, phase, version.declared, ...version.running].join(" ").toLowerCase();
}

function hasWords(text: string, words: readonly string[]): boolean {
  return words.every((word) => text.includes(word));
}

const UNKNOWN_APPEARANCE: Appearance = { label: "Unknown", icon: "dash", group: "held" };

/**
 * Like `appearanceOf`, but "Unknown" while Lockstep cannot compare the cluster with Git
 * (`notEnforcing`), because the stored phase may be outdated.
 */
function appearanceIn({ notEnforcing }: StackStatus, object: ObjectStatus): Appearance {
  return notEnforcing === undefined ? appearanceOf(object) : UNKNOWN_APPEARANCE;
}

function renderObjectRow({ status, object, pod }: FoundObject): PageNode {
  const appearance = appearanceIn(status, object);
  const href = `${stackPath(status.name)}#${elementId("object", status.name, object.id)}`;
  return html.li(
    { id: elementId("found", status.name, object.id), "data-group": appearance.group },
    icon(appearance.icon),
    html.p({ class: "row-name" }, html.a({ href }, createObjectNamer(status)(object.id))),
    html.p(
      { class: "row-text" },
      joinWithSpaces(
        html.span({ class: "tag" }, appearance.label),
        appearance !== UNKNOWN_APPEARANCE && explainObject(status, object),
      ),
    ),
    html.p(
      { class: "row-facts" },
      pod && ["Pod ", html.a({ href: objectPath(status.name, object.id) }, pod.name), " · "],
      "Stack ",
      stackLink(status.name),
    ),
  );
}

function explainObject(status: StackStatus, object: ObjectStatus): ElementContent {
  const { cause, blockers } = object;
  if (cause !== undefined) return sentence(explainCause(cause));
  const [blocker] = blockers;
  return blocker === undefined
    ? describeVersion(object, status.rollback !== undefined)
    : sentence(explainHeld(blocker, createObjectNamer(status)));
}
