import pLimit from "p-limit";
import { CheckLimiter } from "../../../agent/analysis/check-limiter.ts";
import { runCheck } from "../../../agent/analysis/check-run.ts";
import { ConfiguredStacks } from "../../../agent/runtime/configured-stacks.ts";
import type { AnalysisCheck, StackConfig } from "../../../core/config/agent-config.ts";
import { findDeniedServer } from "../../../core/config/analysis.ts";
import type { CheckResult } from "../../../core/release/judgement/check-result.ts";
import type { StacksByRef } from "./commits.ts";

const OPEN_STACKS_MAX = 16;

interface AnalysisFinding {
  readonly check: "analysis";
  readonly stack: string;
  readonly result: "ok" | "warning" | "failed";
  readonly message: string;
}

/**
 * Runs each entry of `gates.analysis` once. Only checks that are declared at the branch tip run, because a
 * `--ref` may be an unreviewed pull request.
 */
export async function runAnalysisOnce(
  selected: readonly StackConfig[],
  stacksByRef: StacksByRef,
): Promise<readonly AnalysisFinding[]> {
  const { config, context } = stacksByRef;
  const stacksAtTip = new ConfiguredStacks(await stacksByRef.list([]));
  const stacks = selected
    .flatMap(({ name }) => stacksAtTip.current.get(name) ?? [])
    .filter(({ gates, parent }) => gates.analysis?.length && parent?.invalid === undefined);
  const limiter = new CheckLimiter();
  const findings = await pLimit(OPEN_STACKS_MAX).map(stacks, async (stack) => {
    const opened = await context.openStack(config, stack, {}, { stacks: stacksAtTip });
    await using reconciler = opened.stack;
    const options = { setup: reconciler.setup, limiter, signal: context.signal };
    return await Promise.all(
      (stack.gates.analysis ?? []).map(async (check) =>
        toFinding(stack, check, await runCheck(check, options)),
      ),
    );
  });
  return findings.flat();
}

const OUTCOME_WORDS = { passed: "passes", failed: "is failing", unknown: "is unknown" } as const;

/**
 * Only a mistake in the configuration fails the command. In CI, an application that is failing would
 * otherwise block the pull request that fixes it.
 */
function toFinding(
  stack: StackConfig,
  check: AnalysisCheck,
  { outcome, message }: CheckResult,
): AnalysisFinding {
  const severity = findDeniedServer(check, stack) === undefined ? "warning" : "failed";
  return {
    check: "analysis",
    stack: stack.name,
    result: outcome === "passed" ? "ok" : severity,
    message: `${check.name} ${OUTCOME_WORDS[outcome]}: ${message}`,
  };
}
