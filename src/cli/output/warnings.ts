import { maskCredentials } from "../../core/model/base/masking.ts";
import type { CommandOptions } from "../arguments/command.ts";
import type { CommandContext } from "../context/command-context.ts";
import { type Line, paintLines } from "../terminal/line.ts";

/** A warning about the configuration or the manifests, as a line of a command's text. */
export function warningLine(text: string): Line {
  return [{ text: "warning", tone: "wait" }, `: ${maskCredentials(text)}`];
}

/**
 * Makes the context's `log.warn` print plain text, even in a pipe, unless the output or
 * `--log-format` is JSON. The reconciler's own log keeps its format.
 */
export function withTextWarnings(
  { output }: CommandOptions,
  context: CommandContext,
): CommandContext {
  const { log, stderr } = context;
  if (output !== "text" || stderr.log !== undefined) return context;
  function warn(message: string, fields?: Parameters<typeof log.warn>[1]): void {
    const stackPrefix = typeof fields?.["stack"] === "string" ? `${fields["stack"]}: ` : "";
    stderr.write(paintLines([warningLine(stackPrefix + message)], stderr.palette));
  }
  return { ...context, log: { ...log, warn } };
}
