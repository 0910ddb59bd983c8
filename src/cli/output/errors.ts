import { describeValidationError, type Problem } from "../../core/model/base/problem.ts";
import { describeApiError } from "../../core/report/messages/errors.ts";
import { describeOnCallDenial } from "../../core/report/messages/permissions.ts";
import type { ErrorStatus } from "../../core/state/status/status-document.ts";
import { type CommandOptions, ON_CALL_COMMANDS } from "../arguments/command.ts";
import { asTyped } from "../arguments/typed-flags.ts";
import type { CommandContext } from "../context/command-context.ts";
import { paintLines } from "../terminal/line.ts";
import type { Palette } from "../terminal/palette.ts";
import { renderJson } from "./document.ts";
import { EXIT_CODES } from "./exit-code.ts";

/**
 * Prints the validation errors that stop a command.
 * @returns the exit code.
 */
export function showValidationErrors(
  { isWatching, output, typedFlags }: Pick<CommandOptions, "isWatching" | "output" | "typedFlags">,
  problems: readonly Problem[],
  context: Pick<CommandContext, "stdout" | "stderr">,
): number {
  const typed = problems.map((each) => asTyped(each, typedFlags));
  if (output === "json") context.stdout(renderJson({ stacks: [], problems }, isWatching));
  else context.stderr.write(renderValidationErrors(typed, context.stderr.palette));
  return EXIT_CODES.invalidInput;
}

/** Renders errors in arguments, configuration or manifests, one on each line. */
export function renderValidationErrors(problems: readonly Problem[], palette: Palette): string {
  return paintLines(
    problems.map((problem) => [{ text: describeValidationError(problem), tone: "bad" }]),
    palette,
  );
}

/**
 * Prints the API, Git or forge error that stops a command.
 * @returns the exit code.
 */
export function showApiError(
  {
    isWatching,
    name = "",
    output,
  }: Pick<CommandOptions, "isWatching" | "output"> & { readonly name?: string },
  error: ErrorStatus,
  context: Pick<CommandContext, "stdout" | "stderr">,
): number {
  // `refusals` is the JSON field for API, Git and forge errors.
  if (output === "json") context.stdout(renderJson({ stacks: [], refusals: [error] }, isWatching));
  const permissionAdvice = ON_CALL_COMMANDS.includes(name)
    ? describeOnCallDenial(error.message)
    : undefined;
  context.stderr.write(renderApiError(error, context.stderr.palette, permissionAdvice));
  return EXIT_CODES.requestFailed;
}

/** Renders the API, Git or forge error of a command that ends, and so retries nothing. */
export function renderApiError(
  error: ErrorStatus,
  palette: Palette,
  text = describeApiError(error).replace(". Lockstep will retry", ". Try again"),
): string {
  return paintLines([[{ text: `error: ${text}`, tone: "bad" }]], palette);
}
