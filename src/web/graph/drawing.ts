import { elementId } from "../html/elements.ts";
import { DECORATIVE } from "../html/icon.ts";
import type { ElementContent, PageNode } from "../html/node.ts";
import { drawFold, drawSingle, heightOf, svg } from "./boxes.ts";
import { LABEL, type LineRoute, layOut } from "./layout.ts";
import type { Scene } from "./scene.ts";
import { fitText, measureText, wrapText } from "./text-fitting.ts";

/** A wider drawing scrolls, because its text would be too small if it shrank to fit. */
const SHRINKING_WIDTH_MAX = 1800;
const SCROLLING_SCALE = 0.8;
const LABEL_SIZE = 11;
const LABEL_ROW_HEIGHT = 14;

/**
 * Draws a scene as SVG. Screen readers get the list instead.
 *
 * @param id Unique in the page.
 */
export function drawScene(scene: Scene, id: string, pinned: ReadonlySet<string>): PageNode {
  const { diagram, boxes, reasons } = scene;
  const heights = diagram.boxes.map(heightOf);
  const { width, height, corners, routes } = layOut({
    heights,
    lines: diagram.lines.map(({ from, to, gate }) => ({ from, to, hasLabel: gate !== "" })),
  });
  const lines = diagram.lines.flatMap((line, index) => {
    const route = routes[index];
    return route === undefined ? [] : [{ ...line, ...route, reason: reasons[index] ?? "" }];
  });
  const drawnBoxes = boxes.map((box, index) => {
    const { x = 0, y = 0 } = corners[index] ?? {};
    const own = lines.filter(({ from, to }) => from === index || to === index);
    const isExplained = own.some(({ to, gate, reason }) => to === index && gate && reason);
    return svg(
      "g",
      {
        id: elementId("box", id, box.key),
        class: "rows" in box ? "graph-box graph-fold" : "graph-box",
        "data-tone": box.tone,
        "data-pinned": pinned.size === 1 && pinned.has(box.key) ? "" : undefined,
      },
      // The style sheet shows these copies of its lines while the pointer is on the box.
      own.map(({ curve }) => svg("path", { class: "graph-trace", d: curve })),
      svg(
        "g",
        { transform: `translate(${x} ${y})` },
        "rows" in box
          ? drawFold(box, heights[index] ?? 0)
          : drawSingle(box, isExplained && box.tone === "held"),
      ),
    );
  });
  // Lines that end at the same box overlap, and one that holds must be on top.
  const holdingLast = lines.toSorted((a, b) => Number(a.reason !== "") - Number(b.reason !== ""));
  const scale = width > SHRINKING_WIDTH_MAX ? SCROLLING_SCALE : 1;
  return svg(
    "svg",
    {
      class: scale === 1 ? "graph-drawing graph-shrinks" : "graph-drawing",
      viewBox: `0 0 ${width} ${height}`,
      width: Math.round(width * scale),
      height: Math.round(height * scale),
      ...DECORATIVE,
    },
    svg("g", { id: `${id}-lines` }, holdingLast.map(drawLine)),
    drawnBoxes,
    svg("g", { id: `${id}-labels` }, lines.map(drawLabel)),
  );
}

interface DrawnLine extends LineRoute {
  readonly gate: string;
  readonly reason: string;
}

function drawLine({ curve, arrow, gate, reason }: DrawnLine): PageNode {
  const kind = gate === "" ? "structure" : "gate";
  return svg(
    "g",
    { class: "graph-line", "data-line": reason === "" ? kind : "holds" },
    reason !== "" && svg("title", {}, reason),
    svg("path", { d: curve }),
    svg("path", { class: "graph-arrow", d: arrow }),
  );
}

/** The name of an open gate, or the reason why it holds. */
function drawLabel({ label: { x, y }, gate, reason }: DrawnLine): ElementContent {
  if (gate === "") return undefined;
  const room = LABEL.width - 12;
  const gateText = fitText(gate, LABEL_SIZE, room - 8);
  const reasonRows = reason === "" ? [] : wrapText(reason, LABEL_SIZE, room, 3);
  const rows = reasonRows.length < 3 ? [gateText, ...reasonRows] : reasonRows;
  const width = reason === "" ? measureText(gateText, LABEL_SIZE) + 16 : LABEL.width;
  const height = rows.length * LABEL_ROW_HEIGHT + (reason === "" ? 6 : 8);
  const firstY = y + 4 - ((rows.length - 1) * LABEL_ROW_HEIGHT) / 2;
  return svg(
    "g",
    { class: "graph-label", "data-tone": reason === "" ? undefined : "held" },
    svg("title", {}, reason === "" ? gate : `${gate}: ${reason}`),
    svg("rect", { x: x - width / 2, y: y - height / 2, width, height, rx: reason === "" ? 10 : 7 }),
    rows.map((row, index) => {
      const isGate = index < rows.length - reasonRows.length;
      const at = { x, y: firstY + index * LABEL_ROW_HEIGHT };
      return svg("text", { class: isGate ? "graph-gate" : undefined, ...at }, row);
    }),
  );
}
