// A "member" here is a key and its value in a YAML map, or an item of a list. An empty list of
// splices means that the edit is not possible.

import { type CST, isMap, type YAMLMap, type YAMLSeq } from "yaml";
import type { Json } from "../../../model/object/json.ts";
import type { EditableText } from "./document.ts";
import {
  columnOfMembers,
  endOf,
  itemEnd,
  itemStart,
  itemTokensOf,
  memberEnd,
  memberStart,
  memberTokensOf,
  spanOf,
  startOf,
  type TextRange,
} from "./nodes.ts";
import {
  defaultQuotesOf,
  flowFormatOf,
  isNonEmptyCollection,
  renderFlow,
  renderFlowMember,
  renderIndentedJson,
  renderItem,
  renderMember,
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
  editable: EditableText,
): readonly Splice[] {
  const { key, value } = member;
  const end = memberEnd(editable.text, map, map.items.length - 1);
  if (end === undefined) return [];
  if (map.flow === true) {
    const format = flowFormatOf(editable, map);
    const start = memberStart(map, map.items.length - 1);
    const newText = renderFlowMember(key, value, format);
    // Render the member with a null value and cut that off, to get only the key and its colon.
    const multilineText = isMultiline(editable.text, map, start)
      ? `${renderFlowMember(key, null, format).slice(0, -"null".length)}${multilineValue(value, map, editable, start)}`
      : undefined;
    return addInFlow(
      map,
      { end, newText: multilineText ?? newText, column: multilineColumn(editable, map, start) },
      editable,
    );
  }
  const lines = renderMember(key, value, { ...editable.style, quotes: defaultQuotesOf(editable) });
  return addLines(end, indented(lines, columnOfMembers(editable.text, map)), editable);
}

/** Inserts an item into a non-empty list at an index. */
export function addItem(
  seq: YAMLSeq,
  item: { readonly index: number; readonly value: Json },
  editable: EditableText,
): readonly Splice[] {
  const { index, value } = item;
  if (index === 0) return addFirstItem(seq, value, editable);
  const end = itemEnd(editable.text, seq, index - 1);
  if (end === undefined) return [];
  if (seq.flow === true) {
    const start = itemStart(seq, index - 1);
    const newText = isMultiline(editable.text, seq, start)
      ? multilineValue(value, seq, editable, start)
      : renderFlow(value, flowFormatOf(editable, seq));
    return addInFlow(
      seq,
      { end, newText, column: multilineColumn(editable, seq, start) },
      editable,
    );
  }
  const lines = renderItem(value, { ...editable.style, quotes: defaultQuotesOf(editable) });
  return addLines(end, indented(lines, columnOfMembers(editable.text, seq)), editable);
}

function addFirstItem(seq: YAMLSeq, value: Json, editable: EditableText): readonly Splice[] {
  const { text, style } = editable;
  const start = itemStart(seq, 0);
  if (start === undefined) return [];
  if (seq.flow === true) {
    const format = flowFormatOf(editable, seq);
    const column = multilineColumn(editable, seq, start);
    const gap = column === undefined ? format.space : style.eol + " ".repeat(column);
    return [{ start, end: start, text: `${renderFlow(value, format)},${gap}` }];
  }
  const lines = renderItem(value, { ...style, quotes: defaultQuotesOf(editable) });
  const column = columnOf(text, start);
  const [first = "", ...rest] = lines;
  const newText = [first, ...indented(rest, column), ""].join(style.eol) + " ".repeat(column);
  return [{ start, end: start, text: newText }];
}

function addLines(
  end: number,
  lines: readonly string[],
  { text, style }: EditableText,
): readonly Splice[] {
  const offset = lineEnd(text, end);
  return [{ start: offset, end: offset, text: lines.map((line) => style.eol + line).join("") }];
}

/**
 * Inserts text after a member of a flow collection. If that member has a trailing comment, the
 * comma goes before the comment and the new text after it.
 */
