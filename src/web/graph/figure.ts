import { memoize } from "../../core/model/base/memoize.ts";
import { countText } from "../../core/model/base/text.ts";
import { hint, scrollRegion } from "../html/elements.ts";
import { type ElementContent, joinWithSpaces, type PageNode } from "../html/node.ts";
import { html } from "../html/tags.ts";
import { drawScene } from "./drawing.ts";
import { type Diagram, foldOutline } from "./folding.ts";
import { listScene } from "./list.ts";
import { narrowOutline, type Outline } from "./outline.ts";
import { countTones, createScene, type Scene, type States } from "./scene.ts";

export interface Figure {
  /** Unique in the page. */
  readonly id: string;
  readonly title: string;
  readonly outline: Outline;
  readonly states: States;
  /** Shows only this item, the others of its fold, and their neighbours. */
  readonly focus?: string | undefined;
  /** Marks this item, and never folds it. */
  readonly centre?: string;
  /** The address of the figure with another focus, or with none. */
  readonly pathTo: (focus?: string) => string;
}

/** How many members of a fold are unfolded at a time. */
const PAGE_SIZE = 12;

/** A graph as a drawing and as a list. `loadLayoutLibrary` must have ended. */
export function renderFigure(figure: Figure): PageNode {
  const { id, title, states, pathTo } = figure;
  const { diagram, pinned, pager } = chooseView(figure);
  const scene = createScene(diagram, states, pathTo);
  const counts = countTones(scene.boxes.flatMap((box) => ("rows" in box ? box.tones : [box.tone])));
  const { drawing, list } = renderOnce(scene, id, pinned);
  const { omittedCount } = diagram;
  return html.section(
    { id, class: "graph" },
    html.div(
      { class: "graph-head" },
      html.h3(title),
      html.ul(
        { class: "graph-counts" },
        counts.map(([tone, words]) => html.li({ "data-tone": tone }, words)),
      ),
      pager,
      renderLegend(),
    ),
    scrollRegion({ class: "graph-canvas" }, `${title}, as a drawing`, drawing),
    omittedCount > 0 &&
      hint(`No room for ${countText(omittedCount, "more line")}. Unfold a box to see its own.`),
    list,
  );
}

type Rendered = Readonly<Record<"drawing" | "list", PageNode>>;

/** The last rendering of each diagram. Most passes change nothing in it, and visitors share it. */
const renderings = new WeakMap<Diagram, Rendered & { readonly key: string }>();

function renderOnce(scene: Scene, id: string, pinned: ReadonlySet<string>): Rendered {
  const key = JSON.stringify([id, [...pinned], scene.boxes, scene.reasons]);
  const last = renderings.get(scene.diagram);
  if (last?.key === key) return last;
  const rendered = { key, drawing: drawScene(scene, id, pinned), list: listScene(scene, id) };
  renderings.set(scene.diagram, rendered);
  return rendered;
}

const foldWhole = memoize((outline: Outline) => foldOutline(outline));

/** @param keys Joined by line breaks, so that equal lists find the cached result. */
const foldAround = memoize((outline: Outline, keys: string) => {
  const pinned = new Set(keys.split("\n"));
  return foldOutline(narrowOutline(outline, pinned), pinned);
});

function chooseView({ title, outline, focus, centre, pathTo }: Figure): {
  readonly diagram: Diagram;
  readonly pinned: ReadonlySet<string>;
  readonly pager?: ElementContent;
} {
  if (centre !== undefined) {
    return { diagram: foldAround(outline, centre), pinned: new Set([centre]) };
  }
  const whole = foldWhole(outline);
  const box = whole.boxes[whole.boxOf.get(focus ?? "") ?? -1];
  // The item may have been removed, or be another team's.
  if (box === undefined) return { diagram: whole, pinned: new Set() };
  const keys = box.members.map(({ key }) => key);
  const start = Math.floor(keys.indexOf(focus ?? "") / PAGE_SIZE) * PAGE_SIZE;
  const page = keys.slice(start, start + PAGE_SIZE);
  const [previous, next] = [keys[start - PAGE_SIZE], keys[start + PAGE_SIZE]];
  const pager = html.nav(
    { class: "graph-pager", "aria-label": `Parts of ${title}` },
    joinWithSpaces(
      html.a({ href: pathTo() }, "Show all"),
      keys.length > PAGE_SIZE &&
        html.span(`${start + 1} to ${start + page.length} of ${keys.length}`),
      previous !== undefined && html.a({ href: pathTo(previous) }, "Previous"),
      next !== undefined && html.a({ href: pathTo(next) }, "Next"),
    ),
  );
  return { diagram: foldAround(outline, page.join("\n")), pinned: new Set(page), pager };
}

function renderLegend(): PageNode {
  return html.ul(
    { class: "graph-legend", "aria-hidden": "true" },
    html.li({ "data-line": "structure" }, "structure"),
    html.li({ "data-line": "gate" }, "open gate"),
    html.li({ "data-line": "holds" }, "holds"),
  );
}
