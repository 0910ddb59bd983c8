import { planResume } from "../../agent/operations/resume-plan.ts";
import { withDeadline } from "../../agent/runtime/timers.ts";
import { ClusterError, tolerate } from "../../core/model/base/errors.ts";
import { shortCommit } from "../../core/model/base/text.ts";
import { listApprovedCommits } from "../../core/report/messages/approval.ts";
import { warnOfUndoneRollout } from "../../core/report/messages/rollouts.ts";
import { findConfirmation } from "../../core/state/status/actions.ts";
import { nameChange } from "../../core/state/status/named-commit.ts";
import type { StackStatus } from "../../core/state/status/status-document.ts";
import type { ActionResult } from "../../ports/stack-actions.ts";
import { listConfirmed, listConfirmedIds } from "../status/confirmation.ts";
import { hasSomethingToShow, listPlans } from "../status/plan.ts";
import { describePlan, type PlanParts, warningLine } from "../status/plan-parts.ts";
import { listResumePlan } from "../status/resume-plan.ts";
import {
  addDiffs,
  type Contents,
  listDescendants,
  type Plans,
  readContents,
  readPlans,
} from "./page-plans.ts";
import { type ActionRun, checkReach, LIMITS, refuse } from "./page-run.ts";

/** What a user agrees to. It never names the branch's commit, which other teams move too. */
interface Form {
  /** The content of each stack that the action affects. `undefined` if the form does not show it. */
  readonly contents: Contents | undefined;
  /** What else the action is about, such as the suspension that it ends. */
  readonly subject?: unknown;
  readonly list: () => Promise<PlanParts>;
}

/** Acts only if the request has the digest of this form. Any replica computes the same one. */
export async function ifPlanIsSeen(
  { request, context }: ActionRun,
  { contents, list, subject }: Form,
  act: () => Promise<ActionResult>,
): Promise<ActionResult> {
  const keys = [...(contents ?? [])].map((entry) => entry.join(" ")).toSorted();
  const { stack, verb, prune = false } = request;
  const plan = context.sha256(JSON.stringify([stack, verb, prune, subject, keys]));
  if (request.plan === plan) return act();
  const outcome = request.plan === undefined ? "planned" : "plan-changed";
  return { outcome, plan, ...describePlan(await list()) };
}

/** An approval covers the stack, and the descendants that wait for it. */
export async function ifSyncIsSeen(
  run: ActionRun,
  act: (plan: StackStatus, contents: readonly string[]) => Promise<ActionResult>,
): Promise<ActionResult> {
  const result = await readValidPlans(run);
  if (!("plans" in result)) return result;
  const { plans } = result;
  const [plan, ...descendants] = plans;
  const { rollouts } = run.stack.state;
  const needsApproval = run.stack.holds.approval.isNeeded;
  const waiting = descendants.filter(
    (each) => needsApproval && (each.approval ?? (each.suspended && !isPinned(each))),
  );
  const contents = await readPlannedContents(run, waiting);
  if (contents === undefined) return refuse("planning took too long");
  async function list(): Promise<PlanParts> {
    const undone = warnOfUndoneRollout(rollouts);
    const commits = listApprovedCommits(plans, rollouts[0]).map((line) => [line]);
    const lead = [...(undone === "" ? [] : [warningLine(undone)]), ...commits];
    return [...(needsApproval ? lead : []), ...(await listSteps(run, plans))];
  }
  const keys = [...contents.values()].filter((key) => key !== undefined);
  return ifPlanIsSeen(run, { contents, list }, async () => act(plan, keys));
}

interface Question {
  readonly kind: "reset" | "prune";
  /** The stored status that asks it. */
  readonly status: StackStatus;
}

/**
 * A confirmation covers the stack, and the descendants that ask for one.
 * @param act Gets the commit that has the confirmed content now.
 */