function addInFlow(
  node: YAMLMap | YAMLSeq,
  {
    end,
    newText,
    column,
  }: { readonly end: number; readonly newText: string; readonly column: number | undefined },
  editable: EditableText,
): readonly Splice[] {
  const { text, style } = editable;

  const { space } = flowFormatOf(editable, node);
  if (column === undefined) return [{ start: end, end, text: `,${space}${newText}` }];
  const line = style.eol + " ".repeat(column) + newText;
  const rest = text.slice(end, lineEnd(text, end));
  if (!/^[ \t]*#/.test(rest)) return [{ start: end, end, text: `,${line}` }];
  const offset = end + rest.length;
  return [
    { start: end, end, text: "," },
    { start: offset, end: offset, text: line },
  ];
}

/** Whether the member at `start` begins a line, below the collection's opening bracket. */
function isMultiline(text: string, node: YAMLMap | YAMLSeq, start: number | undefined): boolean {
  const span = spanOf(text, node);
  return (
    start !== undefined &&
    span !== undefined &&
    lineStart(text, start) > span.start &&
    beginsLine(text, start)
  );
}

/** The column of the member at `start`, or `undefined` unless `isMultiline` holds. */
function multilineColumn(
  { text }: EditableText,
  node: YAMLMap | YAMLSeq,
  start: number | undefined,
): number | undefined {
  return start !== undefined && isMultiline(text, node, start) ? columnOf(text, start) : undefined;
}

/** Renders a value for a multi-line flow collection: indented in JSON, otherwise on one line. */
function multilineValue(
  value: Json,
  collection: YAMLMap | YAMLSeq,
  editable: EditableText,
  start = 0,
): string {
  const format = flowFormatOf(editable, collection);
  if (!format.isJson || !isNonEmptyCollection(value)) return renderFlow(value, format);
  const column = columnOf(editable.text, start);
  return renderIndentedJson(value, {
    indent: editable.style.indent,
    column,
    eol: editable.style.eol,
  });
}

/**
 * Removes a map member or list item, which must not be the only one. In block style, its lines and
 * trailing comment are removed too.
 */
export function removeMemberOrItem(
  node: YAMLMap | YAMLSeq,
  index: number,
  editable: EditableText,
): readonly Splice[] {
  const start = startOf(node, index);
  const end = endOf(editable.text, node, index);
  if (start === undefined || end === undefined) return [];
  return node.flow === true
    ? removeInFlow(node, { index, start, end }, editable.text)
    : removeLines(node, { index, start, end }, editable.text);
}

/** The text range and the index of a map member or list item. */
interface Member extends TextRange {
  readonly index: number;
}

function removeLines(
  node: YAMLMap | YAMLSeq,
  { index, start, end }: Member,
  text: string,
): readonly Splice[] {
  const lineEndOffset = lineEnd(text, end);
  if (beginsLine(text, start)) {
    return [{ start: lineStart(text, start), end: afterBreak(text, lineEndOffset), text: "" }];
  }
  // The member shares its line with a list dash. The next member moves up beside the dash, unless a
  // comment precedes it.
  const nextStart = startOf(node, index + 1);
  if (nextStart === undefined) return [];
  const hasComment = tokensBefore(node, index + 1).some(({ type }) => type === "comment");
  const dashEnd = text.slice(0, start).trimEnd().length;
  return [
    hasComment
      ? { start: dashEnd, end: lineEndOffset, text: "" }
      : { start, end: nextStart, text: "" },
  ];
}

function removeInFlow(
  node: YAMLMap | YAMLSeq,
  { index, start, end }: Member,
  text: string,
): readonly Splice[] {
  const comma = tokensBefore(node, index).find(({ type }) => type === "comma");
  const nextStart = startOf(node, index + 1);
  const endWithComment =
    end +
    (/^[ \t]*,?[ \t]*(?:#[^\r\n]*)?/.exec(text.slice(end, lineEnd(text, end)))?.[0] ?? "").length;
  if (comma === undefined) {
    return removeFirstInFlow({ start, endWithComment, nextStart }, text);
  }
  // Keep the trailing comment of the previous member.
  const comment = tokensBefore(node, index).findLast(({ type }) => type === "comment");
  if (comment === undefined) return [{ start: comma.offset, end, text: "" }];
  const commentEnd = comment.offset + comment.source.length;
  // Keep the line break if more text follows, or that text would become part of the comment.
  const isLastOnLine = endWithComment === lineEnd(text, endWithComment);
  const removal: Splice = {
    start: isLastOnLine ? commentEnd : start,
    end: endWithComment,
    text: "",
  };
  return nextStart === undefined
    ? [{ start: comma.offset, end: comma.offset + 1, text: "" }, removal]
    : [removal];
}

/** Removes the first member of a flow collection. Comments before the second member are kept. */
function removeFirstInFlow(
  first: {
    readonly start: number;
    readonly endWithComment: number;
    readonly nextStart: number | undefined;
  },
  text: string,
): readonly Splice[] {
  const { start, endWithComment, nextStart } = first;
  const keepsGap = nextStart === undefined || text.slice(endWithComment, nextStart).includes("#");
  if (!keepsGap) return [{ start, end: nextStart, text: "" }];
  return beginsLine(text, start) && endWithComment === lineEnd(text, endWithComment)
    ? [{ start: lineStart(text, start), end: afterBreak(text, endWithComment), text: "" }]
    : [{ start, end: endWithComment, text: "" }];
}

/**
 * Removes the only member of a flow collection and keeps the other comments between the brackets.
 * Returns `undefined` if there are none, or the collection is in block style.
 */
export function removeOnlyInFlow(
  node: YAMLMap | YAMLSeq,
  { text }: EditableText,
): readonly Splice[] | undefined {
  const [span, start, end] = [spanOf(text, node), startOf(node, 0), endOf(text, node, 0)];
  if (node.flow !== true || !span || start === undefined || end === undefined) return undefined;
  const splices = removeInFlow(node, { index: 0, start, end }, text);
  const [first = span] = splices;
  const remainingText = text.slice(span.start, first.start) + text.slice(first.end, span.end);
  return remainingText.includes("#") ? splices : undefined;
}

function tokensBefore(node: YAMLMap | YAMLSeq, index: number): readonly CST.SourceToken[] {
  const tokens = isMap(node) ? memberTokensOf(node) : itemTokensOf(node);
  return tokens[index]?.before ?? [];
}

/**
 * Reorders the items of a list. In block style, each keeps its trailing comment and, except for the
 * first item, the comments above it.
 * @param order The old index of each item, in the new order.
 */
export function reorderItems(
  seq: YAMLSeq,
  order: readonly number[],
  { text }: EditableText,
): readonly Splice[] {
  const spans = seq.items.map((_, index) => ({
    start: itemStart(seq, index) ?? 0,
    end: itemEnd(text, seq, index) ?? 0,
  }));
  const pieces = seq.flow === true ? spans : extendToLines(text, spans);
  return pieces.map(({ start, end }, index) => {
    const from = pieces[order[index] ?? index] ?? { start, end };
    return { start, end, text: text.slice(from.start, from.end) };
  });
}

/** Extends each span from the end of the previous item's line to the end of its own last line. */
function extendToLines(text: string, spans: readonly TextRange[]): readonly TextRange[] {
  let previousEnd: number | undefined;
  return spans.map(({ start, end }) => {
    const from = previousEnd ?? startWithBreak(text, start);
    previousEnd = lineEnd(text, end);
    return { start: from, end: previousEnd };
  });
}

function startWithBreak(text: string, start: number): number {
  return beginsLine(text, start) ? beforeBreak(text, lineStart(text, start)) : start;
}
