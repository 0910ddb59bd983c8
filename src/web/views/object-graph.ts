import { objectPath } from "../../agent/runtime/page-paths.ts";
import { sortedUnique } from "../../core/model/base/collections.ts";
import { haveSameItems, memoize } from "../../core/model/base/memoize.ts";
import { mayDeclareVersion } from "../../core/model/object/kind-family.ts";
import { kindKey, parseObjectId } from "../../core/model/object/object-id.ts";
import { explainBlocker, explainHeld } from "../../core/report/messages/blockers.ts";
import type { PageStack } from "../../core/report/page-document.ts";
import { describeChange } from "../../core/report/status/versions.ts";
import { blockerLabel } from "../../core/rollout/stall-reasons.ts";
import { SELF_BLOCKER_ORIGIN } from "../../core/rollout/verdict.ts";
import { OTHER_TEAM } from "../../core/state/status/other-team.ts";
import type { ObjectStatus } from "../../core/state/status/status-document.ts";
import { createObjectNamer } from "../../core/state/wording/objects.ts";
import { explainCause } from "../../core/state/wording/stalls.ts";
import { renderFigure } from "../graph/figure.ts";
import type { Outline } from "../graph/outline.ts";
import { type GraphTone, type Look, OTHER_TEAM_LOOK, type States } from "../graph/scene.ts";
import type { GraphChoice } from "../graph/view.ts";
import type { PageNode } from "../html/node.ts";
import { appearanceOf, type ObjectGroup } from "./appearance.ts";
import { addPods } from "./pod-graph.ts";
import { graphPath } from "./route.ts";
import { findRelations, gateOf } from "./stack-relations.ts";

/** A stack's objects, with those of other stacks that they depend on or that depend on them. */
export function renderObjectGraph(
  stack: PageStack,
  stacks: readonly PageStack[],
  choice: GraphChoice,
): PageNode {
  const { name } = stack.status;
  const { byName, dependencies } = findRelations(stacks);
  const crossing = dependencies.flatMap(({ dependent, target, edge }) => {
    if (edge === undefined || (dependent !== name && target !== name)) return [];
    const isIncoming = target === name;
    const owner = byName.get(isIncoming ? dependent : target);
    return owner ? [{ edge, isIncoming, owner, id: isIncoming ? edge.from : edge.to }] : [];
  });
  const incoming = crossing.filter(({ isIncoming }) => isIncoming).map(({ edge }) => edge);
  const others = new Map(crossing.map(({ id, owner }) => [id, owner]));
  const graph = { outline: findOutline(stack, incoming), states: statesOf(stack, others) };
  const { near } = choice;
  return renderFigure({
    id: "object-graph",
    title: "Objects",
    ...(near === undefined ? graph : addPods(graph, near, others.get(near) ?? stack)),
    choice,
    pathTo: (next) => graphPath(next, name),
  });
}

type Edges = PageStack["edges"];

/** By a stack's edges, which stay the same array until a commit changes them. */
const outlines = new WeakMap<Edges, { inputs: readonly unknown[]; outline: Outline }>();

function findOutline({ edges, status }: PageStack, incoming: Edges): Outline {
  const ids = status.objects.map(({ id }) => id);
  const inputs = [...ids, ...incoming];
  const cached = outlines.get(edges);
  if (cached !== undefined && haveSameItems(cached.inputs, inputs)) return cached.outline;
  const own = new Set(ids);
  const links = [...edges.filter(({ from }) => own.has(from)), ...incoming].map((edge) => ({
    from: edge.to,
    to: edge.from,
    gate: gateOf(edge),
  }));
  const gated = new Set(links.flatMap(({ from, to, gate }) => (gate === "" ? [] : [from, to])));
  const keys = sortedUnique([...ids, ...links.flatMap(({ from, to }) => [from, to])]);
  const items = keys.map((key) => {
    const id = parseObjectId(key);
    const isMinor = id !== undefined && !mayDeclareVersion(kindKey(id)) && !gated.has(key);
    return { key, family: id?.kind ?? "", isMinor };
  });
  const outline = { items, links };
  outlines.set(edges, { inputs, outline });
  return outline;
}

const GROUP_TONES: Readonly<Record<ObjectGroup, GraphTone>> = {
  stalled: "bad",
  held: "held",
  moving: "moving",
  ready: "good",
};

