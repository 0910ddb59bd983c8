import { suspendStack } from "../../agent/operations/controls.ts";
import { identityOfStack, requireStackInCluster } from "../../agent/operations/stack-identity.ts";
import type { Reconciler } from "../../agent/reconcile/reconciler.ts";
import { shortCommit } from "../../core/model/base/text.ts";
import {
  activeSuspension,
  readStoredState,
  type StoredState,
  type Suspension,
} from "../../core/plan/inventory/state-config-map.ts";
import { parseRollback } from "../../core/plan/inventory/stored-rollback.ts";
import { type Invocation, type InvocationOf } from "../invocation/invocation.ts";
import { EXIT_CODES } from "../output/exit-code.ts";
import { printable } from "../terminal/line.ts";
import { suspensionOf } from "./suspend.ts";

type SuspensionRequest = Pick<Suspension, "reason" | "until">;

/** The state of one stack after the command, and the `text` to print for it. */
interface Result {
  readonly name: string;
  readonly suspended: SuspensionRequest | null;
  /** The commit that the stack stays rolled back to. */
  readonly rolledBackTo?: string;
  readonly text: string;
}

/**
 * Suspends or resumes the topmost selected stacks. Their children inherit the suspension.
 * `suspend --all` does not shorten a longer suspension, and `resume --all` ends neither a child's own
 * suspension nor a rollback. The output lists each suspension and rollback that is kept.
 * @throws {ClusterError} after printing the results of the other stacks, unless the output is JSON.
 */
export async function suspendOrResumeAll(
  invocation: InvocationOf<"suspend" | "resume">,
): Promise<number> {
  const { command, context } = invocation;
  const nowMs = context.now();
  const request = suspensionOf(command, nowMs);
  await invocation.printKubeContext();
  const outcomes = await invocation.topmost.withAllStacks(async (opened) => {
    await requireStackInCluster(opened.map(({ stack }) => identityOfStack(stack.setup)));
    return Promise.allSettled(opened.map(async ({ stack }) => suspendOrResume(stack, request)));
  });
  const results = outcomes.flatMap((each) => (each.status === "fulfilled" ? each.value : []));
  const failure = outcomes.find((each) => each.status === "rejected");
  if (failure !== undefined) {
    if (command.output !== "json") context.stdout(renderLines(results));
    throw failure.reason;
  }
  if (request === undefined) results.push(...findSuspendedOrRolledBackChildren(invocation, nowMs));
  const stacks = results.map(({ text: _text, ...state }) => state);
  invocation.show({ stacks }, () => renderLines(results));
  return EXIT_CODES.success;
}

/** @param request `undefined` to resume. */
async function suspendOrResume(
  stack: Reconciler,
  request: SuspensionRequest | undefined,
): Promise<Result> {
  const { name } = stack.setup.config;
  await stack.state.read();
  const previousSuspension = stack.state.suspension;
  const state = stack.state.current?.content;
  if (request && previousSuspension && endTimeMsOf(previousSuspension) >= endTimeMsOf(request)) {
    const alreadyText = `already ${describeSuspension(previousSuspension)}`;
    return resultOf(name, previousSuspension, state, alreadyText);
  }
  if (request !== undefined || previousSuspension !== undefined) await suspendStack(stack, request);
  if (request !== undefined) {
    return resultOf(name, request, state, describeSuspension({ ...request, reason: "" }));
  }
  const inheritedSuspension = stack.state.suspension;
  if (inheritedSuspension) {
    const stillText = `still ${describeSuspension(inheritedSuspension)}`;
    return resultOf(name, inheritedSuspension, state, stillText);
  }
  const text =
    previousSuspension === undefined
      ? "not suspended"
      : `resumed; it was ${describeSuspension(previousSuspension)}`;
  return resultOf(name, undefined, state, text);
}

function findSuspendedOrRolledBackChildren(
  { loaded, topmost }: Invocation,
  nowMs: number,
): readonly Result[] {
  const children = loaded.stacks.filter((stack) => !topmost.loaded.stacks.includes(stack));
  return children.flatMap(({ name }) => {
    const stateConfigMap = loaded.childStates?.get(name)?.live;
    const state = stateConfigMap && readStoredState(stateConfigMap);
    const ownSuspension = activeSuspension(state, nowMs);
    const text = ownSuspension ? `still ${describeSuspension(ownSuspension)}` : "";
    const result = resultOf(name, ownSuspension, state, text);
    return result.text === "" ? [] : [result];
  });
}

function resultOf(
  name: string,
  suspension: SuspensionRequest | undefined,
  state: StoredState | undefined,
  text: string,
): Result {
  const suspended = suspension ? { reason: suspension.reason, until: suspension.until } : null;
  const rolledBackTo = parseRollback(state?.rollback)?.to;
  if (rolledBackTo === undefined) return { name, suspended, text };
  const note = `stays rolled back to ${shortCommit(rolledBackTo)} (to end that: lockstep resume ${name})`;
  return { name, suspended, rolledBackTo, text: text === "" ? note : `${text}; ${note}` };
}

function endTimeMsOf({ until }: SuspensionRequest): number {
  return Date.parse(until) || Number.POSITIVE_INFINITY;
}

function describeSuspension({ reason, until }: SuspensionRequest): string {
  return `suspended${until === "" ? "" : ` until ${until}`}${reason === "" ? "" : `: ${reason}`}`;
}

function renderLines(results: readonly Result[]): string {
  return results.map(({ name, text }) => `${printable(`${name}: ${text}`)}\n`).join("");
}
