import { type Attributes, type ElementContent, element, type PageNode } from "./node.ts";

type Tag = (first?: Attributes | ElementContent, ...content: readonly ElementContent[]) => PageNode;

function tag(name: string): Tag {
  return (first, ...content) =>
    isAttributes(first) ? element(name, first, content) : element(name, {}, first, content);
}

function isAttributes(value: Attributes | ElementContent): value is Attributes {
  return typeof value === "object" && !Array.isArray(value) && !("tag" in value);
}

/** `element` for the common tags, with optional attributes: `html.li(html.a({ href }, name))`. */
export const html = {
  a: tag("a"),
  button: tag("button"),
  code: tag("code"),
  dd: tag("dd"),
  details: tag("details"),
  div: tag("div"),
  dl: tag("dl"),
  dt: tag("dt"),
  form: tag("form"),
  h2: tag("h2"),
  h3: tag("h3"),
  header: tag("header"),
  input: tag("input"),
  label: tag("label"),
  li: tag("li"),
  nav: tag("nav"),
  ol: tag("ol"),
  p: tag("p"),
  section: tag("section"),
  small: tag("small"),
  span: tag("span"),
  strong: tag("strong"),
  summary: tag("summary"),
  table: tag("table"),
  tbody: tag("tbody"),
  td: tag("td"),
  th: tag("th"),
  thead: tag("thead"),
  tr: tag("tr"),
  ul: tag("ul"),
};
