import type { Problem } from "../../core/base/problem.ts";
import type { RefusalStatus } from "../../core/documents/status-document.ts";
import { describeProblem, describeRefusal } from "../../core/messages/errors.ts";
import type { CommandOptions } from "../arguments/command.ts";
import type { Outside } from "../context/outside.ts";
import { paintLines } from "../terminal/line.ts";
import type { Palette } from "../terminal/palette.ts";
import { renderJson } from "./document.ts";
import { EXIT_CODES } from "./exit-code.ts";

/** Prints the validation errors that end a command. @returns the exit code. */
export function showProblems(
  { output }: Pick<CommandOptions, "output">,
  problems: readonly Problem[],
  outside: Pick<Outside, "stdout" | "stderr">,
): number {
  if (output === "json") outside.stdout(renderJson({ stacks: [], problems }));
  else outside.stderr.write(renderProblems(problems, outside.stderr.palette));
  return EXIT_CODES.problem;
}

/** Renders errors in arguments, configuration or manifests, one on each line. */
export function renderProblems(problems: readonly Problem[], palette: Palette): string {
  return paintLines(
    problems.map((problem) => [{ text: describeProblem(problem), tone: "bad" }]),
    palette,
  );
}

/** Prints the API, Git or forge error that ends a command. @returns the exit code. */
export function showRefusal(
  { output }: Pick<CommandOptions, "output">,
  refusal: RefusalStatus,
  outside: Pick<Outside, "stdout" | "stderr">,
): number {
  if (output === "json") outside.stdout(renderJson({ stacks: [], refusals: [refusal] }));
  outside.stderr.write(renderRefusal(refusal, outside.stderr.palette));
  return EXIT_CODES.refused;
}

/** Renders an API, Git or forge error on one line. */
export function renderRefusal(refusal: RefusalStatus, palette: Palette): string {
  return paintLines([[{ text: `error: ${describeRefusal(refusal)}`, tone: "bad" }]], palette);
}

/** Only the stack trace of an internal error. Its other fields may contain a cluster object. */
export function detailOf(error: unknown): string {
  return error instanceof Error ? (error.stack ?? error.message) : String(error);
}
