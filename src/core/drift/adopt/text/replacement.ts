import { isCollection, isScalar, isSeq, Scalar } from "yaml";
import { isJsonList, isNonEmptyCollection, type Json } from "../../../model/object/json.ts";
import type { EditableText, Quotes } from "./document.ts";
import {
  columnOfMembers,
  isBlockCollection,
  isBlockScalar,
  type NodeInParent,
  spanOf,
  type TextRange,
} from "./nodes.ts";
import {
  flowFormatOf,
  renderBlock,
  renderFlow,
  renderFlowKey,
  renderInline,
  renderLiteralBlock,
} from "./rendering.ts";
import {
  beforeBreak,
  indented,
  insertion,
  lineEnd,
  lineStart,
  removal,
  type Splice,
} from "./text-lines.ts";

/**
 * Replaces a node's value and keeps its anchor, tag and surrounding comments. Returns no splices if
 * there is nowhere to put the value, as when no colon, dash, anchor or tag precedes a block node.
 */
export function replaceNode(
  located: NodeInParent,
  value: Json,
  editable: EditableText,
): readonly Splice[] {
  const { node, afterPrefix, isInFlow } = located;
  const span = spanOf(editable.text, node);
  if (isInFlow || (isCollection(node) && node.flow === true && node.items.length > 0)) {
    const text = renderFlow(value, { ...flowFormatOf(editable, node), quotes: quotesOf(node) });
    if (span !== undefined) return [{ ...span, text }];
    return afterPrefix === undefined ? [] : [insertion(afterPrefix, ` ${text}`)];
  }
  if (afterPrefix === undefined) return [];
  const oldNode: OldNode = { ...located, span, afterPrefix };
  const lines = renderLines(oldNode, value, editable);
  return lines === undefined
    ? replaceInline(oldNode, inlineText(node, value, editable), editable.text)
    : replaceWithLines(oldNode, lines, editable);
}

/** Replaces an alias with a map that merges it and overrides one key. */
export function overrideAlias(
  located: NodeInParent,
  member: { readonly key: string; readonly value: Json },
  editable: EditableText,
): readonly Splice[] {
  const { node, afterPrefix, isInFlow } = located;
  const span = spanOf(editable.text, node);
  if (span === undefined) return [];
  const mergeLine = `<<: ${editable.text.slice(span.start, span.end)}`;
  if (isInFlow) {
    const format = flowFormatOf(editable, node);
    const newText = renderFlowKey(member.key, format) + renderFlow(member.value, format);
    return [{ ...span, text: `{${mergeLine}, ${newText}}` }];
  }
  if (afterPrefix === undefined) return [];
  const oldNode: OldNode = { ...located, span, afterPrefix };
  const lines = [mergeLine, ...renderBlock({ [member.key]: member.value }, editable.style)];
  return replaceWithLines(
    oldNode,
    { header: "", lines: indented(lines, columnOfLines(oldNode, {}, editable)) },
    editable,
  );
}

interface OldNode extends NodeInParent {
  readonly span: TextRange | undefined;
  /** The offset after the node's colon or dash, anchor and tag. */
  readonly afterPrefix: number;
}

interface BlockLines {
  /** The block scalar header (`|` or `|-`) that follows the key or dash, if any. */
  readonly header: string;
  readonly lines: readonly string[];
}

/** Renders a value as lines below its key or dash. Returns `undefined` if it is written inline. */
function renderLines(
  oldNode: OldNode,
  value: Json,
  editable: EditableText,
): BlockLines | undefined {
  const column = columnOfLines(oldNode, value, editable);
  if (isNonEmptyCollection(value)) {
    return { header: "", lines: indented(renderBlock(value, editable.style), column) };
  }
  // Avoid a block scalar if the old value is double-quoted, or has comments above it that the block
  // scalar would absorb.
  const isOneLine =
    !editable.style.usesBlockScalars ||
    quotesOf(oldNode.node) === "double" ||
    leadingCommentsEnd(oldNode, editable.text) !== undefined;
  const [header, ...lines] = isOneLine ? [] : (renderLiteralBlock(value, column) ?? []);
  return header === undefined ? undefined : { header: ` ${header}`, lines };
}

