import { suspendStack } from "../../agent/operations/controls.ts";
import { identityOfStack, requireStackInCluster } from "../../agent/operations/stack-identity.ts";
import { parseDuration } from "../../core/config/values/duration.ts";
import type { CommandOf } from "../arguments/command.ts";
import { topStacks } from "../context/children/selection.ts";
import type { CommandContext } from "../context/command-context.ts";
import type { LoadedConfig } from "../context/config.ts";
import { printContext } from "../context/kube-context.ts";
import { withStacks } from "../context/stacks.ts";
import { renderJson } from "../output/document.ts";
import { EXIT_CODES } from "../output/exit-code.ts";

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
  const [inherited] = await withStacks(top, context, async ({ stack }) => {
    await requireStackInCluster([identityOfStack(stack.setup)]);
    await suspendStack(stack, suspension);
    const remaining = suspension === undefined ? stack.state.suspension : undefined;
    return remaining && { reason: remaining.reason, until: remaining.until };
  });
  const result = { stack: command.stack ?? "", suspension, inherited };
  context.stdout(renderSuspension(result, command.output));
  return EXIT_CODES.success;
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
}

/** Renders the result as one line, or as a JSON document. */
export function renderSuspension(
  { stack, suspension, inherited }: SuspensionResult,
  output: "text" | "json",
): string {
  const active = suspension ?? inherited;
  if (output === "json") return renderJson({ name: stack, suspended: active ?? null });
  if (active === undefined) return `${stack}: resumed\n`;
  const until = active.until === "" ? "" : ` until ${active.until}`;
  return suspension === undefined
    ? `${stack}: still suspended${until}: ${active.reason}\n`
    : `${stack}: suspended${until}\n`;
}
