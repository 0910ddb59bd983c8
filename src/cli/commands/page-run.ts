import type { Replica } from "../../agent/manager/replica.ts";
import { readReach } from "../../agent/operations/reach.ts";
import type { Reconciler } from "../../agent/reconcile/reconciler.ts";
import { withDeadline } from "../../agent/runtime/timers.ts";
import { declaresChildren } from "../../core/children/settings/names.ts";
import { accessNamespaceOf } from "../../core/config/access/stack-namespace.ts";
import type { AgentConfig } from "../../core/config/agent-config.ts";
import type { ActionRequest, ActionResult, ReachCheck } from "../../ports/stack-actions.ts";
import type { CommandContext } from "../context/command-context.ts";
import type { ActionStacks } from "./page-stacks.ts";

export const LIMITS = {
  concurrency: 2,
  queued: 20,
  timeoutMs: 45_000,
  /** For a plan that the action can do without. */
  optionalPlanMs: 20_000,
  /** For the agent to plan a commit that the action has fetched first. */
  catchUpMs: 10_000,
  plannedChildren: 20,
} as const;

/** One request to the page, while it is carried out. */
export interface ActionRun {
  /** Opened like a command's, so that the running stack sees only writes to its state. */
  readonly stack: Reconciler;
  readonly request: ActionRequest;
  readonly mayReach: ReachCheck;
  readonly replica: Replica;
  readonly stacks: ActionStacks;
  readonly config: AgentConfig;
  readonly context: CommandContext;
}

export function done(message: string): ActionResult {
  return { outcome: "done", message: message.trimEnd() };
}

export function refuse(message: string): ActionResult {
  return { outcome: "refused", message };
}

/**
 * Checks the user's right on the stacks that a commit would create or move. It must come before any plan is shown.
 * @returns `undefined` if the action may go on.
 */
export async function checkReach(
  { stack, request, mayReach, replica, stacks, context }: ActionRun,
  target: string,
): Promise<ActionResult | undefined> {
  const { agentNamespace, config, ports } = stack.setup;
  if (!declaresChildren(config) || (await mayReach([{ namespace: "", name: "" }]))) {
    return undefined;
  }
  const limit = { timeoutMs: LIMITS.timeoutMs, signal: context.signal };
  const reach = await withDeadline(ports.clock, limit, async (signal) => {
    if (target === "tip") await stack.source.fetch();
    const commit = target === "tip" ? stack.source.tip : target;
    return readReach({ stack, running: replica.running, family: stacks.family, commit, signal });
  });
  if (reach === undefined) {
    return refuse(
      `the child stacks of that commit cannot be read; try again, or ask someone with the verb ${request.verb} in the whole cluster`,
    );
  }
  const scopes = reach.map((each) => ({
    name: each.name,
    namespace: accessNamespaceOf(each, agentNamespace),
  }));
  return (await mayReach(scopes)) ? undefined : { outcome: "denied", message: "" };
}
