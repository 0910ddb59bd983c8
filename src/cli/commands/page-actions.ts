import pLimit from "p-limit";
import type { Replica } from "../../agent/manager/replica.ts";
import {
  confirmPrune,
  confirmReset,
  extendSuspension,
  recordAction,
  releaseUpgradeHold,
  requestSync,
  suspendStack,
} from "../../agent/operations/controls.ts";
import { requestHotfix, waitForHotfix } from "../../agent/operations/hotfix.ts";
import { restartWorkload } from "../../agent/operations/restart.ts";
import { retryHooks } from "../../agent/operations/retry.ts";
import { requestRollback } from "../../agent/operations/rollback.ts";
import { withDeadline } from "../../agent/runtime/timers.ts";
import type { Action } from "../../core/config/access/verbs.ts";
import type { AgentConfig } from "../../core/config/agent-config.ts";
import { ClusterError } from "../../core/model/base/errors.ts";
import { maskCredentials } from "../../core/model/base/masking.ts";
import { escapeInvisibleCharacters, shortCommit } from "../../core/model/base/text.ts";
import { formatTime, timeText } from "../../core/model/base/time.ts";
import { parseDuration } from "../../core/model/values/duration.ts";
import { HOTFIX_MS_MAX } from "../../core/plan/policy/hotfix-request.ts";
import { describeApproval } from "../../core/report/messages/approval.ts";
import { activeSuspension, type Suspension } from "../../core/state/holds/suspension.ts";
import { describeActor, findConfirmation } from "../../core/state/status/actions.ts";
import { nameChange, nameRollout, recordedCommit } from "../../core/state/status/named-commit.ts";
import type {
  ActionRequest,
  ActionResult,
  ReachCheck,
  StackActions,
  StackScope,
} from "../../ports/stack-actions.ts";
import { isEndTime } from "../arguments/validation.ts";
import type { CommandContext } from "../context/command-context.ts";
import { Invocation } from "../invocation/invocation.ts";
import { describePlan, warningLine } from "../status/plan-parts.ts";
import { PLAIN } from "../terminal/palette.ts";
import { actAsCommand } from "./page-commands.ts";
import { ifConfirmationIsSeen, ifPlanIsSeen, ifResumeIsSeen, ifSyncIsSeen } from "./page-forms.ts";
import { readContents, readPlansWithDiffs } from "./page-plans.ts";
import { type ActionRun, checkReach, done, LIMITS, refuse } from "./page-run.ts";
import { findActionStacks } from "./page-stacks.ts";
import { prepareRollback } from "./rollback/command.ts";
import { listPreview } from "./rollback/output.ts";
import { describeRisks } from "./rollback/risks.ts";
import { renderSuspension, resume, suspensionOf } from "./suspend.ts";

interface Outcome extends ActionResult {
  /** Set if there was nothing to do, which is not recorded. */
  readonly isIdle?: boolean;
}

/** Runs the page's actions with the code of the commands. It does not wait for a rollout. */
export async function openStackActions(
  replica: Replica,
  config: AgentConfig,
  context: CommandContext,
): Promise<StackActions> {
  const { mask } = await context.openManagerPorts(config);
  const queue = pLimit(LIMITS.concurrency);
  async function act(request: ActionRequest, mayReach: ReachCheck): Promise<ActionResult> {
    const stacks = await findActionStacks(replica, request, { config, context });
    await using stack = stacks.open(request.stack);
    const run = { stack, request, mayReach, replica, stacks, config, context };
    const { command: options } = request;
    const asCommand = options && {
      ...run,
      options,
      checkReach: checkReach.bind(undefined, run),
      readPlans: readPlansWithDiffs.bind(undefined, run),
      suspend: suspendAsUser.bind(undefined, run),
    };
    const { isIdle, ...result }: Outcome =
      (asCommand && (await actAsCommand(asCommand))) ?? (await ACTIONS[request.verb](run));
    if (result.outcome === "done" && !isIdle) {
      const { verb, user, reason, object, end } = request;
      const fields = { stack: request.stack, verb, user, reason };
      context.log.info("a user acted on the status page", fields);
      // The action has taken effect, so a failure here must not be reported as its own.
      await recordAction(stack, {
        verb,
        user,
        reason,
        object,
        end,
        approved: result.approved,
        approvedChange: result.approvedChange,
        at: formatTime(context.now()),
      }).catch((error: unknown) => {
        if (!(error instanceof ClusterError)) throw error;
        context.log.warn(`cannot record who acted: ${error.message}`, fields);
      });
    }
    return mask.apply(result);
  }
  return async (request, mayReach) => {
    if (queue.pendingCount >= LIMITS.queued) {
      throw new ClusterError("throttled", "too many actions are waiting");
    }
    const reason = escapeInvisibleCharacters(maskCredentials(mask.apply(request.reason)));
    return queue(act, { ...request, reason }, mayReach);
  };
}

