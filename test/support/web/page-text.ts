import { Memos } from "../../../src/core/model/base/memoize.ts";
import type { PageDocument } from "../../../src/core/report/page-document.ts";
import type { PageChild, PageNode } from "../../../src/web/html/node.ts";
import { renderHtml } from "../../../src/web/html/serializer.ts";
import { renderRoute } from "../../../src/web/views/page.ts";
import { HOME, type Route } from "../../../src/web/views/route.ts";
import { NOW_MS } from "../documents/status-builder.ts";

/** The main element of a route. */
export function renderPage(document: PageDocument, route: Route = HOME): PageNode {
  return renderRoute(document, route, new Memos()).main;
}

/** The main element of a tab of the document's first stack. */
export function renderStackPage(document: PageDocument, tab?: string): PageNode {
  return renderPage(document, { kind: "stack", name: document.stacks[0]?.status.name ?? "", tab });
}

/** Elements that are rendered on their own line. */
const BLOCK_TAGS: ReadonlySet<string> = new Set([
  "p",
  "li",
  "dt",
  "dd",
  "div",
  "h2",
  "h3",
  "h4",
  "summary",
  "header",
  "dl",
  "label",
  "th",
  "td",
]);

/** The visible text, one line per block, without graphics. */
export function pageLines(node: PageNode): readonly string[] {
  return textOf(node)
    .split("\n")
    .map((line) => line.replaceAll(/\s+/g, " ").trim())
    .filter((line) => line !== "");
}

function textOf(child: PageChild): string {
  if (typeof child === "string") return child;
  // `kept` is the id of an unchanged element, which a page update does not send again.
  if ("kept" in child) return `(kept ${child.kept})`;
  if (child.tag === "time") return renderHtml(child, NOW_MS).replaceAll(/<[^>]*>/g, "");
  const childrenText = child.children.map(textOf).join("");
  return BLOCK_TAGS.has(child.tag) ? `\n${childrenText}\n` : childrenText;
}

/** The targets of the links, in document order. */
export function linkTargets(node: PageChild): readonly string[] {
  if (typeof node === "string" || "kept" in node) return [];
  return node.tag === "a" ? [node.attributes["href"] ?? ""] : node.children.flatMap(linkTargets);
}

/** The elements with the CSS class `name`, in document order. */
export function withClass(node: PageNode, name: string): readonly PageNode[] {
  const selfMatch = (node.attributes["class"] ?? "").split(" ").includes(name) ? [node] : [];
  const descendantMatches = node.children.flatMap((child) =>
    typeof child === "string" || "kept" in child ? [] : withClass(child, name),
  );
  return [...selfMatch, ...descendantMatches];
}
