import type { Problem } from "../../core/base/problem.ts";
import { countText } from "../../core/base/text.ts";
import type { LeftOutStatus } from "../../core/documents/status-document.ts";
import { explainLeftOut } from "../../core/messages/errors.ts";
import { findScaledInGit } from "../../core/released/lints.ts";
import { describeLeftOut } from "../../core/report/entries/left-out.ts";
import type { CommandOf } from "../arguments/command.ts";
import { checkOutAll } from "../context/checkouts.ts";
import type { LoadedConfig } from "../context/config.ts";
import type { Outside } from "../context/outside.ts";
import { renderJson } from "../output/document.ts";
import { renderProblems, showProblems } from "../output/errors.ts";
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
  outside: Outside,
): Promise<number> {
  const { path } = command;
  const folder = path === undefined ? undefined : await outside.findFolder(path);
  if (folder?.ok === false) return showProblems(command, folder.problems, outside);
  const local = new Map(
    stacks.map((stack) => {
      const opened = folder?.value.open(isDefault === true ? undefined : stack.source.path);
      const source = { ...stack.source, path: opened?.path ?? stack.source.path };
      return [{ ...stack, source }, opened?.source];
    }),
  );
  const checked = await checkOutAll([...local.keys()], config, outside, local);
  const remarks = checked.flatMap((each, index) => {
    if (!each.ok) return [];
    const { lints, desired } = each.value;
    return [...lints, ...findScaledInGit(desired.manifests, stacks[index]?.ownership.autoscalers)];
  });
  const warnings = remarks.map(({ where, what }) => `${where}: ${what}`);
  const problems = checked.flatMap((each) =>
    each.ok ? [...each.value.desired.graph.refused.values()].flat() : each.problems,
  );
  const leftOut = checked.flatMap((each) => (each.ok ? each.value.leftOut : each.leftOut));
  const manifests = checked.flatMap((each) => (each.ok ? each.value.desired.manifests : []));
  const found = { problems, objects: manifests.length, ...describeLeftOut(leftOut) };
  if (command.output === "json") {
    for (const warning of warnings) outside.log.warn(warning);
    // With validation errors, the JSON has the same shape as for every other command.
    outside.stdout(renderJson(problems.length > 0 ? { stacks: [], ...found } : found));
  } else showFound({ ...found, warnings }, stacks.length, outside);
  return problems.length > 0 ? EXIT_CODES.problem : EXIT_CODES.inSync;
}

interface Found {
  readonly problems: readonly Problem[];
  /** The number of objects in the stacks whose commit is valid. */
  readonly objects: number;
  readonly leftOut?: LeftOutStatus;
  readonly warnings: readonly string[];
}

function showFound(found: Found, stacks: number, outside: Outside): void {
  const { problems, objects, leftOut } = found;
  const warnings = found.warnings.map(warningLine);
  const files = leftOut === undefined ? [] : [[explainLeftOut(leftOut)]];
  if (problems.length > 0) {
    const { palette } = outside.stderr;
    outside.stderr.write(
      paintLines(warnings, palette) +
        renderProblems(problems, palette) +
        paintLines(files, palette),
    );
    return;
  }
  const counts = `${countText(objects, "object")} in ${countText(stacks, "stack")}, no errors`;
  outside.stdout(paintLines([...warnings, [counts], ...files], outside.palette));
}
