import type { StackStatus } from "../../core/state/status/status-document.ts";
import { assess } from "../../core/state/verdict/assessment.ts";
import type { Executor } from "../apply/executor.ts";
import type { StackErrors } from "../runtime/errors.ts";
import type { SourceTracker } from "../target/tracker.ts";
import type { PlannerState } from "./planning/planner-state.ts";

interface Parts {
  readonly errors: StackErrors;
  readonly executor: Executor;
  readonly planning: PlannerState;
  readonly source: SourceTracker;
  readonly status: StackStatus;
}

/** Whether waiting would bring the stack no further. */
export function hasStoppedProgressing(stack: Parts, waitsForStack: boolean): boolean {
  const { errors, source } = stack;
  if (stack.planning.hasSlowObjects || stack.executor.slowKeys.length > 0) return false;
  if (source.target.tip.state === "rendering" && source.target.kind !== "pinned") return false;
  if (errors.get("cluster")?.code === "throttled") return false;
  if (errors.has("cluster") || errors.has("source")) return true;
  return !source.chart.isProvisional && isSettled(stack, waitsForStack);
}

function isSettled(stack: Parts, waitsForStack: boolean): boolean {
  const { status } = stack;
  const { commit, revision, state, tip } = stack.source.target;
  if (revision === undefined && state === "failed") return true;
  if (waitsForStack) return false;
  if (stack.planning.history.hasPendingEarlyRetry) return false;
  return (
    commit !== "" &&
    (status.revision === commit || tip.state === "invalid") &&
    assess(status).isQuiescent
  );
}
