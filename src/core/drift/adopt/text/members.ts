// A "member" here is a key and its value in a YAML map, or an item of a list. An empty list of
// splices means that the edit is not possible.

import type { YAMLMap, YAMLSeq } from "yaml";
import { isNonEmptyCollection, type Json } from "../../../model/object/json.ts";
import type { EditableText } from "./document.ts";
import { columnOfMembers, endOf, spanOf, startOf, type TextRange, tokensAt } from "./nodes.ts";
import { flowFormatOf, renderBlock, renderFlow, renderFlowKey } from "./rendering.ts";
import {
  afterBreak,
  beforeBreak,
  beginsLine,
  columnOf,
  indented,
  insertion,
  lineEnd,
  lineStart,
  removal,
  type Splice,
} from "./text-lines.ts";

/**
 * Inserts a member into a non-empty map or list, in the style of the existing members. By default
 * it is appended. A list item has no `key`.
 */
export function addMember(
  node: YAMLMap | YAMLSeq,
  member: { readonly key?: string | undefined; readonly value: Json },
  editable: EditableText,
  index = node.items.length,
): readonly Splice[] {
  const { text, style } = editable;
  const { key, value } = member;
  if (index === 0) return addFirstItem(node, value, editable);
  const end = endOf(text, node, index - 1);
  if (end === undefined) return [];
  const endOfLine = lineEnd(text, end);
  if (node.flow !== true) {
    const lines = renderBlock(key === undefined ? [value] : { [key]: value }, style);
    const newLines = indented(lines, columnOfMembers(text, node));
    return [insertion(endOfLine, ["", ...newLines].join(style.eol))];
  }
  const format = flowFormatOf(editable, node);
  const keyText = key === undefined ? "" : renderFlowKey(key, format);
  const column = multilineColumn(text, node, index - 1);
  if (column === undefined) {
    return [insertion(end, `,${format.space}${keyText}${renderFlow(value, format)}`)];
  }
  // In a multi-line flow collection, a value is indented in JSON, and otherwise on one line.
  const isIndented = format.isJson && isNonEmptyCollection(value);
  const valueText = isIndented
    ? JSON.stringify(value, null, style.indent)
    : renderFlow(value, format);
  const newText = ["", ...indented((keyText + valueText).split("\n"), column)].join(style.eol);
  // If the previous member has a trailing comment, the comma goes before it and the new text after it.
  const hasComment = /^[ \t]*#/.test(text.slice(end, endOfLine));
  return [insertion(end, ","), insertion(hasComment ? endOfLine : end, newText)];
}

function addFirstItem(
  seq: YAMLMap | YAMLSeq,
  value: Json,
  editable: EditableText,
): readonly Splice[] {
  const { text, style } = editable;
  const start = startOf(seq, 0);
  if (start === undefined) return [];
  if (seq.flow === true) {
    const format = flowFormatOf(editable, seq);
    const column = multilineColumn(text, seq, 0);
    const gap = column === undefined ? format.space : style.eol + " ".repeat(column);
    return [insertion(start, `${renderFlow(value, format)},${gap}`)];
  }
  const column = columnOf(text, start);
  const [first = "", ...rest] = renderBlock([value], style);
  return [insertion(start, [first, ...indented(rest, column), " ".repeat(column)].join(style.eol))];
}

/** The column of a member, if it begins a line below the collection's opening bracket. */
function multilineColumn(text: string, node: YAMLMap | YAMLSeq, index: number): number | undefined {
  const [span, start] = [spanOf(text, node), startOf(node, index)];
  if (start === undefined || span === undefined) return undefined;
  return lineStart(text, start) > span.start && beginsLine(text, start)
    ? columnOf(text, start)
    : undefined;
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
    return [removal(lineStart(text, start), afterBreak(text, lineEndOffset))];
  }
  // The member shares its line with a list dash. The next member moves up beside the dash, unless a
  // comment precedes it.
  const nextStart = startOf(node, index + 1);
  if (nextStart === undefined) return [];
  const hasComment = tokensAt(node, index + 1).before.some(({ type }) => type === "comment");
  const dashEnd = text.slice(0, start).trimEnd().length;
  return [hasComment ? removal(dashEnd, lineEndOffset) : removal(start, nextStart)];
}

function removeInFlow(
  node: YAMLMap | YAMLSeq,
  { index, start, end }: Member,
  text: string,
): readonly Splice[] {
  const { before } = tokensAt(node, index);
  const comma = before.find(({ type }) => type === "comma");
  const nextStart = startOf(node, index + 1);
  const endWithComment =
    end +
    (/^[ \t]*,?[ \t]*(?:#[^\r\n]*)?/.exec(text.slice(end, lineEnd(text, end)))?.[0] ?? "").length;
  const isLastOnLine = endWithComment === lineEnd(text, endWithComment);
  if (comma === undefined) {
    // This is the first member. Comments before the second one are kept.
    const keepsGap = nextStart === undefined || text.slice(endWithComment, nextStart).includes("#");
    if (!keepsGap) return [removal(start, nextStart)];
    return beginsLine(text, start) && isLastOnLine
      ? [removal(lineStart(text, start), afterBreak(text, endWithComment))]
      : [removal(start, endWithComment)];
  }
  // Keep the trailing comment of the previous member.
  const comment = before.findLast(({ type }) => type === "comment");
  if (comment === undefined) return [removal(comma.offset, end)];
  const commentEnd = comment.offset + comment.source.length;
  // Keep the line break if more text follows, or that text would become part of the comment.
  const member = removal(isLastOnLine ? commentEnd : start, endWithComment);
  return nextStart === undefined ? [removal(comma.offset, comma.offset + 1), member] : [member];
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
    start: startOf(seq, index) ?? 0,
    end: endOf(text, seq, index) ?? 0,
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