export async function ifConfirmationIsSeen(
  run: ActionRun,
  { kind, status }: Question,
  act: (commit: string) => Promise<ActionResult>,
): Promise<ActionResult> {
  if (kind === "prune" && isPinned(status)) return ifPinnedPruneIsSeen(run, status, act);
  const result = await readValidPlans(run);
  if (!("plans" in result)) return result;
  const [plan, ...descendants] = result.plans;
  const asking = descendants.filter((each) => findConfirmation(each) && !isPinned(each));
  const contents = await readPlannedContents(run, asking);
  if (contents === undefined) return refuse("planning took too long");
  const form: Form =
    kind === "prune"
      ? { contents, ...describePrune(run, [plan, ...asking]) }
      : {
          contents,
          list: async () => [
            [`confirms the reset at ${shortCommit(plan.tip)}`],
            ...(await listSteps(run, result.plans)),
          ],
        };
  return ifPlanIsSeen(run, form, async () => act(plan.tip));
}

/** A rollback or a window keeps the stack at an earlier commit, so a plan of the newest one would mislead. */
async function ifPinnedPruneIsSeen(
  run: ActionRun,
  status: StackStatus,
  act: (commit: string) => Promise<ActionResult>,
): Promise<ActionResult> {
  const denial = await checkReach(run, status.revision);
  if (denial !== undefined) return denial;
  const asking = listDescendants(run).flatMap((each) =>
    each && isPinned(each) && findConfirmation(each) ? each : [],
  );
  const contents = new Map([[status.name, status.revision]]);
  const form = { contents, ...describePrune(run, [status, ...asking]) };
  return ifPlanIsSeen(run, form, async () => act(status.revision));
}

/** The objects count too, because a change that came and went since the form leaves more of them to delete. */
function describePrune({ stack }: ActionRun, plans: Plans): Omit<Form, "contents"> {
  const heading = `confirms the prune at ${nameChange(plans[0])}, and applies no other change`;
  const condition = stack.holds.approval.isNeeded ? "; the commit needs its approval too" : "";
  return {
    subject: listConfirmedIds(plans),
    list: async () => [[heading, condition], ...listConfirmed(plans)],
  };
}

/** A resume covers the stacks whose steps it shows. A stack that cannot be planned can still be resumed. */
export async function ifResumeIsSeen(
  run: ActionRun,
  { parts, subject }: { readonly parts: PlanParts; readonly subject: unknown },
  act: () => Promise<ActionResult>,
): Promise<ActionResult> {
  const { stack, request, context } = run;
  const limit = { timeoutMs: LIMITS.optionalPlanMs, signal: context.signal };
  const plan =
    request.showsSteps === true
      ? await withDeadline(stack.setup.ports.clock, limit, async (signal) =>
          planResume(stack, signal).catch(tolerate(ClusterError)),
        )
      : undefined;
  async function list(): Promise<PlanParts> {
    if (request.showsSteps !== true) return parts;
    return plan === undefined || (await checkReach(run, stack.source.tip)) !== undefined
      ? [...parts, warningLine("the steps cannot be shown; to see them, run lockstep plan")]
      : [...parts, ...listResumePlan(plan, context.now())];
  }
  return ifPlanIsSeen(run, { contents: plan?.contents, subject, list }, act);
}

async function readValidPlans(run: ActionRun): ReturnType<typeof readPlans> {
  const result = await readPlans(run);
  if (!("plans" in result)) return result;
  const [{ problems, revision }] = result.plans;
  if (revision !== "" && problems.length === 0) return result;
  return { outcome: "refused", ...describePlan(await listSteps(run, result.plans)) };
}

async function listSteps(run: ActionRun, plans: Plans): Promise<PlanParts> {
  const [plan, ...descendants] = await addDiffs(run, plans);
  const showsOwn = descendants.length === 0 || hasSomethingToShow(plan) || plan.lints.length > 0;
  const stacks = showsOwn ? [plan, ...descendants] : descendants;
  return listPlans({ stacks }, { nowMs: run.context.now(), isForAction: true });
}

/** The content that the stack has just planned, and that which the agent has planned for these descendants. */
async function readPlannedContents(
  run: ActionRun,
  descendants: readonly StackStatus[],
): Promise<Contents | undefined> {
  const { stack, replica, request } = run;
  const known = new Map([
    [request.stack, stack.source.contentKey],
    ...descendants.map(
      ({ approval, name }) =>
        [name, approval?.content ?? replica.running.get(name)?.source.contentKey] as const,
    ),
  ]);
  return readContents(run, [...known.keys()], (name) => known.get(name));
}

function isPinned({ rollback, window }: StackStatus): boolean {
  return (rollback ?? window) !== undefined;
}
