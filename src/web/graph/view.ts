import { memoize } from "../../core/model/base/memoize.ts";
import { OTHER_TEAM } from "../../core/state/status/other-team.ts";
import { type Diagram, foldOutline } from "./folding.ts";
import { narrowOutline, type Outline } from "./outline.ts";
import type { States } from "./scene.ts";

/** The part of a graph that the address asks for. A key that the graph lacks is ignored. */
export interface GraphChoice {
  /** Shows only this item and its neighbours. */
  readonly near?: string | undefined;
  /** Unfolds the box that has this item. */
  readonly focus?: string | undefined;
}

export interface GraphView {
  /** Only the chosen part. */
  readonly outline: Outline;
  readonly diagram: Diagram;
  readonly near: string | undefined;
  /** The members of the unfolded box, and the first that is shown. */
  readonly unfolded?: { readonly keys: readonly string[]; readonly start: number };
}

/** How many members of a fold are unfolded at a time. */
export const PAGE_SIZE = 12;
/** Further items that fail or hold others are left out of the diagram, and only counted. */
const PINNED_MAX = 400;

export function chooseView(whole: Outline, states: States, choice: GraphChoice): GraphView {
  // The item may have been removed, or be another team's.
  const near = whole.items.find(({ key }) => key === choice.near)?.key;
  const centre = near === undefined ? [] : [near];
  const outline = near === undefined ? whole : narrowOnce(whole, near);
  const diagram = fold(outline, states, centre);
  const { focus = "" } = choice;
  const keys = diagram.boxes[diagram.boxOf.get(focus) ?? -1]?.members.map(({ key }) => key);
  if (keys === undefined) return { outline, diagram, near };
  const start = Math.floor(keys.indexOf(focus) / PAGE_SIZE) * PAGE_SIZE;
  const page = keys.slice(start, start + PAGE_SIZE);
  const part = narrowOnce(outline, ...page);
  return { outline: part, diagram: fold(part, states, page), near, unfolded: { keys, start } };
}

const narrowOnce = memoize((outline: Outline, ...keys: string[]) =>
  narrowOutline(outline, new Set(keys)),
);

/** An item that fails, or that holds another, is never folded. */
function fold(outline: Outline, { toneOf, holds }: States, chosen: readonly string[]): Diagram {
  const holding = new Set(holds.flatMap(({ from, to }) => (from === to ? [] : [from])));
  const keys = outline.items.map(({ key }) => key);
  const pinned = new Set([
    ...chosen,
    ...keys.filter((key) => key === OTHER_TEAM),
    ...keys.filter((key) => toneOf(key) === "bad"),
    ...keys.filter((key) => holding.has(key)),
  ]);
  return foldOnce(outline, [...pinned].join("\n"));
}

/** @param pinned Joined by line breaks, so that equal lists find the cached result. */
const foldOnce = memoize((outline: Outline, pinned: string) => {
  const keys = pinned.split("\n");
  const surplus = new Set(keys.slice(PINNED_MAX));
  if (surplus.size === 0) return foldOutline(outline, new Set(keys));
  const items = outline.items.filter(({ key }) => !surplus.has(key));
  const links = outline.links.filter(({ from, to }) => !surplus.has(from) && !surplus.has(to));
  return foldOutline({ items, links }, new Set(keys));
});
