import { rootNameOf } from "../../../core/config/agent-config.ts";
import { inheritSuspension, suspensionAfterMove } from "../../../core/report/status/suspension.ts";
import type { Suspension } from "../../../core/state/holds/suspension.ts";
import { activeSuspension } from "../../../core/state/holds/suspension.ts";
import { isLeftToTool } from "../../../core/state/holds/switch-record.ts";
import type { StackHold } from "../../../core/target/holds.ts";
import type { HoldContext } from "./context.ts";
/** The holds that follow from the settings and the stored states alone. */
export const STORED_HOLDS = [findSuspension, findStateHold, findSwitchHold];

/** A stack is also suspended with its ancestors, and with the stacks that a move or a rename has taken it from. */
export function findSuspension({ setup, state }: HoldContext): StackHold<"suspension"> | undefined {
  const suspension =
    activeSuspension(state.current?.content, setup.ports.clock.now()) ??
    findInheritedSuspension({ setup, state });
  const endsAtMs = Date.parse(suspension?.until ?? "") || undefined;
  return suspension && { cause: "suspension", suspension, endsAtMs };
}

function findInheritedSuspension({
  setup: { config, ports },
  state,
}: Pick<HoldContext, "setup" | "state">): Suspension | undefined {
  const { formerName, lineage = [], suspendedInGit } = config.parent ?? {};
  const sources = state.listSuspensionSources();
  for (const name of sources) {
    const suspension = activeSuspension(state.contentOf(name), ports.clock.now());
    if (suspension === undefined) continue;
    if (lineage.includes(name)) return inheritSuspension(suspension, name);
    const isReplaced = name === formerName || state.predecessors.includes(name);
    return inheritSuspension(suspension, name, isReplaced ? "replaced" : "left");
  }
  // A stack that is itself suspended in Git is only observed.
  for (const name of suspendedInGit === undefined ? sources.slice(lineage.length) : []) {
    const cause = state.findSuspensionInGit(name);
    if (cause !== undefined) return suspensionAfterMove(name, cause);
  }
  return undefined;
}

/** A state that is not known may have a suspension, and one that cannot be written records no rollout. */
function findStateHold({ state }: HoldContext): StackHold | undefined {
  const isRead =
    state.current !== undefined && state.listSuspensionSources().every((it) => state.contentOf(it));
  if (!isRead) return { cause: "unread-state" };
  return state.refusedStack === undefined ? undefined : { cause: "refused-state" };
}

/** `lockstep switch` keeps its record in the state of the top-level stack. */
export function findSwitchHold({ setup: { config }, state }: HoldContext): StackHold | undefined {
  const { switched } = state.contentOf(rootNameOf(config)) ?? {};
  return switched && isLeftToTool(switched, config) ? { cause: "switch" } : undefined;
}
