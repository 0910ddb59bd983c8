import type { CommandOptions } from "../arguments/command.ts";
import type { Outside } from "../context/outside.ts";
import type { View } from "../terminal/view.ts";
import { renderJson } from "./json.ts";

/** Prints the result of a command: as JSON, or as the text that `render` makes of it. */
export function showDocument<Document extends object>(
  { output }: CommandOptions,
  document: Document,
  outside: Outside,
  render: (document: Document, view: View) => string,
): void {
  const view = { nowMs: outside.now(), palette: outside.palette };
  outside.stdout(output === "json" ? renderJson(document) : render(document, view));
}
