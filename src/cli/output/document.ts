import type { StatusDocument } from "../../core/documents/status-document.ts";
import type { CommandOptions } from "../arguments/command.ts";
import type { Outside } from "../context/outside.ts";
import type { View } from "../terminal/view.ts";
import { chooseExitCode } from "./exit-code.ts";
import { renderJson } from "./json.ts";

/** Prints a status document. @returns its exit code. */
export function showDocument(
  command: CommandOptions,
  document: StatusDocument,
  how: {
    readonly outside: Outside;
    readonly render: (document: StatusDocument, view: View) => string;
  },
): number {
  const { outside, render } = how;
  const view = { nowMs: outside.now(), palette: outside.palette };
  outside.stdout(command.output === "json" ? renderJson(document) : render(document, view));
  return chooseExitCode(document);
}
