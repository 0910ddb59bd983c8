import { dequal } from "dequal";
import type { PageDocument } from "../../core/report/page-document.ts";
import type { PageChild, PageNode } from "../html/node.ts";
import { renderPage, summarizePage } from "../views/page.ts";

/** One rendering of the page. */
export interface Frame {
  /** An id that is unique even across restarts of the agent. */
  readonly id: string;
  readonly title: string;
  readonly document: PageDocument;
  readonly main: PageNode;
}

export interface FrameSeries {
  readonly frame: () => Frame;
  /**
   * Renders the page again.
   * @returns The previous frame, or `undefined` if the page has not changed.
   */
  readonly advance: () => Frame | undefined;
}

/** Creates a series of frames in which each differs from the one before. */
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
 * Reduces a frame for a client that has the previous one. An element with an `id` is replaced by a
 * reference if its content and parent are unchanged.
 */
export function shrinkFrame(before: PageNode, next: PageNode): PageNode {
  const known = new Map<string, PageNode>();
  indexById(before, { known, parent: "" });
  return shrinkNode(next, { known, parent: "" });
}

interface ShrinkContext {
  /** The elements of the previous frame, by parent id and id. */
  readonly known: Map<string, PageNode>;
  /** The `id` of the nearest ancestor that has one. */
  readonly parent: string;
}

function indexById(node: PageNode, context: ShrinkContext): void {
  const { known, parent } = context;
  const { id } = node.attributes;
  if (id !== undefined) known.set(nodeKey(parent, id), node);
  for (const child of node.children) {
    if (isNode(child)) indexById(child, { known, parent: id ?? parent });
  }
}

function shrinkNode(node: PageNode, { known, parent }: ShrinkContext): PageNode {
  const below = { known, parent: node.attributes["id"] ?? parent };
  return { ...node, children: node.children.map((child) => shrinkChild(child, below)) };
}

function shrinkChild(child: PageChild, context: ShrinkContext): PageChild {
  if (!isNode(child)) return child;
  const { id } = child.attributes;
  const { known, parent } = context;
  if (id === undefined) return shrinkNode(child, context);
  const before = known.get(nodeKey(parent, id));
  if (before === undefined || !dequal(before, child)) return shrinkNode(child, context);
  return { kept: id };
}

function nodeKey(parent: string, id: string): string {
  return `${parent} ${id}`;
}

function isNode(child: PageChild): child is PageNode {
  return typeof child !== "string" && "tag" in child;
}
