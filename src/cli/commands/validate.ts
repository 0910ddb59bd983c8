import { warnOfAutoscaledReplicas } from "../../core/drift/unmanaged/warnings.ts";
import type { Problem } from "../../core/model/base/problem.ts";
import { countText } from "../../core/model/base/text.ts";
import type { LeftOutStatus } from "../../core/report/documents/status-document.ts";
import { describeLeftOut } from "../../core/report/entries/left-out.ts";
import { explainLeftOut } from "../../core/report/messages/errors.ts";
import type { CommandOf } from "../arguments/command.ts";
import { checkOutAll } from "../context/checkouts.ts";
import type { CommandContext } from "../context/command-context.ts";
import type { LoadedConfig } from "../context/config.ts";
import { renderJson } from "../output/document.ts";
import { renderValidationErrors, showValidationErrors } from "../output/errors.ts";
import { EXIT_CODES } from "../output/exit-code.ts";
import { warningLine } from "../output/warnings.ts";
import { paintLines } from "../terminal/line.ts";

/**
 * Validates the manifests of the stacks, or of a local folder instead. It needs no cluster, so
 * server-side validation is left to `plan`.
 *
 * @returns the exit code.
 */
export async function validateManifests(
  command: CommandOf<"validate">,
  { config, stacks, isDefault }: LoadedConfig,
  context: CommandContext,
): Promise<number> {
  const { path } = command;
  const folder = path === undefined ? undefined : await context.findFolder(path);
  if (folder?.ok === false) return showValidationErrors(command, folder.problems, context);
  const local = new Map(
    stacks.map((stack) => {
      const opened = folder?.value.open(isDefault === true ? undefined : stack.source.path);
      const source = { ...stack.source, path: opened?.path ?? stack.source.path };
      return [{ ...stack, source }, opened?.source];
    }),
  );
  const checked = await checkOutAll([...local.keys()], config, context, local);
  const allLints = checked.flatMap((each, index) => {
    if (!each.ok) return [];
    const { warnings: stackWarnings, desired } = each.value;
    return [
      ...stackWarnings,
      ...warnOfAutoscaledReplicas(desired.manifests, stacks[index]?.ownership.autoscalers),
    ];
  });
  const warnings = allLints.map(({ where, what }) => `${where}: ${what}`);
  const problems = checked.flatMap((each) =>
    each.ok ? [...each.value.desired.graph.refused.values()].flat() : each.problems,
  );
  const leftOut = checked.flatMap((each) => (each.ok ? each.value.leftOut : each.leftOut));
  const manifests = checked.flatMap((each) => (each.ok ? each.value.desired.manifests : []));
  const found = { problems, objects: manifests.length, ...describeLeftOut(leftOut) };
  if (command.output === "json") {
    for (const warning of warnings) context.log.warn(warning);
    // With validation errors, the JSON has the same shape as for every other command.
    context.stdout(renderJson(problems.length > 0 ? { stacks: [], ...found } : found));
  } else showValidationResult({ ...found, warnings }, stacks.length, context);
  return problems.length > 0 ? EXIT_CODES.problem : EXIT_CODES.inSync;
}

interface ValidationResult {
  readonly problems: readonly Problem[];
  /** The number of objects in the stacks whose commit is valid. */
  readonly objects: number;
  readonly leftOut?: LeftOutStatus;
  readonly warnings: readonly string[];
}

function showValidationResult(
  found: ValidationResult,
  stacks: number,
  context: CommandContext,
): void {
  const { problems, objects, leftOut } = found;
  const warnings = found.warnings.map(warningLine);
  const files = leftOut === undefined ? [] : [[explainLeftOut(leftOut)]];
  if (problems.length > 0) {
    const { palette } = context.stderr;
    context.stderr.write(
      paintLines(warnings, palette) +
        renderValidationErrors(problems, palette) +
        paintLines(files, palette),
    );
    return;
  }
  const counts = `${countText(objects, "object")} in ${countText(stacks, "stack")}, no errors`;
  context.stdout(paintLines([...warnings, [counts], ...files], context.palette));
}
