import { leaseNameOf } from "../../core/config/children/lease-name.ts";
import { declaresChildren, rootNameOf } from "../../core/config/children/tree.ts";
import type { LeaseSignals } from "../../ports/lease-port.ts";
import type { StackRegistry } from "../stacks/registry.ts";
import { withDescendants } from "../state/liveness.ts";
import type { StackManager } from "./manager.ts";

/** More names than this make the whole family unconfirmed, which keeps the Lease small. */
const NAMES_MAX = 200;

/**
 * What the leader stores with each renewal of a top-level stack's Lease: the stacks of that family whose stored
 * status may say "in sync" although its own does not. `shop/*` stands for a stack and all its descendants.
 */
export function signalUnconfirmed(
  lease: string,
  manager: Pick<StackManager, "get" | "selectedStacks">,
  { children }: Pick<StackRegistry, "children">,
): LeaseSignals | undefined {
  const { selectedStacks } = manager;
  const root = selectedStacks.find((each) => !each.parent && leaseNameOf(each) === lease)?.name;
  if (root === undefined) return undefined;
  const names = selectedStacks
    .filter((each) => rootNameOf(each) === root)
    .flatMap((config) => {
      const { name } = config;
      const hasUnknownChildren =
        declaresChildren(config) && children.feedOf(name).record.declarations === undefined;
      if (hasUnknownChildren) return withDescendants(name);
      return manager.get(name)?.recorder.mayStoreFalseInSync === false ? [] : name;
    });
  return { unconfirmed: names.length > NAMES_MAX ? withDescendants(root) : names.join(" ") };
}
