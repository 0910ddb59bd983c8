import { listText } from "../../model/base/text.ts";
import type { StackStatus } from "../../state/status/status-document.ts";
import { describeStack } from "../messages/overview.ts";
import { childStateOf } from "../status/children.ts";
import { type CommitState, toDescription } from "./commit-status.ts";

/** GitHub's limit, which is the lowest. */
const DESCRIPTION_LENGTH_MAX = 140;

/** The commit status of a pull request's environment. */
export interface EnvironmentState extends Pick<CommitState, "state" | "description"> {
  /** The stack whose page explains it. */
  readonly stack: string | undefined;
  /** Set if the environment only waits, is skipped or has ended. That must not block a merge. */
  readonly isNeutral?: true;
}

interface EnvironmentFacts {
  /** Why the pull request is not deployed. */
  readonly refusal: string | undefined;
  /** Whether the refusal is no fault, as with a skip label or a wait for a free place. */
  readonly isSkipped: boolean;
  /** Each after its parent. `status` is unset while the stack starts. */
  readonly stacks: readonly { readonly name: string; readonly status: StackStatus | undefined }[];
}

/** `undefined` if the pull request has no stack in this cluster. */
export function describeEnvironment({
  refusal,
  isSkipped,
  stacks,
}: EnvironmentFacts): EnvironmentState | undefined {
  if (refusal !== undefined) {
    return toState(isSkipped ? "neutral" : "failure", `not deployed: ${refusal}`, undefined);
  }
  const states = stacks.map(({ name, status }) => ({ ...childStateOf(name, status), status }));
  const names = states.map(({ name }) => name);
  if (names.length === 0) return undefined;
  if (states.every(({ isInSync }) => isInSync)) {
    return toState("success", `in sync: ${listText(names, 3)}`, names.at(-1));
  }
  if (states.some(({ isProgressing }) => isProgressing)) {
    return toState("pending", "rolling out", names[0]);
  }
  // The deepest stack is why those above it are not in sync.
  const { name, hold, status } = states.findLast(({ isInSync }) => !isInSync) ?? {};
  const { cause = "", state = "" } = status === undefined ? {} : describeStack({ status });
  const isWaiting = hold === "window" || status?.suspended !== undefined;
  return toState(isWaiting ? "neutral" : "failure", `${name}: ${cause || state}`, name);
}

/** The last status of a pull request that the set no longer lists. It keeps its state, and a failure its cause. */
export function describeEndedEnvironment(last: EnvironmentState | undefined): EnvironmentState {
  if (last?.state === "failure") return { ...last, isNeutral: true };
  const text = "the environment ends: the pull request is closed, or no longer selected";
  return toState(last?.state === "success" ? "success" : "neutral", text, undefined);
}

function toState(
  state: EnvironmentState["state"] | "neutral",
  text: string,
  stack: string | undefined,
): EnvironmentState {
  const fields = { description: toDescription(text, DESCRIPTION_LENGTH_MAX), stack };
  return state === "neutral"
    ? { state: "pending", isNeutral: true, ...fields }
    : { state, ...fields };
}