/** The column at which the lines of the new value start. A block scalar keeps its indentation. */
function columnOfLines(
  { node, parent, span }: OldNode,
  value: Json,
  editable: EditableText,
): number {
  const { style, text } = editable;
  if (isBlockScalar(node) && !isNonEmptyCollection(value) && span !== undefined) {
    const indentation = /\n( +)\S/.exec(text.slice(span.start, span.end));
    if (indentation?.[1] !== undefined) return indentation[1].length;
  }
  const column = columnOfMembers(text, parent?.node);
  if (isSeq(parent?.node)) return column + 2;
  return column + (isJsonList(value) ? style.dashIndent : style.indent);
}

function inlineText(node: unknown, value: Json, { style }: EditableText): string {
  const quotes = quotesOf(node);
  return renderInline(value, quotes === "none" ? style : { ...style, quotes });
}

function quotesOf(node: unknown): Quotes {
  if (!isScalar(node)) return "none";
  if (node.type === Scalar.QUOTE_DOUBLE) return "double";
  return node.type === Scalar.QUOTE_SINGLE ? "single" : "none";
}

/**
 * Replaces a node with a one-line value. Comments after the key or after the old value are kept.
 */
function replaceInline(oldNode: OldNode, newText: string, text: string): readonly Splice[] {
  const { span, afterPrefix } = oldNode;
  const inserted = insertion(afterPrefix, ` ${newText}`);
  if (span === undefined) return [inserted];
  if (!startsOnLaterLine(oldNode, text)) return [{ ...span, text: newText }];
  const commentsEnd = leadingCommentsEnd(oldNode, text);
  if (commentsEnd === undefined) return [inserted, removal(lineEnd(text, afterPrefix), span.end)];
  // A trailing comment on the last line ends up below the leading comments.
  const end = lineEnd(text, span.end);
  const comment = text.slice(span.end, end).trimStart();
  return [inserted, { start: comment === "" ? commentsEnd : span.start, end, text: comment }];
}

/** The end of the comments between a key or dash and its nested block, if there are any. */
function leadingCommentsEnd(oldNode: OldNode, text: string): number | undefined {
  const { span, afterPrefix } = oldNode;
  if (span === undefined || !startsOnLaterLine(oldNode, text)) return undefined;
  const end = beforeBreak(text, lineStart(text, span.start));
  return text.slice(lineEnd(text, afterPrefix), end).includes("#") ? end : undefined;
}

function replaceWithLines(
  oldNode: OldNode,
  { header, lines }: BlockLines,
  editable: EditableText,
): readonly Splice[] {
  const { span, afterPrefix } = oldNode;
  const { text } = editable;
  const indentedText = lines.map((line) => editable.style.eol + line).join("");
  if (span !== undefined && startsOnLaterLine(oldNode, text)) {
    // Remove a trailing comment that would become part of the block scalar.
    const endOffset = header === "" ? span.end : lineEnd(text, span.end);
    const start = leadingCommentsEnd(oldNode, text) ?? lineEnd(text, afterPrefix);
    return [insertion(afterPrefix, header), { start, end: endOffset, text: indentedText }];
  }
  const end = span?.end ?? afterPrefix;
  if (isSeq(oldNode.parent?.node) && header === "") {
    return [{ start: afterPrefix, end, text: ` ${indentedText.trimStart()}` }];
  }
  return [{ start: afterPrefix, end, text: header }, insertion(lineEnd(text, end), indentedText)];
}

/** Whether the node is a block map or list that starts on a line below its key or dash. */
function startsOnLaterLine({ node, span, afterPrefix }: OldNode, text: string): boolean {
  return isBlockCollection(node) && (span?.start ?? 0) > lineEnd(text, afterPrefix);
}
