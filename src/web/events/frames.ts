import { dequal } from "dequal";
import type { PageDocument } from "../../core/report/page-document.ts";
import type { PageChild, PageNode } from "../html/node.ts";
import { renderPage, summarizePage } from "../views/page.ts";

/** The page at one moment. */
export interface Frame {
  /** Unlike that of every other frame, also of an agent that ran before. */
  readonly id: string;
  readonly title: string;
  readonly document: PageDocument;
  readonly main: PageNode;
}

export interface FrameSeries {
  readonly frame: () => Frame;
  /** Renders again. @returns the frame that was the newest until now; `undefined` when nothing changed on the page. */
  readonly advance: () => Frame | undefined;
}

/** Frames of the page one after another; two in a row are never alike. */
export function openFrameSeries(read: () => PageDocument, startedAtMs: number): FrameSeries {
  let count = 0;
  let frame = render();
  function render(): Frame {
    const document = read();
    return {
      id: `${startedAtMs.toString(36)}-${count}`,
      title: `${summarizePage(document)} – Lockstep`,
      document,
      main: renderPage(document),
    };
  }
  return {
    frame: () => frame,
    advance() {
      const before = frame;
      count += 1;
      frame = render();
      if (!dequal(before.main, frame.main)) return before;
      frame = { ...before, document: frame.document };
      return undefined;
    },
  };
}

/**
 * A frame as it is sent to somebody who has the one before: elements with an `id` that are as they were, and where they
 * were, are only named. Keeps what goes over the wire near to what changed.
 */
export function shrinkFrame(before: PageNode, next: PageNode): PageNode {
  const known = new Map<string, PageNode>();
  noteIdentified(before, { known, parent: "" });
  return shrinkNode(next, { known, parent: "" });
}

interface Shrinking {
  /** The elements of the frame before, by place. */
  readonly known: Map<string, PageNode>;
  /** The nearest `id` above. */
  readonly parent: string;
}

function noteIdentified(node: PageNode, shrinking: Shrinking): void {
  const { known, parent } = shrinking;
  const { id } = node.attributes;
  if (id !== undefined) known.set(placeOf(parent, id), node);
  for (const child of node.children) {
    if (isNode(child)) noteIdentified(child, { known, parent: id ?? parent });
  }
}

function shrinkNode(node: PageNode, { known, parent }: Shrinking): PageNode {
  const below = { known, parent: node.attributes["id"] ?? parent };
  return { ...node, children: node.children.map((child) => shrinkChild(child, below)) };
}

function shrinkChild(child: PageChild, shrinking: Shrinking): PageChild {
  if (!isNode(child)) return child;
  const { id } = child.attributes;
  const { known, parent } = shrinking;
  if (id === undefined) return shrinkNode(child, shrinking);
  const before = known.get(placeOf(parent, id));
  if (before === undefined || !dequal(before, child)) return shrinkNode(child, shrinking);
  return { kept: id };
}

function placeOf(parent: string, id: string): string {
  return `${parent} ${id}`;
}

function isNode(child: PageChild): child is PageNode {
  return typeof child !== "string" && "tag" in child;
}
