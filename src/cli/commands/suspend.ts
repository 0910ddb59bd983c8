import { suspendStack } from "../../agent/operations/controls.ts";
import { endKeptRollbacks, endRollback } from "../../agent/operations/rollback.ts";
import { identityOfStack, requireStackInCluster } from "../../agent/operations/stack-identity.ts";
import type { Reconciler } from "../../agent/reconcile/reconciler.ts";
import { findClosedWindow } from "../../agent/target/holds/window.ts";
import { WindowCalendar } from "../../core/config/windows/calendar.ts";
import { shortCommit } from "../../core/model/base/text.ts";
import { timeText } from "../../core/model/base/time.ts";
import { parseDuration } from "../../core/model/values/duration.ts";
import { explainClosedWindow } from "../../core/report/messages/incidents.ts";
import { emptyStatus } from "../../core/report/status/empty-status.ts";
import { withSuspension } from "../../core/report/status/suspension.ts";
import { parseRollouts } from "../../core/state/records/rollout-history.ts";
import { readStatus } from "../../core/state/records/stored-status.ts";
import type { RollbackStatus } from "../../core/state/status/incident-status.ts";
import { blamedCommit, recordedCommit } from "../../core/state/status/named-commit.ts";
import { OTHER_TEAM } from "../../core/state/status/other-team.ts";
import type { StackStatus } from "../../core/state/status/status-document.ts";
import type { InvocationOf } from "../invocation/invocation.ts";
import { renderJson } from "../output/document.ts";
import { EXIT_CODES } from "../output/exit-code.ts";
import { canAsk } from "../output/question.ts";
import { printable } from "../terminal/line.ts";
import { confirmResume } from "./resume-question.ts";

/**
 * Suspends or resumes the named stack. The change takes effect on its leader immediately.
 * @throws {ClusterError}
 */
export async function suspendOrResumeStack(
  invocation: InvocationOf<"suspend" | "resume">,
): Promise<number> {
  const { command, context } = invocation;
  const suspension = command.name === "resume" ? undefined : suspensionOf(command, context.now());
  await invocation.checkCluster();
  // The selection includes descendants, but they are not written to: they inherit the suspension,
  // and keep their own when the parent is resumed.
  const [outcome] = await invocation.topmost.withEachStack(async ({ stack }) => {
    await requireStackInCluster([identityOfStack(stack.setup)]);
    if (suspension === undefined) {
      return (await mayResume(stack, invocation)) ? resume(stack) : undefined;
    }
    await suspendStack(stack, suspension);
    return {};
  });
  if (outcome === undefined) return EXIT_CODES.notInSync;
  const result = { stack: command.stack ?? "", suspension, ...outcome };
  context.stdout(renderSuspension(result, command.output));
  return EXIT_CODES.success;
}

/** The stored status may be older than a suspension or a rollback, so those come from the state. */
async function mayResume(
  { holds, setup, state }: Reconciler,
  invocation: InvocationOf<"suspend" | "resume">,
): Promise<boolean> {
  if (!canAsk(invocation)) return true;
  const { content } = await state.read();
  const { rollback: _, ...stored } = readStatus(content.status) ?? emptyStatus(setup.config.name);
  const { rollback } = content;
  const status = { ...withSuspension(stored, holds.suspension), ...(rollback && { rollback }) };
  const isConfirmed = await confirmResume(
    status,
    invocation,
    (rollback ?? content.keptRollbacks) !== undefined,
  );
  state.invalidate();
  return isConfirmed;
}

/**
 * Ends the stack's suspension or, if it is not suspended, its rollback. It never ends both: a user who
 * resumes a stack so that its rollback can begin must not get the bad commit applied again.
 */
export async function resume(
  stack: Reconciler,
): Promise<Pick<SuspensionResult, "inherited" | "rollback" | "endedChildRollbacks">> {
  const { content } = await stack.state.read();
  const wasSuspended = stack.holds.suspension !== undefined;
  const ownRollback = content.rollback;
  const { rollback: statusRollback, window } = readStatus(content.status) ?? {};
  await suspendStack(stack, undefined);
  const inheritedSuspension = stack.holds.suspension;
  const inherited = inheritedSuspension && {
    reason: inheritedSuspension.reason,
    until: inheritedSuspension.until,
  };
  const isEnded = ownRollback !== undefined && !wasSuspended;
  if (isEnded) await endRollback(stack);
  if (ownRollback !== undefined) {
    const records = parseRollouts(content.rollouts);
    const { from, to } = ownRollback;
    const kept = content.keptRollbacks;
    const [toChange, fromChange] = [recordedCommit(records, to), blamedCommit(records, from)];
    const undoneRollout = records.find(
      ({ commit, inputs }) => commit === ownRollback.from && inputs === ownRollback.fromInputs,
    );
    const failure = isEnded ? undoneRollout?.cause : undefined;
    // This command does not read Git, where a child declares its deployment windows. So fall back
    // to the window in the stored status.
    const { closedWindow = window } = findClosedWindow(stack.setup, new WindowCalendar());
    return {
      inherited,
      rollback: { to, from, toChange, fromChange, isEnded, failure, closedWindow, kept },
    };
  }
  if (content.keptRollbacks !== undefined && !wasSuspended) {
    await endKeptRollbacks(stack);
    return { inherited, endedChildRollbacks: true };
  }
  if (statusRollback?.inheritedFrom === undefined) return { inherited };
  const { to, from, inheritedFrom, toChange = to, fromChange = from } = statusRollback;
  return { inherited, rollback: { to, from, toChange, fromChange, inheritedFrom, isEnded } };
}