const ACTIONS: Readonly<Record<Action, (run: ActionRun) => Promise<Outcome>>> = {
  async suspend(run) {
    const { request, context } = run;
    if (request.until !== undefined && !isEndTime(request.until)) {
      return {
        outcome: "invalid",
        message: "until: expected a duration such as 2h, or an RFC 3339 time",
      };
    }
    const suspension = suspensionOf(
      { reason: describeActor(request), until: request.until },
      context.now(),
    );
    if (Date.parse(suspension.until) <= context.now()) {
      return { outcome: "invalid", message: "until: is in the past" };
    }
    const denial = await suspendAsUser(run, suspension);
    return denial ?? done(renderSuspension({ stack: request.stack, suspension }, "text"));
  },

  async resume(run) {
    const { stack, request, context } = run;
    const { content } = await stack.state.read();
    const suspension = activeSuspension(content, context.now());
    const { rollback } = content;
    async function act(): Promise<ActionResult> {
      const result = { stack: request.stack, suspension: undefined, ...(await resume(stack)) };
      return done(renderSuspension(result, "text"));
    }
    // The end of a suspension leaves a rollback in place.
    const denial = await checkReach(run, (suspension ? rollback?.to : undefined) ?? "tip");
    if (denial !== undefined) return denial;
    if (suspension !== undefined) {
      const plan = { parts: [[`ends the suspension (${suspension.reason})`]], subject: suspension };
      return request.isPreview || request.plan !== undefined
        ? ifResumeIsSeen(run, plan, act)
        : act();
    }
    if (rollback === undefined) {
      return refuse(`${request.stack} has no suspension or rollback of its own`);
    }
    // This may deploy a bad commit again, so a repeated request must not be enough.
    const { cause } = stack.state.rollouts.find(({ commit }) => commit === rollback.from) ?? {};
    const [to, from] = [rollback.to, rollback.from].map((at) =>
      shortCommit(recordedCommit(stack.state.rollouts, at)),
    );
    const parts = [
      [`ends the rollback to ${to}, and deploys the change of ${from} again`],
      ...(cause === undefined ? [] : [warningLine(`it failed: ${cause}`)]),
    ];
    return ifResumeIsSeen(run, { parts, subject: [rollback.since, rollback.to] }, act);
  },

  async hotfix({ stack, request, context: { signal } }) {
    const { object: id = "" } = request;
    const afterMs = parseDuration(request.for ?? "2h") ?? 0;
    if (afterMs === 0 || afterMs > HOTFIX_MS_MAX) {
      return { outcome: "invalid", message: "for: expected a duration of up to 7d, such as 2h" };
    }
    const end = request.end === true ? undefined : { afterMs };
    if (end && !stack.setup.config.allowSkip) {
      return refuse("the stack allows no hot-fixes (allowSkip: false)");
    }
    const change = await requestHotfix(stack, {
      id,
      end,
      reason: `started ${describeActor(request)}`,
    });
    if (change.kind === "refused") return refuse(change.refusal);
    if (change.kind === "none") return refuse(`${id} has no hot-fix`);
    if (change.kind === "ended") {
      return done(`ended the hot-fix of ${id}; the agent reverts its edits`);
    }
    const seen = await waitForHotfix(stack, change.record, { signal, timeoutMs: LIMITS.timeoutMs });
    return done(
      seen === undefined
        ? "the hot-fix is stored, but edits may be reverted until the status lists it"
        : `${change.kind} a hot-fix; edits of ${id} stay live until ${timeText(formatTime(change.record.untilMs))}`,
    );
  },

  async rollback(run) {
    const { stack, request, config, context } = run;
    const command = {
      ...commandOf(request),
      name: "rollback",
      to: request.to,
      allowsDowngrade: request.allowDowngrade === true,
      isConfirmed: false,
      isDryRun: true,
    } as const;
    const invocation = new Invocation(command, { config, stacks: [stack.setup.config] }, context);
    const prepared = await prepareRollback(stack, invocation, request.user);
    if (!prepared.ok) return refuse(prepared.problems.map(({ what }) => what).join("\n"));
    const { choice, preview } = prepared.value;
    const denial = await checkReach(run, choice.rollback.to);
    if (denial !== undefined) return denial;
    const parts = listPreview(preview, { nowMs: context.now(), palette: PLAIN, isForAction: true });
    const kept = preview.keptForData && { keepsData: true };
    if (choice.kind !== "chosen") return { outcome: "refused", ...describePlan(parts), ...kept };
    const rollouts = [choice.target, ...choice.undone].map(({ commit, number }) => [
      number,
      commit,
    ]);
    const names = [request.stack, ...(preview.children ?? []).map(({ name }) => name)];
    const form = {
      subject: [rollouts, choice.rollback.allowsDowngrade],
      // A rollback also works while Git is down.
      contents: preview.plan?.tip ? await readContents(run, names) : undefined,
      list: async () => parts,
    };
    const result = await ifPlanIsSeen(run, form, async () => {
      await requestRollback(stack, prepared.value.request, choice.rollback);
      return done(`${request.stack}: rolling back to ${nameRollout(choice.target)}`);
    });
    if (result.outcome === "done") return result;
    const consent = describeRisks(preview);
    return { ...result, ...kept, ...(consent !== undefined && { consent }) };
  },

  async sync(run) {
    const { stack, request } = run;
    const { rollback, window } = (await stack.state.readStatus()) ?? {};
    if (stack.holds.suspension ?? rollback) {
      return refuse(`the stack is ${rollback ? "rolled back" : "suspended"}; resume it first`);
    }
    if (window !== undefined) return refuse("a deployment window holds the newest commit");
    return ifSyncIsSeen(run, async (plan, contents) => {
      const approval = await requestSync(stack, plan.tip, { contents, prune: request.prune });
      if (approval.refusal !== undefined) return refuse(approval.refusal);
      await releaseUpgradeHold(stack);
      const message = `${request.stack}: syncing ${nameChange(plan, plan.tip)}`;
      return { ...done(message), ...describeApproval(plan, approval.commit) };
    });
  },

  async confirm(run) {
    const { stack, request } = run;
    const status = await stack.state.readStatus();
    const { kind } = (status && findConfirmation(status)) ?? {};
    if (status === undefined || kind === undefined) {
      return refuse("nothing waits for a confirmation");
    }
    return ifConfirmationIsSeen(run, { kind, status }, async (commit) =>
      (await (kind === "prune" ? confirmPrune : confirmReset)(stack, commit))
        ? done(`${request.stack}: confirmed the ${kind} at ${shortCommit(commit)}`)
        : refuse(`${shortCommit(commit)} is no longer the newest commit`),
    );
  },

  async fetch(run) {
    const { stack, replica, context } = run;
    const { config, ports } = stack.setup;
    // A child may stay at the last commit that touched it.
    const known = [...(config.parent?.lineage ?? []), config.name].map(
      (name) => (replica.running.get(name)?.source ?? replica.view.statusOf(name))?.tip,
    );
    run.replica.requestFetch(run.stack.setup.config);
    const limit = { timeoutMs: LIMITS.timeoutMs, signal: context.signal };
    await withDeadline(ports.clock, limit, async () => stack.source.fetch());
    const { tip: commit } = stack.source;
    if (commit === "") {
      const cause = stack.errors.list()[0]?.message ?? "the repository did not answer in time";
      return refuse(`${config.name}: cannot fetch: ${cause}`);
    }
    const isIdle = known.includes(commit);
    const found = isIdle ? "no new commit; the newest is" : "found the new commit";
    return { ...done(`${config.name}: ${found} ${shortCommit(commit)}`), commit, isIdle };
  },

  restart: async ({ stack, request }) =>
    restartWorkload(
      stack,
      request.object ?? "",
      stack.setup.userPortsFor(stack.setup.config).cluster,
    ),

  retry: async ({ stack }) => retryHooks(stack),
};

