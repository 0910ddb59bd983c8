import { declaresChildren } from "../../core/children/settings/names.ts";
import { rootNameOf } from "../../core/config/agent-config.ts";
import { leaseNameOf } from "../../core/config/lease-name.ts";
import { formatRefusalSignal } from "../../core/report/status/refusal-signal.ts";
import type { LeaseSignals } from "../../ports/lease-port.ts";
import type { StackRegistry } from "../stacks/registry.ts";
import { withDescendants } from "../state/liveness.ts";
import type { StackManager } from "./manager.ts";

/** More names than this make the whole family unconfirmed, which keeps the Lease small. */
const NAMES_MAX = 200;

type Manager = Pick<StackManager, "get" | "selectedStacks">;
type Registry = Pick<StackRegistry, "children">;

/** What the leader stores with each renewal of a Lease. */
export function signalsOf(lease: string, manager: Manager, registry: Registry): LeaseSignals {
  return { ...signalUnconfirmed(lease, manager, registry), refused: signalRefused(lease, manager) };
}

/** The errors of the Lease's stacks that cannot write their state, or cannot even read it. */
function signalRefused(lease: string, manager: Manager): string {
  const errorsByStack = manager.selectedStacks.flatMap((config) => {
    const stack = manager.get(config.name);
    if (stack === undefined) return [];
    const error = stack.errors.get(stack.state.current === undefined ? "cluster" : "state");
    if (error === undefined || leaseNameOf(config) !== lease) return [];
    return [[config.name, stack.setup.mask.apply(error)] as const];
  });
  return formatRefusalSignal(new Map(errorsByStack));
}

/**
 * For a top-level stack's Lease: the stacks of that family whose stored status may say "in sync" although its
 * own does not. `shop/*` stands for a stack and all its descendants.
 */
function signalUnconfirmed(
  lease: string,
  manager: Manager,
  { children }: Registry,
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
