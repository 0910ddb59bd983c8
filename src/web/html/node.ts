import { cutAt, escapeInvisibleCharacters } from "../../core/model/base/text.ts";

/**
 * A virtual DOM element. The server renders it as HTML, and the browser patches its DOM to match.
 * Elements are matched between frames (versions of the page) by `id`, or else by position.
 */
export interface PageNode {
  readonly tag: string;
  readonly attributes: Readonly<Record<string, string>>;
  readonly children: readonly PageChild[];
}

/** A reference to an element that is unchanged since the previous frame. */
export interface UnchangedNode {
  /** The `id` of the element that the browser keeps as it is. */
  readonly kept: string;
}

export type PageChild = string | PageNode | UnchangedNode;

/** The content of an element. `undefined` and `false` are skipped, and lists are flattened. */
export type ElementContent = string | PageNode | undefined | false | readonly ElementContent[];

export type Attributes = Readonly<Record<string, string | undefined>>;

/** Length limits in characters. `/status.json` has the full text. */
const TEXT_MAX = 300;
const ATTRIBUTE_MAX = 4000;

/**
 * Creates a node. Always use this function, because it truncates text and escapes invisible and
 * bidirectional characters.
 *
 * @param attributes Those that are `undefined` are left out.
 */
export function element(
  tag: string,
  attributes: Attributes,
  ...content: readonly ElementContent[]
): PageNode {
  const definedAttributes = Object.entries(attributes).flatMap(
    ([name, value]): [string, string][] =>
      value === undefined ? [] : [[name, boundedText(value, ATTRIBUTE_MAX)]],
  );
  const children = joinTexts(content.flatMap(childrenOf));
  return { tag, attributes: Object.fromEntries(definedAttributes), children };
}

/** Merges adjacent texts, as an HTML parser does. */
function joinTexts(children: readonly PageChild[]): readonly PageChild[] {
  const joined: PageChild[] = [];
  for (const child of children) {
    const last = joined.at(-1);
    if (typeof child === "string" && typeof last === "string") joined.splice(-1, 1, last + child);
    else joined.push(child);
  }
  return joined;
}

/** Joins parts with spaces, so that they stay apart without the style sheet. */
export function joinWithSpaces(...parts: readonly ElementContent[]): ElementContent {
  return joinWith(" ", parts);
}

/** Joins the defined parts with a separator. */
export function joinWith(
  separator: ElementContent,
  parts: readonly ElementContent[],
): ElementContent {
  return parts
    .filter((part) => part !== undefined && part !== false)
    .flatMap((part, index) => (index === 0 ? [part] : [separator, part]));
}

function childrenOf(content: ElementContent): readonly PageChild[] {
  if (content === undefined || content === false || content === "") return [];
  if (typeof content === "string") return [boundedText(content, TEXT_MAX)];
  return isNode(content) ? [content] : content.flatMap(childrenOf);
}

function isNode(content: PageNode | readonly ElementContent[]): content is PageNode {
  return "tag" in content;
}

function boundedText(text: string, lengthMax: number): string {
  if (text.length <= lengthMax) return escapeInvisibleCharacters(text);
  return `${escapeInvisibleCharacters(cutAt(text, lengthMax))} (${text.length} characters)`;
}
