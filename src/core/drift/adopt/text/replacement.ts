import { isScalar, isSeq, Scalar } from "yaml";
import { isJsonList, type Json } from "../../../model/object/json.ts";
import type { OpenText } from "./document.ts";
import {
  columnOfMembers,
  isBlockCollection,
  isBlockScalar,
  isFlow,
  type NodeInParent,
  prefixEnd,
  type Span,
  spanOf,
} from "./nodes.ts";
import {
  flowFormatOf,
  isBlock,
  literalOf,
  type Quotes,
  quotesIn,
  renderBlock,
  renderFlow,
  renderFlowMember,
  renderMember,
  renderScalar,
} from "./rendering.ts";
import { beforeBreak, indented, lineEnd, lineStart, type Splice } from "./text-lines.ts";

/**
 * Replaces a node's value and keeps its anchor, tag and surrounding comments. Returns no splices if
 * the node has no position in the text.
 */
export function replaceNode(located: NodeInParent, value: Json, open: OpenText): readonly Splice[] {
  const { node, written, isInFlow } = located;
  const span = spanOf(open.text, node);
  const lead = written === undefined ? undefined : prefixEnd(written);
  if (isInFlow || (isFlow(node) && node.items.length > 0)) {
    const text = renderFlow(value, { ...flowFormatOf(open, node), quotes: quotesOf(node) });
    if (span !== undefined) return [{ ...span, text }];
    return lead === undefined ? [] : [{ start: lead, end: lead, text: ` ${text}` }];
  }
  if (lead === undefined) return [];
  const old: OldNode = { ...located, span, lead };
  const lines = linesOf(old, value, open);
  return lines === undefined
    ? replaceInline(old, inlineText(node, value, open), open.text)
    : replaceWithLines(old, lines, open);
}

/** Replaces an alias with a map that merges it and overrides one key. */
export function overrideAlias(
  located: NodeInParent,
  member: { readonly key: string; readonly value: Json },
  open: OpenText,
): readonly Splice[] {
  const { node, written, isInFlow } = located;
  const span = spanOf(open.text, node);
  const lead = written === undefined ? undefined : prefixEnd(written);
  if (span === undefined) return [];
  const merge = `<<: ${open.text.slice(span.start, span.end)}`;
  if (isInFlow) {
    const put = renderFlowMember(member.key, member.value, flowFormatOf(open, node));
    return [{ ...span, text: `{${merge}, ${put}}` }];
  }
  if (lead === undefined) return [];
  const old: OldNode = { ...located, span, lead };
  const format = { ...open.style, quotes: quotesIn(open) };
  const lines = [merge, ...renderMember(member.key, member.value, format)];
  return replaceWithLines(
    old,
    { head: "", lines: indented(lines, columnOfLines(old, {}, open)) },
    open,
  );
}

interface OldNode extends NodeInParent {
  readonly span: Span | undefined;
  /** The offset after the node's colon or dash, anchor and tag. */
  readonly lead: number;
}

interface Lines {
  /** The block scalar header (`|` or `|-`) that follows the key or dash, if any. */
  readonly head: string;
  readonly lines: readonly string[];
}

/** Renders a value as lines below its key or dash. Returns `undefined` if it is written inline. */
function linesOf(old: OldNode, value: Json, open: OpenText): Lines | undefined {
  const column = columnOfLines(old, value, open);
  if (isBlock(value)) {
    const format = { ...open.style, quotes: quotesIn(open) };
    return { head: "", lines: indented(renderBlock(value, format), column) };
  }
  // A double-quoted string stays on one line. So does a value with comments above it, which a block
  // scalar would absorb.
  const isOneLine =
    !open.style.hasBlockTexts ||
    quotesOf(old.node) === "double" ||
    leadingCommentsEnd(old, open.text) !== undefined;
  const [head, ...lines] = isOneLine ? [] : (literalOf(value, column) ?? []);
  return head === undefined ? undefined : { head: ` ${head}`, lines };
}

function columnOfLines({ node, parent, span }: OldNode, value: Json, open: OpenText): number {
  const { style, text } = open;
  if (isBlockScalar(node) && !isBlock(value) && span !== undefined) {
    const indentation = /\n( +)\S/.exec(text.slice(span.start, span.end));
    if (indentation?.[1] !== undefined) return indentation[1].length;
  }
  const column = columnOfMembers(text, parent);
  if (isSeq(parent)) return column + 2;
  return column + (isJsonList(value) ? style.dashIndent : style.indent);
}

function inlineText(node: unknown, value: Json, open: OpenText): string {
  if (typeof value === "object" && value !== null) return JSON.stringify(value);
  const quotes = quotesOf(node);
  return renderScalar(value, {
    quotes: quotes === "none" ? quotesIn(open) : quotes,
    isInFlow: false,
  });
}

function quotesOf(node: unknown): Quotes {
  if (!isScalar(node)) return "none";
  if (node.type === Scalar.QUOTE_DOUBLE) return "double";
  return node.type === Scalar.QUOTE_SINGLE ? "single" : "none";
}

/**
 * Replaces a node with a one-line value. Comments after the key or after the old value are kept.
 */
function replaceInline(old: OldNode, put: string, text: string): readonly Splice[] {
  const { span, lead } = old;
  if (span === undefined) return [{ start: lead, end: lead, text: ` ${put}` }];
  if (!isBelow(old, text)) return [{ ...span, text: put }];
  const head: Splice = { start: lead, end: lead, text: ` ${put}` };
  const kept = leadingCommentsEnd(old, text);
  if (kept === undefined) return [head, { start: lineEnd(text, lead), end: span.end, text: "" }];
  // A trailing comment on the last line ends up below the leading comments.
  const to = lineEnd(text, span.end);
  const comment = text.slice(span.end, to).trimStart();
  if (comment === "") return [head, { start: kept, end: to, text: "" }];
  return [head, { start: span.start, end: to, text: comment }];
}

/** The end of the comments between a key or dash and its nested block, if there are any. */
function leadingCommentsEnd(old: OldNode, text: string): number | undefined {
  const { span, lead } = old;
  if (span === undefined || !isBelow(old, text)) return undefined;
  const end = beforeBreak(text, lineStart(text, span.start));
  return text.slice(lineEnd(text, lead), end).includes("#") ? end : undefined;
}

function replaceWithLines(old: OldNode, { head, lines }: Lines, open: OpenText): readonly Splice[] {
  const { span, lead } = old;
  const { text } = open;
  const below = lines.map((line) => open.style.eol + line).join("");
  if (span !== undefined && isBelow(old, text)) {
    // Remove a trailing comment that would become part of the block scalar.
    const to = head === "" ? span.end : lineEnd(text, span.end);
    return [
      { start: lead, end: lead, text: head },
      { start: leadingCommentsEnd(old, text) ?? lineEnd(text, lead), end: to, text: below },
    ];
  }
  const end = span?.end ?? lead;
  if (isSeq(old.parent) && head === "") {
    return [{ start: lead, end, text: ` ${below.trimStart()}` }];
  }
  return [
    { start: lead, end, text: head },
    { start: lineEnd(text, end), end: lineEnd(text, end), text: below },
  ];
}

/** Whether a map or list starts on a line below its key or dash. */
function isBelow({ node, span, lead }: OldNode, text: string): boolean {
  return isBlockCollection(node) && (span?.start ?? 0) > lineEnd(text, lead);
}
