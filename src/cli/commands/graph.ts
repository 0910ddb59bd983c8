import type { StackConfig } from "../../core/config/agent-config.ts";
import type { Manifest } from "../../core/manifests/manifest.ts";
import type { Mode } from "../../core/model/base/mode.ts";
import { type ObjectKey, objectKey } from "../../core/model/object/object-id.ts";
import { renderGraph } from "../../core/rollout/graph/diagram.ts";
import { describeGraph } from "../../core/rollout/graph/document.ts";
import type { CommandOf } from "../arguments/command.ts";
import { checkOutAllOffline, modeInStack } from "../context/checkouts.ts";
import { findRejectedDeclarations, topmostStacks } from "../context/children/selection.ts";
import type { CommandContext } from "../context/command-context.ts";
import type { LoadedConfig } from "../context/config.ts";
import { renderJson } from "../output/document.ts";
import { renderValidationErrors, showValidationErrors } from "../output/errors.ts";
import { EXIT_CODES } from "../output/exit-code.ts";

/** The mode (such as `observe`) of each object whose mode is not `enforce`. */
function findNonEnforceModes(
  manifests: readonly Manifest[],
  stack: StackConfig,
): ReadonlyMap<ObjectKey, Mode> {
  return new Map(
    manifests.flatMap((manifest): [ObjectKey, Mode][] => {
      const mode = modeInStack(manifest, stack);
      return mode === "enforce" ? [] : [[objectKey(manifest.id), mode]];
    }),
  );
}

export async function showGraph(
  command: CommandOf<"graph">,
  loaded: LoadedConfig,
  context: CommandContext,
): Promise<number> {
  const { config, stacks, preview } = loaded;
  const checkouts = await checkOutAllOffline(stacks, config, context, { preview });
  const problems = [
    ...findRejectedDeclarations(loaded),
    ...checkouts.flatMap((each) => (each.ok ? [] : each.problems)),
  ];
  // If only children of selected stacks fail to render, the other graphs are still printed.
  const hasFailedTopmostStack = topmostStacks(stacks).some(
    (each) => !checkouts[stacks.indexOf(each)]?.ok,
  );
  if (hasFailedTopmostStack) return showValidationErrors(command, problems, context);
  const graphs = checkouts.flatMap((each, index) => {
    const stack = stacks[index];
    if (!each.ok || stack === undefined) return [];
    const { desired } = each.value;
    return [{ name: stack.name, desired, modes: findNonEnforceModes(desired.manifests, stack) }];
  });
  const { format } = command;
  if (format === "json") {
    const documents = graphs.map(({ name, desired, modes }) => ({
      name,
      revision: desired.revision,
      ...describeGraph(desired.graph, modes),
    }));
    context.stdout(renderJson({ stacks: documents, ...(problems.length > 0 && { problems }) }));
  } else {
    const graphTexts = graphs.map(({ desired, modes }) =>
      renderGraph(desired.graph, format, modes),
    );
    context.stdout(graphTexts.join("\n"));
  }
  // `refused` holds the errors of objects with an invalid reference or annotation, or in a cycle.
  const graphProblems = graphs.flatMap(({ desired }) => [...desired.graph.refused.values()].flat());
  const allProblems = [...problems, ...graphProblems];
  if (allProblems.length === 0) return EXIT_CODES.success;
  context.stderr.write(renderValidationErrors(allProblems, context.stderr.palette));
  return problems.length > 0 ? EXIT_CODES.invalidInput : EXIT_CODES.notInSync;
}
