import { checkDependsOn } from "../../core/config/children/dependencies.ts";
import { rootNameOf } from "../../core/config/children/tree.ts";
import { warnOfAutoscaledReplicas } from "../../core/drift/unmanaged/warnings.ts";
import type { Problem } from "../../core/model/base/problem.ts";
import { countText } from "../../core/model/base/text.ts";
import type { LeftOutStatus } from "../../core/report/documents/status-document.ts";
import { describeSkippedFiles } from "../../core/report/entries/skipped-files.ts";
import { explainSkippedFiles } from "../../core/report/messages/errors.ts";
import type { LocalPath } from "../../ports/source-port.ts";
import type { CommandOf } from "../arguments/command.ts";
import { checkOutAll } from "../context/checkouts.ts";
import { findRejected, withSelection } from "../context/children/selection.ts";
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
  context: CommandContext,
): Promise<number> {
  const { path, apiVersions } = command;
  const folder = path === undefined ? undefined : await context.openFolder(path);
  if (folder?.ok === false) return showValidationErrors(command, folder.problems, context);
  const localContext = folder === undefined ? context : withFolder(folder.value, context);
  const search = {
    // A single file is not a parent's whole commit.
    ...(folder?.value.isFile !== true && { git: { isOffline: true, apiVersions } }),
    preview: path === undefined ? {} : { folder: path },
  };
  return withSelection(command, search, localContext, async (loaded) => {
    const stacks = loaded.stacks.map((stack) => {
      if (folder === undefined || stack.parent !== undefined) return stack;
      const opened = folder.value.open(loaded.isDefault === true ? undefined : stack.source.path);
      return { ...stack, source: { ...stack.source, path: opened.path } };
    });
    return validateStacks(command, { ...loaded, stacks }, localContext);
  });
}

/** Reads the folder without opening the repository that it replaces. */
function withFolder(folder: LocalPath, context: CommandContext): CommandContext {
  return {
    ...context,
    openSource(config, stack, preview = {}) {
      const own = preview.byStack?.get(stack.name) ?? preview;
      if (own.folder === undefined) return context.openSource(config, stack, own);
      if (stack.parent === undefined) return folder.open(stack.source.path).source;
      const root = config.stacks.find(({ name }) => name === rootNameOf(stack));
      return folder.open(root?.source.path).openChild(stack.source.path);
    },
  };
}

async function validateStacks(
  command: CommandOf<"validate">,
  loaded: LoadedConfig,
  context: CommandContext,
): Promise<number> {
  const { config, stacks, preview } = loaded;
  const { apiVersions } = command;
  const checkouts = await checkOutAll(stacks, config, context, { preview, apiVersions });
  const manifestWarnings = checkouts.flatMap((each, index) => {
    if (!each.ok) return [];
    const { warnings: stackWarnings, desired } = each.value;
    return [
      ...stackWarnings,
      ...warnOfAutoscaledReplicas(desired.manifests, stacks[index]?.ownership.autoscalers),
    ];
  });
  const warnings = manifestWarnings.map(({ where, what }) => `${where}: ${what}`);
  // `refused` holds the errors of objects with an invalid reference or annotation, or in a cycle.
  const problems = [
    ...findRejected(loaded),
    ...checkDependsOn(stacks, config.stacks, loaded.children),
    ...checkouts.flatMap((each) =>
      each.ok ? [...each.value.desired.graph.refused.values()].flat() : each.problems,
    ),
  ];
  const leftOut = checkouts.flatMap((each) =>
    each.ok ? each.value.skippedInputs : each.skippedInputs,
  );
  const manifests = checkouts.flatMap((each) => (each.ok ? each.value.desired.manifests : []));
  const result = { problems, objects: manifests.length, ...describeSkippedFiles(leftOut) };
  if (command.output === "json") {
    for (const warning of warnings) context.log.warn(warning);
    // With validation errors, the JSON has the same shape as for every other command.
    context.stdout(renderJson(problems.length > 0 ? { stacks: [], ...result } : result));
  } else showValidationResult({ ...result, warnings }, stacks.length, context);
  return problems.length > 0 ? EXIT_CODES.invalidInput : EXIT_CODES.success;
}

interface ValidationResult {
  readonly problems: readonly Problem[];
  /** The number of objects in the stacks whose commit is valid. */
  readonly objects: number;
  /** The skipped files, which yield no Kubernetes objects. */
  readonly leftOut?: LeftOutStatus;
  readonly warnings: readonly string[];
}

function showValidationResult(
  result: ValidationResult,
  stacks: number,
  context: CommandContext,
): void {
  const { problems, objects, leftOut } = result;
  const warnings = result.warnings.map(warningLine);
  const skippedFileLines = leftOut === undefined ? [] : [[explainSkippedFiles(leftOut)]];
  if (problems.length > 0) {
    const { palette } = context.stderr;
    context.stderr.write(
      paintLines(warnings, palette) +
        renderValidationErrors(problems, palette) +
        paintLines(skippedFileLines, palette),
    );
    return;
  }
  const counts = `${countText(objects, "object")} in ${countText(stacks, "stack")}, no errors`;
  context.stdout(paintLines([...warnings, [counts], ...skippedFileLines], context.palette));
}
