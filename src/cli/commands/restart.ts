import { type ActionOutcome, recordAction } from "../../agent/operations/controls.ts";
import { restartWorkload } from "../../agent/operations/restart.ts";
import { retryHooks } from "../../agent/operations/retry.ts";
import { identityOfStack, requireStackInCluster } from "../../agent/operations/stack-identity.ts";
import type { Reconciler } from "../../agent/reconcile/reconciler.ts";
import { ClusterError } from "../../core/model/base/errors.ts";
import { formatTime } from "../../core/model/base/time.ts";
import type { ActionResult } from "../../ports/stack-actions.ts";
import type { CommandRun, InvocationOf } from "../invocation/invocation.ts";
import { showDocument } from "../output/document.ts";
import { showValidationErrors } from "../output/errors.ts";
import { EXIT_CODES } from "../output/exit-code.ts";
import { printable } from "../terminal/line.ts";
import { findOwningStack } from "./hotfix.ts";

/** A kubeconfig does not say who its user is. */
const USER = "the command line";

/** `restart <id>`: replaces the pods of a workload, with the user's own rights. @throws {ClusterError} */
export async function runRestart(invocation: InvocationOf<"restart">): Promise<number> {
  await invocation.checkCluster();
  const owner = await findOwningStack(invocation);
  if (!owner.ok) return invocation.reject(owner.problems);
  const { id } = owner.value;
  const [exitCode] = await invocation
    .select([owner.value.stack])
    .withEachStack(async ({ stack }) => {
      const { agentCluster } = stack.setup.userPortsFor(stack.setup.config);
      const result = await restartWorkload(stack, id, agentCluster);
      return finish(invocation, stack, { ...result, id });
    });
  return exitCode ?? EXIT_CODES.internalError;
}

/** `retry <stack>`: runs the stack's failed hooks again, but not those of its children. @throws {ClusterError} */
export async function runRetry(invocation: InvocationOf<"retry">): Promise<number> {
  await invocation.checkCluster();
  const [exitCode] = await invocation.topmost.withEachStack(async ({ stack }) => {
    await requireStackInCluster([identityOfStack(stack.setup)]);
    return finish(invocation, stack, await retryHooks(stack));
  });
  return exitCode ?? EXIT_CODES.internalError;
}

async function finish(
  invocation: InvocationOf<"restart" | "retry">,
  stack: Reconciler,
  { id, ...result }: ActionOutcome & { readonly id?: string },
): Promise<number> {
  const { command, context } = invocation;
  const { name } = stack.setup.config;
  if (result.outcome === "done") {
    const { name: verb, reason } = command;
    const action = { verb, user: USER, reason, object: id, at: formatTime(context.now()) };
    // The action has taken effect, so a failure here must not be reported as its own.
    await recordAction(stack, action).catch((error: unknown) => {
      if (!(error instanceof ClusterError)) throw error;
      context.log.warn(`cannot record the ${verb}: ${error.message}`, { stack: name });
    });
  }
  return showOutcome(invocation, { name, id }, result);
}

/** @returns the exit code. */
export function showOutcome(
  { command, context }: CommandRun<"restart" | "retry">,
  subject: { readonly name: string; readonly id?: string | undefined },
  { message, outcome }: ActionResult,
): number {
  if (outcome !== "done") {
    return showValidationErrors(command, [{ where: "", what: message, expected: "" }], context);
  }
  showDocument(command, { ...subject, message }, context, () => `${printable(message)}\n`);
  return EXIT_CODES.success;
}