/** The suspension that `suspend` asks for. */
export function suspensionOf(
  { reason, until }: { readonly reason: string; readonly until?: string | undefined },
  nowMs: number,
): NonNullable<SuspensionResult["suspension"]> {
  if (until === undefined) return { reason, until: "" };
  const durationMs = parseDuration(until);
  const endMs = durationMs === undefined ? Date.parse(until) : nowMs + durationMs;
  return { reason, until: new Date(endMs).toISOString() };
}

/** The result of `suspend` or `resume`. */
export interface SuspensionResult {
  readonly stack: string;
  /** `undefined` after `resume`. `until` is an RFC 3339 time, or empty for no end. */
  readonly suspension: { readonly reason: string; readonly until: string } | undefined;
  /**
   * A suspension that the stack inherits from an ancestor or from its former name. `resume` does not
   * end it.
   */
  readonly inherited?: SuspensionResult["suspension"];
  /** Set if `resume` ended the rollbacks that children had kept from an earlier one of this stack. */
  readonly endedChildRollbacks?: true;
  /** The rollback that was active when `resume` ran. `isEnded` says whether `resume` ended it. */
  readonly rollback?: Pick<
    RollbackStatus,
    "to" | "from" | "toChange" | "fromChange" | "inheritedFrom"
  > & {
    readonly isEnded: boolean;
    /** Why the rolled-back rollout failed, if it did. Set only if `isEnded`. */
    readonly failure?: string | undefined;
    readonly closedWindow?: StackStatus["closedWindow"] | undefined;
    /** The earlier rollbacks that its children keep. */
    readonly kept?: readonly string[] | undefined;
  };
}

/** Renders the result as text, or as a JSON document. */
export function renderSuspension(
  { stack, suspension, inherited, rollback, endedChildRollbacks }: SuspensionResult,
  output: "text" | "json",
): string {
  const suspensionInEffect = suspension ?? inherited;
  if (output === "json") {
    const field = rollback?.isEnded === true ? "endedRollbackTo" : "rolledBackTo";
    const rollbackFields = rollback && { [field]: rollback.to, failure: rollback.failure };
    return renderJson({
      name: stack,
      suspended: suspensionInEffect ?? null,
      ...rollbackFields,
      endedChildRollbacks,
    });
  }
  const rollbackNote =
    rollback === undefined
      ? ""
      : `; ${explainRollback(rollback, stack, inherited !== undefined)
          .map((line) => printable(line))
          .join("\n  ")}`;
  if (endedChildRollbacks) {
    return `${stack}: resumed; children that were still rolled back with it will apply the newest commit again\n`;
  }
  if (suspensionInEffect === undefined) return `${stack}: resumed${rollbackNote}\n`;
  const until =
    suspensionInEffect.until === "" ? "" : ` until ${timeText(suspensionInEffect.until)}`;
  return suspension === undefined
    ? `${stack}: still suspended${until}: ${printable(suspensionInEffect.reason)}${rollbackNote}\n`
    : `${stack}: suspended${until}\n`;
}

function explainRollback(
  {
    to,
    from,
    inheritedFrom,
    isEnded,
    failure,
    closedWindow,
    kept,
    toChange = to,
    fromChange = from,
  }: NonNullable<SuspensionResult["rollback"]>,
  stack: string,
  isStillSuspended: boolean,
): readonly string[] {
  const [target, origin] = [shortCommit(toChange), shortCommit(fromChange)];
  if (isEnded) {
    const cause = closedWindow ? "unless a held commit fixes it, the next rollout" : "that";
    const warning = `warning: ${cause} deploys the change of ${origin} again, which failed: ${failure}`;
    const consequence =
      closedWindow === undefined
        ? "so the newest commit will be applied again"
        : `but without an override the stack stays at ${target}: ${explainClosedWindow(closedWindow)}`;
    return [
      `the rollback from ${origin} to ${target} has ended, ${consequence}`,
      ...(failure === undefined ? [] : [warning]),
      ...(kept ? ["children keep the earlier rollbacks; to end those too, resume again"] : []),
    ];
  }
  if (inheritedFrom === OTHER_TEAM) return [`it stays rolled back with ${OTHER_TEAM}`];
  // "That stack" is named in the reason of the inherited suspension, printed just before this.
  const firstStep = isStillSuspended ? "resume that stack first, then " : "";
  return inheritedFrom === undefined
    ? [
        `it stays rolled back to ${target} (to end that too, ${firstStep}run "lockstep resume ${stack}" again)`,
      ]
    : [
        `it stays rolled back with stack ${inheritedFrom} (to end that: lockstep resume ${inheritedFrom})`,
      ];
}
