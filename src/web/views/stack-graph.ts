import { stackPath } from "../../agent/runtime/page-paths.ts";
import { findReachable, sortedUnique } from "../../core/model/base/collections.ts";
import { memoize } from "../../core/model/base/memoize.ts";
import { compareText, countText } from "../../core/model/base/text.ts";
import { parseObjectId } from "../../core/model/object/object-id.ts";
import { explainBlocker } from "../../core/report/messages/blockers.ts";
import { describeStack } from "../../core/report/messages/overview.ts";
import type { PageStack } from "../../core/report/page-document.ts";
import { blockerLabel, reasonLabel } from "../../core/rollout/stall-reasons.ts";
import { STACK_ORIGIN } from "../../core/rollout/verdict.ts";
import { nameChange } from "../../core/state/status/named-commit.ts";
import { OTHER_TEAM } from "../../core/state/status/other-team.ts";
import type { ObjectStatus } from "../../core/state/status/status-document.ts";
import { withoutReady } from "../../core/state/status/status-predicates.ts";
import { renderFigure } from "../graph/figure.ts";
import type { Outline } from "../graph/outline.ts";
import { type GraphHold, type Look, OTHER_TEAM_LOOK, type States, TONES } from "../graph/scene.ts";
import type { GraphChoice } from "../graph/view.ts";
import { joinFirst } from "../html/elements.ts";
import type { ElementContent } from "../html/node.ts";
import { stackAppearance } from "./badge.ts";
import { fact, renderHeader } from "./header.ts";
import { graphPath, stackLink } from "./route.ts";
import { findRelations, gateOf, type Relations } from "./stack-relations.ts";
import { nameFirstVersion } from "./workloads.ts";

/** The page with the graph of all stacks that the visitor sees. */
export function renderClusterGraph(
  stacks: readonly PageStack[],
  choice: GraphChoice,
): ElementContent {
  const relations = findRelations(stacks);
  return [
    renderHeader({ title: "Graph", sentence: "Each arrow leads to a stack that comes later." }),
    renderFigure({
      id: "stack-graph",
      title: "Stacks",
      outline: outlineOf(relations, choice.near),
      states: statesOf(relations),
      choice,
      pathTo: graphPath,
    }),
  ];
}

/** A stack between its parent and dependencies, and its children and dependents, if it has any. */
export function renderNeighbours(name: string, stacks: readonly PageStack[]): ElementContent {
  const relations = findRelations(stacks);
  const outline = outlineOf(relations, name);
  if (!outline.links.some(({ from, to }) => from === name || to === name)) return undefined;
  return renderFigure({
    id: "stack-graph",
    title: "Related stacks",
    outline,
    states: statesOf(relations),
    choice: { near: name },
    pathTo: graphPath,
  });
}

const NAMES_MAX = 5;

/** For a stack's header: the stacks that it depends on, and those that depend on it. */
export function listDependencyFacts(
  name: string,
  stacks: readonly PageStack[],
): readonly ElementContent[] {
  const { dependencies } = findRelations(stacks);
  const targets = dependencies.flatMap((each) => (each.dependent === name ? [each.target] : []));
  const dependents = dependencies.flatMap((each) => (each.target === name ? [each.dependent] : []));
  return Object.entries({ "Depends on": targets, "Required by": dependents }).map(
    ([term, names]) =>
      names.length > 0 &&
      fact(
        term,
        joinFirst(sortedUnique(names), NAMES_MAX, (each) =>
          each === OTHER_TEAM ? each : stackLink(each),
        ),
      ),
  );
}

