import type { PageChild, PageNode, UnchangedNode } from "../html/node.ts";

const SVG_NAMESPACE = "http://www.w3.org/2000/svg";

/** Attributes that the user controls. The server sets only their initial values. */
const USER_ATTRIBUTES: ReadonlySet<string> = new Set(["open", "checked"]);
/** Marks content that the script owns, and prefixes the attributes that it sets. */
const SCRIPT_ATTRIBUTE = "data-script";

/**
 * Patches the main element to match a frame (a version of the page). Existing elements are reused,
 * so focus, scroll positions, selections and open details survive. Text is never parsed as HTML.
 */
export function patchMain(main: HTMLElement, node: PageNode): void {
  const focused = document.activeElement;
  const focusedId = focused?.closest("[id]")?.id ?? "";
  patchElement(main, node);
  if (focused === null || focused.isConnected) return;
  // The focused element was removed. Focus the summary of the card or section that it was in, which
  // may have been rebuilt, or else the main element.
  const focusTarget = document.getElementById(focusedId)?.querySelector("summary") ?? main;
  focusTarget.focus({ preventScroll: true });
}

function patchElement(target: Element, node: PageNode): void {
  patchAttributes(target, node.attributes);
  // The script owns the content of these elements: ages and match counts.
  if ("data-age" in node.attributes || SCRIPT_ATTRIBUTE in node.attributes) return;
  patchChildren(target, node.children);
}

function patchAttributes(target: Element, wantedAttributes: PageNode["attributes"]): void {
  for (const { name } of Array.from(target.attributes)) {
    const isClientControlled = USER_ATTRIBUTES.has(name) || name.startsWith(SCRIPT_ATTRIBUTE);
    if (!isClientControlled && !(name in wantedAttributes)) target.removeAttribute(name);
  }
  for (const [name, value] of Object.entries(wantedAttributes)) {
    if (USER_ATTRIBUTES.has(name)) continue;
    if (target.getAttribute(name) !== value) target.setAttribute(name, value);
  }
}

/** Patches an element's children, matching them by id, or else by position. */
function patchChildren(target: Element, children: readonly PageChild[]): void {
  removeObsoleteChildren(target, children);
  let cursor = target.firstChild;
  for (const child of children) {
    const existing = findMatch(target, cursor, child);
    const domNode = existing ?? buildChild(child, target);
    if (domNode === undefined) continue;
    if (domNode === cursor) cursor = cursor.nextSibling;
    else placeBefore(target, domNode, cursor);
    if (existing !== undefined) patchChild(existing, child);
  }
  while (cursor !== null) {
    const nextSibling: ChildNode | null = cursor.nextSibling;
    cursor.remove();
    cursor = nextSibling;
  }
}

function removeObsoleteChildren(target: Element, children: readonly PageChild[]): void {
  const wantedIds = new Set(children.flatMap((child) => idOf(child) ?? []));
  for (const child of Array.from(target.children)) {
    if (child.id !== "" && !wantedIds.has(child.id)) child.remove();
  }
}

function idOf(child: PageChild): string | undefined {
  if (typeof child === "string") return undefined;
  // `kept` is the id of an element that has not changed since the previous frame.
  return "kept" in child ? child.kept : child.attributes["id"];
}

function findMatch(
  target: Element,
  cursor: ChildNode | null,
  child: PageChild,
): ChildNode | undefined {
  const id = idOf(child);
  if (id !== undefined) {
    const existing = document.getElementById(id);
    return existing !== null && existing.parentNode === target ? existing : undefined;
  }
  if (cursor === null) return undefined;
  if (typeof child === "string") return cursor instanceof Text ? cursor : undefined;
  return isReusableFor(cursor, child) ? cursor : undefined;
}

/** Whether `cursor` is an element without an id that has the same tag as `child`. */
function isReusableFor(cursor: ChildNode, child: PageNode | UnchangedNode): boolean {
  if ("kept" in child || !(cursor instanceof Element)) return false;
  return cursor.id === "" && cursor.localName === child.tag;
}

function patchChild(existing: ChildNode, child: PageChild): void {
  if (typeof child === "string") {
    if (existing.nodeValue !== child) existing.nodeValue = child;
  } else if (!("kept" in child) && existing instanceof Element) {
    patchElement(existing, child);
  }
}

/**
 * Inserts or moves a node. `moveBefore`, where the browser has it, keeps focus and scroll position.
 */
function placeBefore(target: Element, node: ChildNode, cursor: ChildNode | null): void {
  if (node.parentNode === target && typeof target.moveBefore === "function") {
    target.moveBefore(node, cursor);
  } else {
    target.insertBefore(node, cursor);
  }
}

function buildChild(child: PageChild, parent: Element): ChildNode | undefined {
  if (typeof child === "string") return document.createTextNode(child);
  // The element to keep is missing, so the server assumed a different previous frame. The next full
  // frame repairs the page.
  if ("kept" in child) return undefined;
  return buildElement(child, parent);
}

function buildElement(node: PageNode, parent: Element): Element {
  // Some tags, such as `a` and `title`, exist in both languages.
  const isSvg = node.tag === "svg" || parent.namespaceURI === SVG_NAMESPACE;
  const newElement = isSvg
    ? document.createElementNS(SVG_NAMESPACE, node.tag)
    : document.createElement(node.tag);
  for (const [name, value] of Object.entries(node.attributes)) newElement.setAttribute(name, value);
  for (const child of node.children) {
    const domNode = buildChild(child, newElement);
    if (domNode !== undefined) newElement.append(domNode);
  }
  return newElement;
}
