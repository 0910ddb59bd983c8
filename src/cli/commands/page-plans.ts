import pLimit from "p-limit";
import {
  previewStack,
  readTipContent,
  withStoredRollback,
} from "../../agent/operations/preview.ts";
import { pause, withDeadline } from "../../agent/runtime/timers.ts";
import { isApprovedAlone } from "../../core/children/settings/holds.ts";
import { shortCommit } from "../../core/model/base/text.ts";
import type { StackStatus } from "../../core/state/status/status-document.ts";
import type { ActionResult } from "../../ports/stack-actions.ts";
import { type ActionRun, checkReach, LIMITS, refuse } from "./page-run.ts";

const POLL_MS = 250;
const CONCURRENT_RENDERS_MAX = 8;

/** The plan of the stack, followed by the statuses of the descendants that are not in sync. */
export type Plans = readonly [StackStatus, ...StackStatus[]];

/** The `contentKey` of each stack, by name. */
export type Contents = ReadonlyMap<string, string | undefined>;

/** Plans the newest commit. There may be thousands of descendants, so their plans are the agent's. */
export async function readPlans(run: ActionRun): Promise<ActionResult | { readonly plans: Plans }> {
  const { stack, replica, request, context } = run;
  const { config, ports } = stack.setup;
  replica.requestFetch(config);
  stack.holds.approval.previewsPrune = request.prune === true;
  const limit = { timeoutMs: LIMITS.timeoutMs, signal: context.signal };
  const plan = await withDeadline(ports.clock, limit, async () =>
    previewStack(stack, { hasDiffs: true }),
  );
  if (plan === undefined) return refuse("planning took too long");
  const denial = await checkReach(run, plan.tip);
  if (denial !== undefined) return denial;
  const pending = await waitForDescendants(run, plan.tip);
  if (pending === undefined) {
    return refuse(`the agent is still planning ${shortCommit(plan.tip)}; try again in a moment`);
  }
  // The page begins with that warning instead.
  const lints = plan.lints.filter(({ where }) => request.command ?? where !== "approval");
  return { plans: [withStoredRollback({ ...plan, lints }, stack), ...pending] };
}

export async function readPlansWithDiffs(run: ActionRun): ReturnType<typeof readPlans> {
  const result = await readPlans(run);
  return "plans" in result ? { plans: await addDiffs(run, result.plans) } : result;
}

/** The descendants that are not in sync at `tip`. `undefined` if the agent does not plan them in time. */
async function waitForDescendants(
  run: ActionRun,
  tip: string,
): Promise<readonly StackStatus[] | undefined> {
  const { stack, replica, context } = run;
  const { config, ports } = stack.setup;
  const limit = { timeoutMs: LIMITS.catchUpMs, signal: context.signal };
  return withDeadline(ports.clock, limit, async (signal) => {
    while (!signal.aborted) {
      const descendants = listDescendants(run);
      const isBehind =
        descendants.length > 0 &&
        (replica.view.statusOf(config.name)?.tip !== tip ||
          descendants.some((each) => each?.reconciling ?? (!each || isStarting(each))));
      if (!isBehind) return descendants.flatMap((each) => (each?.inSync === false ? each : []));
      await pause(ports.clock, POLL_MS, signal);
    }
    return undefined;
  });
}

/** The agent's statuses of the descendants that the action reaches. */
export function listDescendants({
  stack,
  replica,
  request,
}: ActionRun): readonly (StackStatus | undefined)[] {
  const { config, stacks } = stack.setup;
  // The sync of a manual Application deploys nothing below it, and removes children only with `prune`.
  const isAlone = request.verb === "sync" && isApprovedAlone(config);
  return stacks.current.all
    .filter(({ parent }) => parent?.lineage.includes(config.name))
    .filter(({ parent }) => !isAlone || (parent?.isRemoved === true && request.prune === true))
    .map(({ name }) => replica.view.statusOf(name));
}

function isStarting({ problems, refusals, tip }: StackStatus): boolean {
  return tip === "" && problems.length + refusals.length === 0;
}

/** A status has no diffs, so the first descendants are planned to show them. */
export async function addDiffs(run: ActionRun, [plan, ...descendants]: Plans): Promise<Plans> {
  const { stack, stacks, context } = run;
  const planned = new Set(
    descendants
      .toSorted((a, b) => Number(a.approval === undefined) - Number(b.approval === undefined))
      .slice(0, LIMITS.plannedChildren),
  );
  const limit = { timeoutMs: LIMITS.optionalPlanMs, signal: context.signal };
  const withDiffs = await withDeadline(stack.setup.ports.clock, limit, async (signal) =>
    pLimit(LIMITS.concurrency).map(descendants, async (status) => {
      if (!planned.has(status) || signal.aborted) return status;
      await using child = stacks.open(status.name);
      const preview = await previewStack(child, { hasDiffs: true });
      const diffs = new Map(preview.objects.map(({ id, diff }) => [id, diff]));
      const objects = status.objects.map((each) => {
        const diff = diffs.get(each.id);
        return diff === undefined ? each : { ...each, diff };
      });
      return { ...status, objects };
    }),
  );
  return [plan, ...(withDiffs ?? descendants)];
}

/**
 * Renders the newest commit for these stacks.
 * @param findKnown Gives the key of a stack that needs no render.
 * @returns `undefined` if that takes too long.
 */
export async function readContents(
  { stack, stacks, context }: ActionRun,
  names: readonly string[],
  findKnown?: (name: string) => string | undefined,
): Promise<Contents | undefined> {
  const limit = { timeoutMs: LIMITS.optionalPlanMs, signal: context.signal };
  return withDeadline(stack.setup.ports.clock, limit, async (signal) => {
    const entries = await pLimit(CONCURRENT_RENDERS_MAX).map(names, async (name) => {
      const known = findKnown?.(name);
      if (known !== undefined || signal.aborted) return [name, known] as const;
      await using opened = stacks.open(name);
      return [name, await readTipContent(opened)] as const;
    });
    return new Map(entries);
  });
}
