import { suspendStack } from "../../agent/operations/controls.ts";
import { endRollback } from "../../agent/operations/rollback.ts";
import { identityOfStack, requireStackInCluster } from "../../agent/operations/stack-identity.ts";
import type { Reconciler } from "../../agent/reconcile/reconciler.ts";
import { parseDuration } from "../../core/config/values/duration.ts";
import { shortCommit } from "../../core/model/base/text.ts";
import { parseRollouts } from "../../core/plan/inventory/rollout-history.ts";
import { parseRollback } from "../../core/plan/inventory/stored-rollback.ts";
import { readStatus } from "../../core/plan/inventory/stored-status.ts";
import type { RollbackStatus } from "../../core/report/documents/incident-status.ts";
import type { CommandOf } from "../arguments/command.ts";
import { topStacks } from "../context/children/selection.ts";
import type { CommandContext } from "../context/command-context.ts";
import type { LoadedConfig } from "../context/config.ts";
import { printContext } from "../context/kube-context.ts";
import { withStacks } from "../context/stacks.ts";
import { renderJson } from "../output/document.ts";
import { EXIT_CODES } from "../output/exit-code.ts";
import { printable } from "../terminal/line.ts";

/**
 * Suspends or resumes the named stack. The change takes effect on its leader immediately.
 * @throws {ClusterError}
 */
export async function suspendStacks(
  command: CommandOf<"suspend" | "resume">,
  loaded: LoadedConfig,
  context: CommandContext,
): Promise<number> {
  const suspension =
    command.name === "resume"
      ? undefined
      : { reason: command.reason, until: resolveEndTime(command.until, context.now()) };
  await printContext(loaded.config, context);
  // Children follow their parent's suspension, and keep one of their own when it is resumed.
  const top = { ...loaded, stacks: topStacks(loaded.stacks) };
  const [outcome] = await withStacks(top, context, async ({ stack }) => {
    await requireStackInCluster([identityOfStack(stack.setup)]);
    if (suspension === undefined) return resume(stack);
    await suspendStack(stack, suspension);
    return {};
  });
  const result = { stack: command.stack ?? "", suspension, ...outcome };
  context.stdout(renderSuspension(result, command.output));
  return EXIT_CODES.success;
}

/**
 * Ends a suspension, or else a rollback. Ending both at once would apply the bad commit again for a
 * user who only wants the rollback to begin.
 */
async function resume(
  stack: Reconciler,
): Promise<Pick<SuspensionResult, "inherited" | "rollback">> {
  const { content } = await stack.state.read();
  const wasSuspended = stack.state.suspension !== undefined;
  const own = parseRollback(content.rollback);
  const above = readStatus(content.status)?.rollback;
  await suspendStack(stack, undefined);
  const remaining = stack.state.suspension;
  const inherited = remaining && { reason: remaining.reason, until: remaining.until };
  const isEnded = own !== undefined && !wasSuspended;
  if (isEnded) await endRollback(stack);
  if (own !== undefined) {
    const left = parseRollouts(content.rollouts).find(
      ({ commit, inputs }) => commit === own.from && inputs === own.fromInputs,
    );
    const failure = isEnded ? left?.cause : undefined;
    return { inherited, rollback: { to: own.to, from: own.from, isEnded, failure } };
  }
  if (above?.inheritedFrom === undefined) return { inherited };
  const { to, from, inheritedFrom } = above;
  return { inherited, rollback: { to, from, inheritedFrom, isEnded } };
}

/** The RFC 3339 time for `--until`, or empty without it. */
export function resolveEndTime(until: string | undefined, nowMs: number): string {
  if (until === undefined) return "";
  const durationMs = parseDuration(until);
  return new Date(durationMs === undefined ? Date.parse(until) : nowMs + durationMs).toISOString();
}

/** The result of `suspend` or `resume`. */
export interface SuspensionResult {
  readonly stack: string;
  /** `undefined` after `resume`. `until` is an RFC 3339 time, or empty for no end. */
  readonly suspension: { readonly reason: string; readonly until: string } | undefined;
  /** The suspension of an ancestor or a former name, which `resume` does not end. */
  readonly inherited?: SuspensionResult["suspension"];
  /** The rollback that `resume` found. */
  readonly rollback?: Pick<RollbackStatus, "to" | "from" | "inheritedFrom"> & {
    readonly isEnded: boolean;
    /** Why the rollout that the stack returns to has failed, if it has. */
    readonly failure?: string | undefined;
  };
}

/** Renders the result as text, or as a JSON document. */
export function renderSuspension(
  { stack, suspension, inherited, rollback }: SuspensionResult,
  output: "text" | "json",
): string {
  const active = suspension ?? inherited;
  if (output === "json") {
    const field = rollback?.isEnded === true ? "endedRollbackTo" : "rolledBackTo";
    const rollbackFields = rollback && { [field]: rollback.to, failure: rollback.failure };
    return renderJson({ name: stack, suspended: active ?? null, ...rollbackFields });
  }
  const note =
    rollback === undefined
      ? ""
      : `; ${explainRollback(rollback, stack)
          .map((line) => printable(line))
          .join("\n  ")}`;
  if (active === undefined) return `${stack}: resumed${note}\n`;
  const until = active.until === "" ? "" : ` until ${active.until}`;
  return suspension === undefined
    ? `${stack}: still suspended${until}: ${printable(active.reason)}${note}\n`
    : `${stack}: suspended${until}\n`;
}

function explainRollback(
  { to, from, inheritedFrom, isEnded, failure }: NonNullable<SuspensionResult["rollback"]>,
  stack: string,
): readonly string[] {
  const [target, origin] = [shortCommit(to), shortCommit(from)];
  if (isEnded) {
    const warning = `warning: that deploys the change of ${origin} again, which failed: ${failure}`;
    return [
      `the rollback from ${origin} to ${target} has ended, so the newest commit will be applied again`,
      ...(failure === undefined ? [] : [warning]),
    ];
  }
  return inheritedFrom === undefined
    ? [`it stays rolled back to ${target} (to end that too, run "lockstep resume ${stack}" again)`]
    : [
        `it stays rolled back with stack ${inheritedFrom} (to end that: lockstep resume ${inheritedFrom})`,
      ];
}
