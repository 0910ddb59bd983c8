import { extendSuspension, suspendStack } from "../../agent/operations/controls.ts";
import { identityOfStack, requireStackInCluster } from "../../agent/operations/stack-identity.ts";
import type { Reconciler } from "../../agent/reconcile/reconciler.ts";
import { shortCommit } from "../../core/model/base/text.ts";
import { timeText } from "../../core/model/base/time.ts";
import {
  activeSuspension,
  endsBefore,
  type Suspension,
} from "../../core/state/holds/suspension.ts";
import { readStoredState, type StoredState } from "../../core/state/objects/state-config-map.ts";
import { parseRollouts } from "../../core/state/records/rollout-history.ts";
import { recordedCommit } from "../../core/state/status/named-commit.ts";
import type { ChildStateConfigMap } from "../context/children/recorded.ts";
import type { CommandRun, InvocationOf } from "../invocation/invocation.ts";
import { showDocument } from "../output/document.ts";
import { EXIT_CODES } from "../output/exit-code.ts";
import { printable } from "../terminal/line.ts";
import { suspensionOf } from "./suspend.ts";

type SuspensionRequest = Pick<Suspension, "reason" | "until">;

/** The state of one stack after the command, and the `text` to print for it. */
export interface StackSuspension {
  readonly name: string;
  readonly suspended: SuspensionRequest | null;
  /** The commit that the stack stays rolled back to. */
  readonly rolledBackTo?: string;
  readonly text: string;
  readonly isChanged?: boolean;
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
  const request = command.name === "resume" ? undefined : suspensionOf(command, nowMs);
  await invocation.checkCluster();
  const outcomes = await invocation.topmost.withAllStacks(async (opened) => {
    await requireStackInCluster(opened.map(({ stack }) => identityOfStack(stack.setup)));
    return Promise.allSettled(opened.map(async ({ stack }) => suspendOrResumeOne(stack, request)));
  });
  const own = outcomes.flatMap((each) => (each.status === "fulfilled" ? each.value : []));
  const failures = outcomes.flatMap((each): unknown =>
    each.status === "rejected" ? each.reason : [],
  );
  const { loaded, topmost } = invocation;
  const childStates = loaded.stacks
    .filter((stack) => request === undefined && !topmost.loaded.stacks.includes(stack))
    .flatMap(({ name }) => {
      const live = loaded.childStates?.get(name)?.live;
      return live === undefined ? [] : { name, live };
    });
  const children = findHeldChildren(childStates, nowMs);
  return printAllSuspensions({ own, children, failures }, invocation);
}

/** @returns the exit code. @throws the first of the failures. */
export function printAllSuspensions(
  {
    own,
    children,
    failures,
  }: Record<"own" | "children", readonly StackSuspension[]> & {
    readonly failures: readonly unknown[];
  },
  { command, context }: CommandRun<"suspend" | "resume">,
): number {
  if (failures.length > 0) {
    if (command.output !== "json") context.stdout(renderLines(own));
    throw failures[0];
  }
  const results = [...own, ...children];
  const stacks = results.map(({ text: _text, isChanged: _isChanged, ...state }) => state);
  showDocument(command, { stacks }, context, () => renderLines(results));
  return EXIT_CODES.success;
}

/** @param request `undefined` to resume. @throws {ClusterError} */
export async function suspendOrResumeOne(
  stack: Reconciler,
  request: SuspensionRequest | undefined,
): Promise<StackSuspension> {
  const { name } = stack.setup.config;
  await stack.state.read();
  const previousSuspension = stack.holds.suspension;
  const state = stack.state.current?.content;
  if (request !== undefined) {
    const isCovered = previousSuspension !== undefined && !endsBefore(previousSuspension, request);
    const kept = isCovered ? previousSuspension : await extendSuspension(stack, request);
    if (kept) return resultOf(name, kept, state, `already ${describeSuspension(kept)}`);
    const text = describeSuspension({ ...request, reason: "" });
    return { ...resultOf(name, request, state, text), isChanged: true };
  }
  if (previousSuspension !== undefined) await suspendStack(stack, undefined);
  const inheritedSuspension = stack.holds.suspension;
  if (inheritedSuspension) {
    const stillText = `still ${describeSuspension(inheritedSuspension)}`;
    return resultOf(name, inheritedSuspension, state, stillText);
  }
  const text =
    previousSuspension === undefined
      ? "not suspended"
      : `resumed; it was ${describeSuspension(previousSuspension)}`;
  return { ...resultOf(name, undefined, state, text), isChanged: previousSuspension !== undefined };
}

/** The children that have a suspension or a rollback of their own. */
export function findHeldChildren(
  children: readonly Pick<ChildStateConfigMap, "name" | "live">[],
  nowMs: number,
): readonly StackSuspension[] {
  return children.flatMap(({ name, live }) => {
    const state = readStoredState(live);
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
): StackSuspension {
  const suspended = suspension ? { reason: suspension.reason, until: suspension.until } : null;
  const rolledBackTo = state?.rollback?.to;
  if (rolledBackTo === undefined) return { name, suspended, text };
  const named = recordedCommit(parseRollouts(state?.rollouts), rolledBackTo);
  const note = `stays rolled back to ${shortCommit(named)} (to end that: lockstep resume ${name})`;
  return { name, suspended, rolledBackTo, text: text === "" ? note : `${text}; ${note}` };
}

function describeSuspension({ reason, until }: SuspensionRequest): string {
  return `suspended${until === "" ? "" : ` until ${timeText(until)}`}${reason === "" ? "" : `: ${reason}`}`;
}

function renderLines(results: readonly StackSuspension[]): string {
  return results.map(({ name, text }) => `${printable(`${name}: ${text}`)}\n`).join("");
}
