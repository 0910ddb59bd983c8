import type { Replica } from "../../agent/manager/replica.ts";
import {
  type Approval,
  confirmPrune,
  confirmReset,
  isTipReviewed,
  readChanges,
  releaseUpgradeHold,
  requestSync,
} from "../../agent/operations/controls.ts";
import { requestRollback } from "../../agent/operations/rollback.ts";
import type { Reconciler } from "../../agent/reconcile/reconciler.ts";
import type { AgentConfig } from "../../core/config/agent-config.ts";
import { ClusterError } from "../../core/model/base/errors.ts";
import type { Parsed } from "../../core/model/base/problem.ts";
import { parseDuration } from "../../core/model/values/duration.ts";
import { HOTFIX_MS_MAX } from "../../core/plan/policy/hotfix-request.ts";
import { describeApproval } from "../../core/report/messages/approval.ts";
import { warnOfUndoneRollout } from "../../core/report/messages/rollouts.ts";
import { activeSuspension, type Suspension } from "../../core/state/holds/suspension.ts";
import { describeActor, findConfirmation } from "../../core/state/status/actions.ts";
import type { StackStatus } from "../../core/state/status/status-document.ts";
import { isTipRejected } from "../../core/state/status/status-predicates.ts";
import type { ActionRequest, ActionResult, CommandRequest } from "../../ports/stack-actions.ts";
import { invalid, unreviewedTipProblem } from "../arguments/problems.ts";
import { isEndTime } from "../arguments/validation.ts";
import type { CommandContext } from "../context/command-context.ts";
import { Invocation } from "../invocation/invocation.ts";
import { changeHotfix, type HotfixOutcome } from "./hotfix.ts";
import { readDescendantStates } from "./rollback/children.ts";
import { chooseRollbackOf, prepareRollback, type RollbackDocuments } from "./rollback/command.ts";
import { describeChoice } from "./rollback/output.ts";
import { resume, type SuspensionResult, suspensionOf } from "./suspend.ts";
import { findHeldChildren, type StackSuspension, suspendOrResumeOne } from "./suspend-all.ts";

/** The longest wait of one request, which a proxy may end after a minute. */
const WAIT_MS_MAX = 45_000;

type SuspensionAnswer =
  | SuspensionResult
  | { readonly own: StackSuspension; readonly children: readonly StackSuspension[] };

/** What a command with `--server` gets for each verb, and prints as a local one would. */
export interface CommandResults {
  readonly suspend: SuspensionAnswer;
  readonly resume: SuspensionAnswer;
  readonly hotfix: HotfixOutcome;
  /** Send `plan` back to store the rollback. It is absent if that is stored already. */
  readonly rollback: RollbackDocuments & { readonly plan?: string };
  /** The plans, for a dry run. */
  readonly sync: readonly StackStatus[] | null;
  readonly confirm: null;
}

interface CommandAction {
  readonly stack: Reconciler;
  readonly request: ActionRequest;
  readonly options: CommandRequest;
  readonly replica: Replica;
  readonly config: AgentConfig;
  readonly context: CommandContext;
  /** Checks the user's right on the stacks of a commit. @returns `undefined` if the action may go on. */
  readonly checkReach: (target: string) => Promise<ActionResult | undefined>;
  /** @returns `undefined` if the suspension is stored. */
  readonly suspend: (
    suspension: Pick<Suspension, "reason" | "until">,
  ) => Promise<ActionResult | undefined>;
  /** Plans the newest commit, as the page does before an approval. */
  readonly readPlans: () => Promise<ActionResult | { readonly plans: readonly StackStatus[] }>;
}

/** Like a command, and unlike a button, these ask nothing. `undefined` for a verb that has one form only. */
export async function actAsCommand(action: CommandAction): Promise<ActionResult | undefined> {
  const actions: Partial<Record<string, (typeof ACTIONS)[keyof CommandResults]>> = ACTIONS;
  return actions[action.request.verb]?.(action);
}

