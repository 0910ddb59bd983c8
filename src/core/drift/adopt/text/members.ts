import { type CST, isMap, type YAMLMap, type YAMLSeq } from "yaml";
import type { Json } from "../../../model/object/json.ts";
import type { OpenText } from "./document.ts";
import {
  columnOfMembers,
  endOf,
  itemEnd,
  itemStart,
  itemsOf,
  memberEnd,
  memberStart,
  membersOf,
  type Span,
  spanOf,
  startOf,
} from "./nodes.ts";
import {
  flowFormatOf,
  isBlock,
  quotesIn,
  renderFlow,
  renderFlowMember,
  renderItem,
  renderMember,
  renderMultilineFlow,
} from "./rendering.ts";
import {
  afterBreak,
  beforeBreak,
  beginsLine,
  columnOf,
  indented,
  lineEnd,
  lineStart,
  type Splice,
} from "./text-lines.ts";

/** Appends a member to a non-empty map, in the style of the existing members. */
export function addMember(
  map: YAMLMap,
  member: { readonly key: string; readonly value: Json },
  open: OpenText,
): readonly Splice[] {
  const { key, value } = member;
  const end = memberEnd(open.text, map, map.items.length - 1);
  if (end === undefined) return [];
  if (map.flow === true) {
    const format = flowFormatOf(open, map);
    const start = memberStart(map, map.items.length - 1);
    const put = renderFlowMember(key, value, format);
    const multiline = isMultiline(open.text, map, start)
      ? `${renderFlowMember(key, null, format).slice(0, -"null".length)}${multilineValue(value, map, open, start)}`
      : undefined;
    return addInFlow(
      map,
      { end, put: multiline ?? put, column: multilineColumn(open, map, start) },
      open,
    );
  }
  const lines = renderMember(key, value, { ...open.style, quotes: quotesIn(open) });
  return addLines(end, indented(lines, columnOfMembers(open.text, map)), open);
}

/** Inserts an item into a non-empty list at an index. */
export function addItem(
  seq: YAMLSeq,
  item: { readonly index: number; readonly value: Json },
  open: OpenText,
): readonly Splice[] {
  const { index, value } = item;
  if (index === 0) return addFirst(seq, value, open);
  const end = itemEnd(open.text, seq, index - 1);
  if (end === undefined) return [];
  if (seq.flow === true) {
    const start = itemStart(seq, index - 1);
    const put = isMultiline(open.text, seq, start)
      ? multilineValue(value, seq, open, start)
      : renderFlow(value, flowFormatOf(open, seq));
    return addInFlow(seq, { end, put, column: multilineColumn(open, seq, start) }, open);
  }
  const lines = renderItem(value, { ...open.style, quotes: quotesIn(open) });
  return addLines(end, indented(lines, columnOfMembers(open.text, seq)), open);
}

function addFirst(seq: YAMLSeq, value: Json, open: OpenText): readonly Splice[] {
  const { text, style } = open;
  const start = itemStart(seq, 0);
  if (start === undefined) return [];
  if (seq.flow === true) {
    const format = flowFormatOf(open, seq);
    const column = multilineColumn(open, seq, start);
    const gap = column === undefined ? format.space : style.eol + " ".repeat(column);
    return [{ start, end: start, text: `${renderFlow(value, format)},${gap}` }];
  }
  const lines = renderItem(value, { ...style, quotes: quotesIn(open) });
  const column = columnOf(text, start);
  const [first = "", ...rest] = lines;
  const put = [first, ...indented(rest, column), ""].join(style.eol) + " ".repeat(column);
  return [{ start, end: start, text: put }];
}

function addLines(
  end: number,
  lines: readonly string[],
  { text, style }: OpenText,
): readonly Splice[] {
  const at = lineEnd(text, end);
  return [{ start: at, end: at, text: lines.map((line) => style.eol + line).join("") }];
}

/**
 * Inserts text after a member of a flow collection. If that member has a trailing comment, the
 * comma goes before the comment and the new text after it.
 */