/** The options that the commands share. The reason names the user wherever it is shown. */
function commandOf(request: ActionRequest) {
  const { timeoutMs } = LIMITS;
  return {
    config: "",
    output: "text",
    stack: request.stack,
    reason: describeActor(request),
    timeoutMs,
  } as const;
}

/**
 * To shorten a suspension is to resume the stack later, so it takes the same rights.
 * @returns `undefined` if the suspension is stored.
 */
async function suspendAsUser(
  run: ActionRun,
  suspension: Pick<Suspension, "reason" | "until">,
): Promise<ActionResult | undefined> {
  const longer = await extendSuspension(run.stack, suspension);
  if (longer === undefined) return undefined;
  const denial = await checkResume(run);
  if (denial === undefined) await suspendStack(run.stack, suspension);
  if (denial?.outcome !== "denied") return denial;
  const { stack, user } = run.request;
  const end = longer.until === "" ? "it is resumed" : timeText(longer.until);
  const message = `${stack} is suspended until ${end}. To shorten that, ${user} needs the verb resume on it and on each stack below it.`;
  return { ...denial, message };
}

/** Checks the rights for the end of a suspension, during another action. */
async function checkResume(run: ActionRun): Promise<ActionResult | undefined> {
  async function mayReach(scopes: readonly StackScope[]): Promise<boolean> {
    return run.mayReach(scopes, "resume");
  }
  if (!(await mayReach([]))) return { outcome: "denied", message: "" };
  const request = { ...run.request, verb: "resume" } as const;
  const stacks = await findActionStacks(run.replica, request, run);
  await using stack = stacks.open(request.stack);
  const { rollback } = (await stack.state.read()).content;
  return await checkReach({ ...run, stack, stacks, request, mayReach }, rollback?.to ?? "tip");
}
