import { countText } from "../../core/model/base/text.ts";
import { OTHER_TEAM } from "../../core/state/status/other-team.ts";
import { hint, joinFirst, scrollRegion } from "../html/elements.ts";
import { type ElementContent, joinWithSpaces, type PageNode } from "../html/node.ts";
import { html } from "../html/tags.ts";
import { drawScene } from "./drawing.ts";
import type { Diagram } from "./folding.ts";
import { listScene } from "./list.ts";
import type { Outline } from "./outline.ts";
import { countTones, createScene, type Scene, type States } from "./scene.ts";
import { chooseView, type GraphChoice, type GraphView, PAGE_SIZE } from "./view.ts";

export interface Figure {
  /** Unique in the page. */
  readonly id: string;
  readonly title: string;
  readonly outline: Outline;
  readonly states: States;
  readonly choice: GraphChoice;
  /** The address of the figure with another choice. */
  readonly pathTo: (choice: GraphChoice) => string;
}

const FAILING_NAMES_MAX = 5;

/** A graph as a drawing and as a list. `loadLayoutLibrary` must have ended. */
export function renderFigure(figure: Figure): PageNode {
  const { id, title, states, pathTo } = figure;
  const view = chooseView(figure.outline, states, figure.choice);
  const { near } = view;
  const scene = createScene(view.diagram, states, {
    unfold: (focus) => pathTo({ near, focus }),
    filter: (key) => pathTo(key === near ? {} : { near: key }),
  });
  const { drawing, list } = renderOnce(scene, id, near);
  return html.section(
    { id, class: "graph" },
    html.div(
      { class: "graph-head" },
      html.h3(title),
      renderCounts(figure, view),
      renderPager(figure, view),
      renderLegend(),
      renderZoom(figure),
    ),
    renderOmissions(view, states.noun),
    scrollRegion({ id: `${id}-canvas`, class: "graph-canvas" }, `${title}, as a drawing`, drawing),
    list,
  );
}

type Rendered = Readonly<Record<"drawing" | "list", PageNode>>;

/** The last rendering of each diagram. Most passes change nothing in it, and visitors share it. */
const renderings = new WeakMap<Diagram, Rendered & { readonly key: string }>();

function renderOnce(scene: Scene, id: string, near: string | undefined): Rendered {
  const key = JSON.stringify([id, near, scene.boxes, scene.holds]);
  const last = renderings.get(scene.diagram);
  if (last?.key === key) return last;
  const rendered = { key, drawing: drawScene(scene, id, near), list: listScene(scene, id, near) };
  renderings.set(scene.diagram, rendered);
  return rendered;
}

/** The whole graph also names what fails, which may be scrolled out of sight. */
function renderCounts({ states, pathTo }: Figure, { outline, near }: GraphView): PageNode {
  const keys = outline.items.map(({ key }) => key).filter((key) => key !== OTHER_TEAM);
  const failing = near === undefined ? keys.filter((key) => states.toneOf(key) === "bad") : [];
  const links = joinFirst(failing, FAILING_NAMES_MAX, (key) =>
    html.a({ href: pathTo({ near: key }) }, states.describe(key).name),
  );
  return html.ul(
    { class: "graph-counts" },
    countTones(keys.map(states.toneOf)).map(([tone, words]) =>
      html.li({ "data-tone": tone }, words, tone === "bad" && failing.length > 0 && [": ", links]),
    ),
  );
}

function renderPager(
  { title, states, pathTo }: Figure,
  { near, unfolded }: GraphView,
): ElementContent {
  if (near === undefined && unfolded === undefined) return undefined;
  const { keys = [], start = 0 } = unfolded ?? {};
  const [previous, next] = [keys[start - PAGE_SIZE], keys[start + PAGE_SIZE]];
  return html.nav(
    { class: "graph-pager", "aria-label": `Parts of ${title}` },
    joinWithSpaces(
      near !== undefined && html.span("Neighbours of ", html.strong(states.describe(near).name)),
      html.a({ href: pathTo({}) }, "Show all"),
      keys.length > PAGE_SIZE &&
        html.span(`${start + 1} to ${Math.min(start + PAGE_SIZE, keys.length)} of ${keys.length}`),
      previous !== undefined && html.a({ href: pathTo({ near, focus: previous }) }, "Previous"),
      next !== undefined && html.a({ href: pathTo({ near, focus: next }) }, "Next"),
    ),
  );
}

function renderOmissions({ outline, diagram }: GraphView, noun: string): ElementContent {
  const { boxOf, omittedCount } = diagram;
  const surplus = outline.items.length - boxOf.size;
  return [
    surplus > 0 && hint(`No room for ${countText(surplus, `more failing or holding ${noun}`)}.`),
    omittedCount > 0 &&
      hint(
        `Not drawn: ${countText(omittedCount, "arrow")}. Open the neighbours of a box to see its own.`,
      ),
  ];
}

function renderLegend(): PageNode {
  return html.ul(
    { class: "graph-legend", "aria-hidden": "true" },
    html.li({ "data-line": "structure" }, "comes before"),
    html.li({ "data-line": "gate" }, "dependency"),
    html.li({ "data-line": "holds" }, "holds a change"),
  );
}

/** Each button has the key that does the same (`page/graph-zoom.ts`). */
const ZOOM_BUTTONS = [
  { key: "-", text: "−", label: "Zoom out" },
  { key: "0", text: "Fit", label: "Fit the whole graph" },
  { key: "+", text: "+", label: "Zoom in" },
] as const;

function renderZoom({ id, title }: Figure): PageNode {
  return html.div(
    { id: `${id}-zoom`, class: "graph-zoom", role: "group", "aria-label": `Zoom of ${title}` },
    ZOOM_BUTTONS.map(({ key, text, label }) =>
      html.button(
        {
          class: "button",
          type: "button",
          "data-zoom": key,
          "aria-label": label,
          title: `${label} (${key})`,
        },
        text,
      ),
    ),
  );
}
