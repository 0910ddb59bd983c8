import type { DeclaredFamily } from "../../agent/children/tree-walk.ts";
import type { Replica } from "../../agent/manager/replica.ts";
import { Reconciler } from "../../agent/reconcile/reconciler.ts";
import { ConfiguredStacks } from "../../agent/runtime/configured-stacks.ts";
import type { StackSetup } from "../../agent/runtime/setup.ts";
import { withDeadline } from "../../agent/runtime/timers.ts";
import { StackRegistry } from "../../agent/stacks/registry.ts";
import { declaresChildren } from "../../core/children/settings/names.ts";
import type { AgentConfig, StackConfig } from "../../core/config/agent-config.ts";
import { ClusterError } from "../../core/model/base/errors.ts";
import type { ActionRequest } from "../../ports/stack-actions.ts";
import { asUnread, findDeclaredStacks } from "../context/children/declared.ts";
import { listChildStates } from "../context/children/recorded.ts";
import type { CommandContext } from "../context/command-context.ts";

const TIMEOUT_MS = 45_000;

/** The stacks as an action on the page sees them. */
export interface ActionStacks {
  readonly family: DeclaredFamily;
  /** Opens a stack as a command does, so that a running one sees only writes to its state. The caller closes it. */
  readonly open: (name: string) => Reconciler;
}

/**
 * A standby knows a child only from its state, which lacks what a render needs. So for an action that plans, it
 * reads the declarations from Git, as `lockstep plan` does.
 * @throws {AgentError}
 */
export async function findActionStacks(
  replica: Replica,
  { stack: name, verb, showsSteps = false }: ActionRequest,
  agent: { readonly config: AgentConfig; readonly context: CommandContext },
): Promise<ActionStacks> {
  const setup = replica.setupOf(name);
  if (setup === undefined) {
    throw replica.view.statusOf(name) === undefined
      ? new ClusterError("no-such-stack", `stack ${name} is not running`)
      : new ClusterError("throttled", `stack ${name} is starting; try again in a moment`);
  }
  const isParent = declaresChildren(setup.config);
  const plans =
    (showsSteps || ["sync", "confirm", "rollback"].includes(verb)) &&
    setup.config.parent !== undefined;
  const reaches = isParent && ["sync", "confirm", "rollback", "resume"].includes(verb);
  if (replica.running.get(name) !== undefined || !(plans || reaches)) {
    return { family: replica.running.children.family, open: openerOf(setup, setup.stacks) };
  }
  const configured = replica.stacks.filter(({ parent }) => parent === undefined);
  const config = { ...agent.config, stacks: configured };
  const context = { ...agent.context, renders: new Map() };
  const limit = { timeoutMs: TIMEOUT_MS, signal: context.signal };
  const declared = await withDeadline(setup.ports.clock, limit, async () => {
    const states = await listChildStates(config, context);
    const found = await findDeclaredStacks(config, { states }, context);
    await found.close();
    return found;
  });
  if (declared === undefined) {
    throw new ClusterError("unreachable", "the repository did not answer the agent in time");
  }
  // Only the leader lists the pull requests that declare environments.
  const names = new Set(declared.stacks.map((each) => each.name));
  const undeclared = replica.stacks.flatMap(({ parent, ...each }) =>
    parent === undefined || names.has(each.name) ? [] : asUnread({ ...each, parent }),
  );
  const stacks = new ConfiguredStacks([...declared.stacks, ...undeclared]);
  stacks.pinnedChildren = declared.tree.children;
  return { family: declared.family, open: openerOf(setup, stacks) };
}

function openerOf(setup: StackSetup, stacks: ConfiguredStacks): ActionStacks["open"] {
  return (name) => {
    const config: StackConfig = stacks.current.get(name) ?? setup.config;
    return new Reconciler(
      { ...setup.readOnlySetupOf(config, { stacks }), config },
      new StackRegistry(),
    );
  };
}