/** @param centre A stack that also gets the lines that it inherits. */
const outlineOf = memoize(({ byName, dependencies }: Relations, centre?: string): Outline => {
  const items = [...byName]
    .toSorted(([a], [b]) => compareText(a, b))
    .map(([key, { status }]) => ({
      key,
      family: byName.has(status.parent ?? "") ? `children of ${status.parent}` : "top level",
      isMinor: false,
    }));
  const parents = [...byName].flatMap(([to, { status }]) =>
    status.parent !== undefined && byName.has(status.parent)
      ? [{ from: status.parent, to, gate: "" }]
      : [],
  );
  const gates = dependencies.flatMap(({ dependent: to, target: from, edge }) => {
    if (edge !== undefined) return [{ from, to, gate: gateOf(edge) }];
    const isDrawn = to === centre || findDeclarer(to, from, byName) === to;
    return isDrawn ? [{ from, to, gate: "dependsOn" }] : [];
  });
  const links = [...parents, ...gates].toSorted((a, b) => compareText(a.from, b.from));
  if (links.some(({ from }) => from === OTHER_TEAM)) {
    items.push({ key: OTHER_TEAM, family: "", isMinor: false });
  }
  return { items, links };
});

/** Children inherit `dependsOn`. The line goes only to the highest stack that has the entry. */
function findDeclarer(name: string, target: string, byName: Relations["byName"]): string {
  // Its parent may depend on a different hidden stack.
  if (target === OTHER_TEAM) return name;
  const heirs = findReachable([name], (each) => {
    const parent = byName.get(each)?.status.parent ?? "";
    return byName.get(parent)?.dependsOn?.includes(target) === true ? [parent] : [];
  });
  return [...heirs].at(-1) ?? name;
}

const appearanceOf = memoize(stackAppearance);

function statesOf(relations: Relations): States {
  const { byName } = relations;
  return {
    noun: "stack",
    toneOf(name) {
      const stack = byName.get(name);
      return TONES.find((tone) => stack && tone === appearanceOf(stack).tone) ?? "quiet";
    },
    describe(name) {
      const stack = byName.get(name);
      return stack === undefined ? OTHER_TEAM_LOOK : describe(stack);
    },
    holds: [...byName.values()].flatMap((stack) => [
      ...listHolds(stack, relations),
      ...listParentHolds(stack),
    ]),
  };
}

function findFailing(stack: PageStack | undefined, onlyId?: string): ObjectStatus | undefined {
  return (
    stack &&
    withoutReady(stack.status.objects).find(({ id, cause }) => cause && id === (onlyId ?? id))
  );
}

function describe(stack: PageStack): Look {
  const { name, objects, children } = stack.status;
  const { label, iconName, tone } = appearanceOf(stack);
  const { cause, state } = describeStack(stack);
  const failing = findFailing(stack);
  const sizes = [
    (objects.length > 0 || !children) && countText(objects.length, "object"),
    children && (children.total === 1 ? "1 child" : `${children.total} children`),
  ];
  return {
    name,
    kind: "Stack",
    caption: sizes.filter(Boolean).join(" · "),
    href: stackPath(name, "graph"),
    state: label,
    iconName,
    version: nameFirstVersion(stack),
    commit: nameChange(stack.status),
    hint: failing?.cause
      ? `${parseObjectId(failing.id)?.name} ${reasonLabel(failing.cause.reason)}`
      : "",
    reason: tone === "good" ? "" : cause || state,
  };
}

function listParentHolds({
  status: { name, parent = "", refusals },
}: PageStack): readonly GraphHold[] {
  return refusals
    .filter(({ code }) => code === "held-by-parent")
    .map(({ message }) => ({ from: parent, to: name, label: "holds its child", reason: message }));
}

function listHolds({ status }: PageStack, { byName, owners }: Relations): readonly GraphHold[] {
  const blockers = withoutReady(status.objects).flatMap((object) => object.blockers);
  return [...new Map(blockers.map((each) => [each.to, each])).values()].flatMap((blocker) => {
    const isStack = blocker.origin === STACK_ORIGIN;
    const from = isStack ? blocker.to.replace("Stack/", "") : owners.get(blocker.to);
    if (from === undefined) return [];
    const failing = findFailing(byName.get(from), isStack ? undefined : blocker.to);
    const label = blockerLabel(blocker, failing?.cause);
    const held = [status.name, ...(isStack ? [findDeclarer(status.name, from, byName)] : [])];
    return held.map((to) => ({ from, to, label, reason: explainBlocker(blocker) }));
  });
}
