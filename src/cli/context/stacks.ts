import type { LoadedConfig } from "./config.ts";
import type { OpenedStack, Outside } from "./outside.ts";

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
