import type { StackConfig } from "../../core/config/agent-config.ts";
import type { AgentError } from "../../core/model/base/errors.ts";
import { lastWriteTimeOf } from "../../core/state/objects/agent-liveness.ts";
import { readStatus, renderStatusText } from "../../core/state/records/stored-status.ts";
import { withVerdict } from "../../core/state/verdict/assessment.ts";
import type { StackSetup } from "../runtime/setup.ts";
import { StateStore } from "../state/store.ts";
import { initialStatus } from "./live-view.ts";

/**
 * Adds an error to a stopped stack's stored status. Nothing is taken from the stack's memory.
 * @param writer The stack's last setup, or its parent's if it did not open.
 * @throws {ClusterError}
 */
export async function storeErrorStatus(
  config: StackConfig,
  { code, message }: AgentError,
  writer: StackSetup,
): Promise<void> {
  const ids = writer.idsOf(config);
  const rules = { ...writer.rules, ...ids };
  const state = new StateStore({ ...writer, ...ids, config, rules });
  const { live } = await state.read();
  // A new state needs an inventory, which only the stack's own identity can search for.
  if (live === undefined && writer.config.name !== config.name) return;
  await state.writeOrThrow((stored) => {
    const {
      rollout: _,
      reconciling: __,
      ...last
    } = readStatus(stored.status) ?? initialStatus(config);
    const { notEnforcing = { lastSeenAt: lastWriteTimeOf(live, rules.manager) } } = last;
    const refusals = [{ id: "", code, message }];
    const status = { ...last, refusals, ...(last.revision !== "" && { notEnforcing }) };
    return { status: renderStatusText(writer.mask.apply(withVerdict(status, false))) };
  });
}
