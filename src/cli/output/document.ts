import { escapeInvisibleInJson } from "../../core/model/base/text.ts";
import type { CommandOptions } from "../arguments/command.ts";
import type { CommandContext } from "../context/command-context.ts";
import type { View } from "../terminal/palette.ts";

/** Prints the result of a command as JSON, or as text with `render`. */
export function showDocument<Document extends object>(
  { output }: CommandOptions,
  document: Document,
  context: CommandContext,
  render: (document: Document, view: View) => string,
): void {
  const view = { nowMs: context.now(), palette: context.palette };
  context.stdout(output === "json" ? renderJson(document) : render(document, view));
}

/**
 * One JSON document for stdout. Invisible and control characters are escaped, so that they stay in
 * the data but cannot affect a terminal.
 */
export function renderJson(document: object, isOneLine = false): string {
  return `${escapeInvisibleInJson(JSON.stringify(document, null, isOneLine ? 0 : 2))}\n`;
}