const ACTIONS: Record<keyof CommandResults, (action: CommandAction) => Promise<ActionResult>> = {
  async suspend({ stack, request, options, context, suspend }) {
    const { until } = request;
    if (until !== undefined && !isEndTime(until)) return refuse("--until", "is invalid");
    const suspension = suspensionOf({ reason: describeActor(request), until }, context.now());
    if (options.isForAll === true) {
      const own = await suspendOrResumeOne(stack, suspension);
      return answer({ own, children: [] }, own.isChanged === true);
    }
    return (await suspend(suspension)) ?? answer({ stack: request.stack, suspension });
  },

  async resume(action) {
    const { stack, request, options, context } = action;
    const { content } = await stack.state.read();
    const isSuspended = activeSuspension(content, context.now()) !== undefined;
    const { rollback } = content;
    const endsRollback = rollback !== undefined && !isSuspended && options.isForAll !== true;
    const denial = await action.checkReach((endsRollback ? undefined : rollback?.to) ?? "tip");
    if (denial !== undefined) return denial;
    if (options.isForAll !== true) {
      const result = { stack: request.stack, suspension: undefined, ...(await resume(stack)) };
      return answer(result, isSuspended || endsRollback);
    }
    const states = await readDescendantStates(
      stack.setup.config,
      invocationOf(action, commandOf(request)),
    );
    const children = findHeldChildren([...(states?.values() ?? [])], context.now());
    const own = await suspendOrResumeOne(stack, undefined);
    return answer({ own, children }, own.isChanged === true);
  },

  async hotfix({ stack, request, options, context }) {
    const afterMs = parseDuration(request.for ?? "2h") ?? 0;
    if (afterMs === 0 || afterMs > HOTFIX_MS_MAX) return refuse("--for", "is invalid");
    const outcome = await changeHotfix(stack, context.signal, {
      id: request.object ?? "",
      durationMs: request.end === true ? undefined : afterMs,
      reason: `started ${describeActor(request)}`,
      timeoutMs: Math.min(options.timeoutMs ?? WAIT_MS_MAX, WAIT_MS_MAX),
    });
    return outcome.ok ? answer(outcome.value, outcome.value.result !== "none") : reject(outcome);
  },

  async rollback(action) {
    const { stack, request, options, context } = action;
    const invocation = invocationOf(action, {
      ...commandOf(request),
      name: "rollback",
      to: request.to,
      allowsDowngrade: request.allowDowngrade === true,
      isConfirmed: false,
      isDryRun: options.isDryRun === true,
      timeoutMs: options.timeoutMs ?? WAIT_MS_MAX,
    } as const);
    const user = options.isDryRun === true ? undefined : request.user;
    const chosen = await chooseRollbackOf(stack, invocation, user);
    if (!chosen.ok) return reject(chosen);
    const { choice } = chosen.value;
    const denial = await action.checkReach(choice.rollback.to);
    if (denial !== undefined) return denial;
    const plan = context.sha256(JSON.stringify({ ...choice.rollback, since: "" }));
    if (request.plan === undefined) {
      const prepared = await prepareRollback(stack, invocation, user, chosen);
      if (!prepared.ok) return reject(prepared);
      const { planned, preview } = prepared.value;
      return answer({ planned, preview, ...(choice.kind === "chosen" && { plan }) }, false);
    }
    if (request.plan !== plan || choice.kind !== "chosen") {
      const message = `stack ${request.stack}: nothing was changed, because another rollout has just begun; run the command again`;
      throw new ClusterError("conflict", message);
    }
    await requestRollback(stack, chosen.value.request, choice.rollback);
    const planned = describeChoice(request.stack, choice);
    return answer({ planned, preview: planned });
  },

  async sync({ stack, request, options, replica, checkReach, readPlans }) {
    if (options.isDryRun === true) {
      const result = await readPlans();
      return "plans" in result ? answer(result.plans, false) : result;
    }
    await stack.source.fetch();
    const { tip } = stack.source;
    // The wait that follows reports why Git cannot be read.
    if (tip === "") return answer(null, false);
    const denial = await checkReach(tip);
    if (denial !== undefined) return denial;
    if (options.reviewed !== undefined && !(await isTipReviewed(stack, options.reviewed))) {
      const problems = [unreviewedTipProblem(stack.setup.config.name, options.reviewed, tip)];
      return reject({ ok: false, problems });
    }
    await releaseUpgradeHold(stack);
    // Only a stack that the user has named is approved.
    const mayApprove = options.isForAll !== true && stack.holds.approval.isNeeded;
    const result = mayApprove ? await approve(stack, request) : answer(null);
    replica.requestFetch(stack.setup.config, tip);
    return result;
  },

  async confirm({ stack, options: { confirmedPrune, confirmedReset }, checkReach }) {
    const status = await stack.state.readStatus();
    const { kind, commit = "" } = (status && findConfirmation(status)) ?? {};
    const typed = kind === "reset" ? confirmedReset : confirmedPrune;
    if (kind === undefined || typed === undefined || !commit.startsWith(typed)) {
      const where = confirmedPrune === undefined ? "--confirm-reset" : "--confirm-prune";
      const what = `the stack ${stack.setup.config.name} does not ask for this confirmation, nothing was confirmed`;
      return reject(invalid(where, what, kind === undefined ? "" : `--confirm-${kind} ${commit}`));
    }
    const denial = await checkReach(commit);
    if (denial !== undefined) return denial;
    return (await (kind === "prune" ? confirmPrune : confirmReset)(stack, commit))
      ? answer(null)
      : refuse(`--confirm-${kind}`, `${typed} is not the latest commit, nothing was confirmed`);
  },
};

/** Approves the fetched tip. After a refusal the command goes on, and shows the status that explains it. */
async function approve(stack: Reconciler, { prune }: ActionRequest): Promise<ActionResult> {
  const { source, state } = stack;
  const changes = await readChanges(stack);
  const stored = await state.readStatus();
  const isInvalid = stored?.tip === source.tip ? isTipRejected(stored) : source.problems.length > 0;
  const { commit, refusal }: Approval = isInvalid
    ? { refusal: "nothing was approved, because the newest commit is invalid" }
    : await requestSync(stack, source.tip, { prune });
  if (refusal !== undefined) return { ...answer(null, false), message: refusal };
  const message = warnOfUndoneRollout(state.rollouts);
  return { ...answer(null), message, ...describeApproval(changes, commit) };
}

/** The reason names the user wherever it is shown. */
function commandOf(request: ActionRequest) {
  const reason = describeActor(request);
  return { config: "", output: "json", stack: request.stack, reason } as const;
}

function invocationOf<Options extends Invocation["command"]>(
  { stack, config, context }: CommandAction,
  command: Options,
): Invocation<Options> {
  return new Invocation(command, { config, stacks: [stack.setup.config] }, context);
}

/** @param isChanged Only a change is recorded among the stack's actions. */
function answer(value: CommandResults[keyof CommandResults], isChanged = true): ActionResult {
  return { outcome: isChanged ? "done" : "planned", message: "", document: { ok: true, value } };
}

function reject(document: Parsed<never>): ActionResult {
  return { outcome: "refused", message: "", document };
}

function refuse(where: string, what: string): ActionResult {
  return reject(invalid(where, what, ""));
}
