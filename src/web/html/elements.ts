import { createHash } from "node:crypto";
import { type IconName, icon } from "./icon.ts";
import { type ElementContent, element, joinWithSpaces, type PageNode } from "./node.ts";

/** A short, stable element `id` derived from arbitrary text. */
export function elementId(kind: string, ...texts: readonly string[]): string {
  const digest = createHash("sha256").update(JSON.stringify(texts)).digest("base64url");
  return `${kind}-${digest.slice(0, 16)}`;
}

/**
 * An age that the browser keeps current, with the exact time as its tooltip.
 *
 * @param at RFC 3339. Other text is shown as it is.
 */
export function timeElement(at: string): ElementContent {
  const atMs = Date.parse(at);
  if (Number.isNaN(atMs)) return at;
  const datetime = new Date(atMs).toISOString();
  return element("time", { datetime, title: utcText(atMs), "data-age": "" });
}

/** Formats a time in whole seconds: `2026-01-31 12:00:00 UTC`. */
export function utcText(atMs: number): string {
  return new Date(atMs)
    .toISOString()
    .replace("T", " ")
    .replace(/\.\d+Z$/, " UTC");
}

export function statusLink(): PageNode {
  return element("a", { href: "/status.json" }, "status.json");
}

/**
 * An item of a list, such as a drift or a pass: an icon, and paragraphs beside it. `tone` selects
 * the colour.
 */
export function entryElement(
  {
    id,
    iconName,
    tone,
  }: { readonly id?: string; readonly iconName: IconName; readonly tone: string },
  ...paragraphs: readonly ElementContent[]
): PageNode {
  const text = element("div", { class: "entry-text" }, paragraphs);
  return element("li", { id, "data-tone": tone }, icon(iconName), text);
}

/** The line of secondary details in an `entryElement`. */
export function entryDetails(...facts: readonly ElementContent[]): PageNode {
  return element("p", { class: "entry-facts" }, joinWithSpaces(...facts));
}
