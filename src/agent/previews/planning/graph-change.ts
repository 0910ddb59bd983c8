import { type StackTree } from "../../../core/children/tree.ts";
import { rootNameOf } from "../../../core/config/agent-config.ts";
import type { RenderedStack } from "../../../core/plan/stacks/graph/definition.ts";
import type { GraphChange } from "../../../core/report/previews/graph.ts";
import type { Checkout } from "../../source/checkout.ts";
import type { RunningFamily } from "./running-family.ts";

/**
 * The stacks of the previewed branch before and after the merge. The readers of a pull request may
 * lack access to any other repository.
 *
 * @param merged `checkouts` has the stacks among `reviews` that rendered.
 */
export function describeGraphChange(
  family: RunningFamily,
  merged: { readonly tree: StackTree; readonly checkouts: ReadonlyMap<string, Checkout> },
  reviews: GraphChange["reviews"],
): GraphChange {
  function baseOf(name: string): RenderedStack["desired"] | undefined {
    return family.tipCheckoutOf(name)?.desired;
  }
  function list({ stacks }: StackTree, desiredOf: typeof baseOf): readonly RenderedStack[] {
    return stacks.flatMap((config) => {
      const isShown =
        rootNameOf(config) === family.root.setup.config.name && family.isOnBranch(config);
      const desired = isShown ? desiredOf(config.name) : undefined;
      return desired === undefined ? [] : { config, desired };
    });
  }
  const after = list(merged.tree, (name) =>
    reviews.has(name) ? merged.checkouts.get(name)?.desired : baseOf(name),
  );
  const isComplete = after.length === merged.tree.stacks.length;
  return { before: list(family.tree, baseOf), after, isComplete, reviews };
}