interface Found {
  readonly object: ObjectStatus;
  readonly owner: PageStack;
  /** Why the API server rejected it. */
  readonly refusal: string | undefined;
}

/** Empty while the statuses may be out of date. */
const indexObjects = memoize(({ objects, refusals, notEnforcing }: PageStack["status"]) => {
  const messages = new Map(refusals.map(({ id, message }) => [id, message]));
  const known = notEnforcing === undefined ? objects : [];
  return new Map(known.map((object) => [object.id, { object, refusal: messages.get(object.id) }]));
});

/** @param others The stacks of the objects that are not this one's. */
function statesOf(stack: PageStack, others: ReadonlyMap<string, PageStack>): States {
  function find(id: string): Found | undefined {
    const owner = others.get(id) ?? stack;
    const known = indexObjects(owner.status).get(id);
    return known && { object: known.object, refusal: known.refusal, owner };
  }
  const objects = [
    ...stack.status.objects,
    ...[...others.keys()].flatMap((id) => find(id)?.object ?? []),
  ];
  return {
    noun: "object",
    toneOf(id) {
      const found = find(id);
      if (found === undefined) return "quiet";
      if (found.refusal !== undefined) return "bad";
      const { object } = found;
      if (awaitsApproval(found)) return "held";
      return object.phase === "Skipped" ? "quiet" : GROUP_TONES[appearanceOf(object).group];
    },
    describe: (id) => describe(id, find(id), others.get(id)?.status.name),
    holds: objects.flatMap(({ id, blockers }) =>
      blockers.map((blocker) => ({
        from: blocker.to,
        to: id,
        label: blockerLabel(blocker, find(blocker.to)?.object.cause),
        reason: explainBlocker(blocker),
      })),
    ),
  };
}

function describe(id: string, found: Found | undefined, otherStack: string | undefined): Look {
  if (id === OTHER_TEAM) return OTHER_TEAM_LOOK;
  const { name = id, kind = "", namespace = "" } = parseObjectId(id) ?? {};
  const place = otherStack === undefined ? namespace : `stack ${otherStack}`;
  const names = { name, kind, caption: place === "" ? kind : `${kind} · ${place}` };
  if (found === undefined) {
    const state = otherStack === undefined ? "Not in this stack" : "Unknown";
    const blanks = { href: undefined, version: "", hint: "", reason: "" };
    return { ...names, ...blanks, state, iconName: "dash" };
  }
  const { object, owner, refusal } = found;
  const { label, icon, group } = appearanceOf(object);
  return {
    ...names,
    href: objectPath(owner.status.name, id),
    state: label,
    iconName: group === "held" ? "pause" : icon,
    version: describeChange(object),
    pods: describePods(found),
    ...explain(found),
    ...(awaitsApproval(found) && { hint: "waits for approval", reason: "waits for approval" }),
    ...(refusal !== undefined && { state: "Apply failed", iconName: "alert", reason: refusal }),
  };
}

function describePods({ object: { id }, owner }: Found): string {
  const pods = (owner.inspect?.(id)?.groups ?? [])
    .flatMap((each) => each.pods)
    .filter(({ condition }) => condition !== "completed");
  const readyCount = pods.filter(({ condition }) => condition === "ready").length;
  return pods.length === 0 ? "" : `${readyCount}/${pods.length} pods`;
}

function awaitsApproval({ object, owner }: Found): boolean {
  return object.phase === "Pending" && owner.status.approval !== undefined;
}

function explain({ object, owner }: Found): Pick<Look, "hint" | "reason"> {
  const { cause, blockers, conditions } = object;
  if (cause !== undefined) return { hint: cause.reason, reason: explainCause(cause) };
  const [blocker] = blockers;
  if (blocker === undefined) {
    const drift = conditions.find(({ type }) => type === "Drifted" || type === "Contested");
    return { hint: drift?.type ?? "", reason: (drift ?? conditions.at(-1))?.message ?? "" };
  }
  const target = parseObjectId(blocker.to);
  const isOwn = blocker.origin === SELF_BLOCKER_ORIGIN || blocker.to === object.id;
  return {
    hint: isOwn
      ? blockerLabel(blocker)
      : `waits for ${target ? `${target.kind} ${target.name}` : blocker.to}`,
    reason: explainHeld(blocker, createObjectNamer(owner.status)),
  };
}
