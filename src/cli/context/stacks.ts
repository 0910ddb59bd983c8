import type { StackConfig } from "../../core/config/agent-config.ts";
import { describeRef } from "../../core/source/ref.ts";
import type { PreviewOf } from "../arguments/command.ts";
import type { LoadedConfig } from "./config.ts";
import type { OpenedStack, Outside, StackToOpen } from "./outside.ts";

/** Opens the stacks of a command side by side, uses them, and closes them whatever happened. */
export async function withStacks<Result>(
  loaded: LoadedConfig,
  outside: Outside,
  use: (opened: OpenedStack) => Promise<Result>,
): Promise<readonly Result[]> {
  return withAllStacks(loaded, outside, async (opened) => Promise.all(opened.map(use)));
}

export async function withAllStacks<Result>(
  { config, stacks, preview = {} }: LoadedConfig,
  outside: Outside,
  use: (opened: readonly OpenedStack[]) => Promise<Result>,
): Promise<Result> {
  const opened = await Promise.all(
    stacks.map(async (stack) => outside.openStack(config, stack, preview)),
  );
  try {
    return await use(opened);
  } finally {
    await Promise.all(opened.map(async ({ stack }) => stack.close()));
  }
}

/**
 * What is previewed of another stack of the config beside the one that is opened. Merging a branch changes all stacks that are read
 * from its repository; a folder stands for one of them.
 */
export function siblingPreview(
  { source }: StackConfig,
  { stack, preview }: Pick<StackToOpen, "stack" | "preview">,
): PreviewOf {
  const isSame =
    source.url === stack.source.url && describeRef(source) === describeRef(stack.source);
  return isSame && preview.ref !== undefined ? { ref: preview.ref } : {};
}