function addInFlow(
  node: YAMLMap | YAMLSeq,
  {
    end,
    put,
    column,
  }: { readonly end: number; readonly put: string; readonly column: number | undefined },
  open: OpenText,
): readonly Splice[] {
  const { text, style } = open;

  const { space } = flowFormatOf(open, node);
  if (column === undefined) return [{ start: end, end, text: `,${space}${put}` }];
  const line = style.eol + " ".repeat(column) + put;
  const rest = text.slice(end, lineEnd(text, end));
  if (!/^[ \t]*#/.test(rest)) return [{ start: end, end, text: `,${line}` }];
  const at = end + rest.length;
  return [
    { start: end, end, text: "," },
    { start: at, end: at, text: line },
  ];
}

/** Whether a flow collection has its members on separate lines. */
function isMultiline(text: string, node: YAMLMap | YAMLSeq, start: number | undefined): boolean {
  const span = spanOf(text, node);
  return (
    start !== undefined &&
    span !== undefined &&
    lineStart(text, start) > span.start &&
    beginsLine(text, start)
  );
}

function multilineColumn(
  { text }: OpenText,
  node: YAMLMap | YAMLSeq,
  start: number | undefined,
): number | undefined {
  return start !== undefined && isMultiline(text, node, start) ? columnOf(text, start) : undefined;
}

function multilineValue(value: Json, map: YAMLMap | YAMLSeq, open: OpenText, start = 0): string {
  const format = flowFormatOf(open, map);
  if (!format.isJson || !isBlock(value)) return renderFlow(value, format);
  const column = columnOf(open.text, start);
  return renderMultilineFlow(value, { indent: open.style.indent, column, eol: open.style.eol });
}

/**
 * Removes a map member or list item, including its lines and any trailing comment. It must not be
 * the only one.
 */
export function removeMember(
  node: YAMLMap | YAMLSeq,
  index: number,
  open: OpenText,
): readonly Splice[] {
  const start = startOf(node, index);
  const end = endOf(open.text, node, index);
  if (start === undefined || end === undefined) return [];
  return node.flow === true
    ? removeInFlow(node, { index, start, end }, open.text)
    : removeLines(node, { index, start, end }, open.text);
}

interface Member extends Span {
  readonly index: number;
}

function removeLines(
  node: YAMLMap | YAMLSeq,
  { index, start, end }: Member,
  text: string,
): readonly Splice[] {
  const to = lineEnd(text, end);
  if (beginsLine(text, start)) {
    return [{ start: lineStart(text, start), end: afterBreak(text, to), text: "" }];
  }
  // The member shares its line with a list dash, so the next member moves up beside the dash.
  const next = startOf(node, index + 1);
  if (next === undefined) return [];
  const hasComment = tokensBefore(node, index + 1).some(({ type }) => type === "comment");
  const dashEnd = text.slice(0, start).trimEnd().length;
  return [hasComment ? { start: dashEnd, end: to, text: "" } : { start, end: next, text: "" }];
}

function removeInFlow(
  node: YAMLMap | YAMLSeq,
  { index, start, end }: Member,
  text: string,
): readonly Splice[] {
  const comma = tokensBefore(node, index).find(({ type }) => type === "comma");
  const next = startOf(node, index + 1);
  const ownEnd =
    end +
    (/^[ \t]*,?[ \t]*(?:#[^\r\n]*)?/.exec(text.slice(end, lineEnd(text, end)))?.[0] ?? "").length;
  if (comma === undefined) return removeFirst({ start, ownEnd, next }, text);
  // Keep the trailing comment of the previous member.
  const comment = tokensBefore(node, index).findLast(({ type }) => type === "comment");
  if (comment === undefined) return [{ start: comma.offset, end, text: "" }];
  const commentEnd = comment.offset + comment.source.length;
  // Keep the line break if more text follows, or that text would become part of the comment.
  const isLast = ownEnd === lineEnd(text, ownEnd);
  const own: Splice = { start: isLast ? commentEnd : start, end: ownEnd, text: "" };
  return next === undefined
    ? [{ start: comma.offset, end: comma.offset + 1, text: "" }, own]
    : [own];
}

/** Removes the first member of a flow collection. Comments before the second member are kept. */
function removeFirst(
  first: { readonly start: number; readonly ownEnd: number; readonly next: number | undefined },
  text: string,
): readonly Splice[] {
  const { start, ownEnd, next } = first;
  const hasComment = next === undefined || text.slice(ownEnd, next).includes("#");
  if (!hasComment) return [{ start, end: next, text: "" }];
  return beginsLine(text, start) && ownEnd === lineEnd(text, ownEnd)
    ? [{ start: lineStart(text, start), end: afterBreak(text, ownEnd), text: "" }]
    : [{ start, end: ownEnd, text: "" }];
}

/**
 * Removes the only member of a flow collection and keeps the comments in it. Returns `undefined` if
 * there are none to keep.
 */
export function removeOnlyInFlow(
  node: YAMLMap | YAMLSeq,
  { text }: OpenText,
): readonly Splice[] | undefined {
  const [span, start, end] = [spanOf(text, node), startOf(node, 0), endOf(text, node, 0)];
  if (node.flow !== true || !span || start === undefined || end === undefined) return undefined;
  const splices = removeInFlow(node, { index: 0, start, end }, text);
  const [first = span] = splices;
  const unresolved = text.slice(span.start, first.start) + text.slice(first.end, span.end);
  return unresolved.includes("#") ? splices : undefined;
}

function tokensBefore(node: YAMLMap | YAMLSeq, index: number): readonly CST.SourceToken[] {
  const written = isMap(node) ? membersOf(node) : itemsOf(node);
  return written[index]?.before ?? [];
}

/**
 * Reorders the items of a list. Each keeps its leading and trailing comments.
 * @param order The old index of each item, in the new order.
 */
export function reorderItems(
  seq: YAMLSeq,
  order: readonly number[],
  { text }: OpenText,
): readonly Splice[] {
  const spans = seq.items.map((_, index) => ({
    start: itemStart(seq, index) ?? 0,
    end: itemEnd(text, seq, index) ?? 0,
  }));
  const pieces = seq.flow === true ? spans : linesOf(text, spans);
  return pieces.map(({ start, end }, index) => {
    const from = pieces[order[index] ?? index] ?? { start, end };
    return { start, end, text: text.slice(from.start, from.end) };
  });
}

/** Extends each span from the end of the previous item's line to the end of its own last line. */
function linesOf(text: string, spans: readonly Span[]): readonly Span[] {
  let previousEnd: number | undefined;
  return spans.map(({ start, end }) => {
    const from = previousEnd ?? firstStart(text, start);
    previousEnd = lineEnd(text, end);
    return { start: from, end: previousEnd };
  });
}

function firstStart(text: string, start: number): number {
  return beginsLine(text, start) ? beforeBreak(text, lineStart(text, start)) : start;
}
