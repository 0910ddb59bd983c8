import type { StackConfig } from "../../core/config/agent-config.ts";
import { describeRef } from "../../core/config/git/ref.ts";
import type { SourcePort } from "../../ports/source-port.ts";
import type { PreviewSource } from "../arguments/command.ts";
import type { OpenStackOptions } from "./command-context.ts";

/**
 * What another stack of the configuration reads while `stack` is previewed. A ref applies to every
 * stack that follows the same branch or tag, because a merge changes them all. A folder does not.
 */
export function previewOfOtherStack(
  { name, source }: StackConfig,
  { stack, preview }: Pick<OpenStackOptions, "stack" | "preview">,
): PreviewSource {
  const stackPreview = preview.byStack?.get(name);
  if (stackPreview !== undefined) return stackPreview;
  const hasSameUrlAndRef =
    source.url === stack.source.url && describeRef(source) === describeRef(stack.source);
  return hasSameUrlAndRef && preview.ref !== undefined ? { ref: preview.ref } : {};
}

/**
 * Opens a stack's source. If the preview has a `tip`, `findTip` returns that commit or throws that
 * error without asking Git, so that a parent stays at the commit that declares its children.
 */
export function openPinned(
  { name }: StackConfig,
  preview: PreviewSource,
  open: (stackPreview: PreviewSource) => SourcePort,
): SourcePort {
  const stackPreview = preview.byStack?.get(name) ?? preview;
  const { tip } = stackPreview;
  const source = open(stackPreview);
  if (tip === undefined) return source;
  return {
    ...source,
    async findTip() {
      if (typeof tip === "string") return tip;
      throw tip;
    },
  };
}

/** The top-level stack that a child descends from, or else the stack itself. */
export function topLevelStackOf({ config, stack, stacks }: OpenStackOptions): StackConfig {
  const allStacks = stacks?.current.all ?? config.stacks;
  return allStacks.find(({ name }) => name === stack.parent?.lineage[0]) ?? stack;
}
