import type { AgentConfig, StackConfig } from "../../../core/config/agent-config.ts";
import { declaresChildren } from "../../../core/config/children/tree.ts";
import { ClusterError } from "../../../core/model/base/errors.ts";
import { parseRollouts } from "../../../core/plan/inventory/rollout-history.ts";
import { readStoredState } from "../../../core/plan/inventory/state-config-map.ts";
import { readStatus } from "../../../core/plan/inventory/stored-status.ts";
import type { RollbackDocument } from "../../../core/report/documents/rollback-document.ts";
import { findChildrenFromState, listChildStates } from "../../context/children/recorded.ts";
import type { CommandContext } from "../../context/command-context.ts";
import { describeActiveHooks, reverseVersions } from "./output.ts";

/**
 * The descendant stacks that changed in the rollouts to undo, with the version changes that the
 * rollback makes in each. A failure to list them is only logged, because it must not stop a rollback.
 */
export async function readChildrenToRollBack(
  parent: StackConfig,
  { target, undone }: RollbackDocument,
  config: AgentConfig,
  context: CommandContext,
): Promise<Pick<RollbackDocument, "children">> {
  if (!declaresChildren(parent)) return {};
  const states = await listChildStates(config, context).catch((error: unknown) => {
    if (!(error instanceof ClusterError)) throw error;
    context.log.warn(`cannot list the child stacks: ${error.message}`, { code: error.code });
    return undefined;
  });
  if (states === undefined || target === undefined) return { children: [] };
  const undoneCommits = new Set(undone.map(({ commit }) => commit));
  const children = findChildrenFromState([parent], states, config.agent.namespace).flatMap(
    ({ name }) => {
      const { live: stateConfigMap = {} } = states.get(name) ?? {};
      const { rollouts, status } = readStoredState(stateConfigMap);
      const undoneRollouts = parseRollouts(rollouts).filter(
        ({ commit, start }) => undoneCommits.has(commit) && start > (target.end ?? target.start),
      );
      if (undoneRollouts.length === 0) return [];
      // The child was created by an undone rollout. The trigger `found` marks a stack that already
      // existed when its history began.
      const isNew = undoneRollouts.some(
        ({ number, trigger }) => number === 1 && trigger !== "found",
      );
      return {
        name,
        versions: reverseVersions(undoneRollouts),
        ...(isNew && { isNew }),
        ...describeActiveHooks(readStatus(status)),
      };
    },
  );
  return { children };
}
