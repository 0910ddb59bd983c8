import type { StackConfig } from "../../core/config/agent-config.ts";
import type { Renderer, RetainedLogins } from "../../ports/renderer.ts";
import type { SourceOptions } from "../git/source.ts";
import type { EnvironmentVariables } from "./process/program.ts";
import { openRenderers } from "./renderers.ts";

/** Opens the renderers for the previews of one top-level stack. See `PreviewedRepositories`. */
export function previewRenderers(
  optionsOf: (stack: StackConfig) => SourceOptions,
  runningStacks: () => readonly StackConfig[],
  variables: EnvironmentVariables,
): (stack: StackConfig, retained?: RetainedLogins, isMerged?: boolean) => readonly Renderer[] {
  const used = new Set<string>();
  return (stack, retained, isMerged = false) => {
    const previews = { runningStacks, used, isMerged };
    return openRenderers(stack, { ...optionsOf(stack), previews, retained }, variables);
  };
}
