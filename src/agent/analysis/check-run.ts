import type { AnalysisCheck } from "../../core/config/agent-config.ts";
import { describeCheckServer, endpointOfCheck } from "../../core/config/analysis.ts";
import { ClusterError } from "../../core/model/base/errors.ts";
import type { JsonObject } from "../../core/model/object/json.ts";
import { type CheckVerdict, judgeCheckResponse } from "../../core/release/checks/response.ts";
import type { CheckResult } from "../../core/release/judgement/check-result.ts";
import { readLive } from "../runtime/reads.ts";
import type { StackSetup } from "../runtime/setup.ts";
import { withDeadline } from "../runtime/timers.ts";
import type { CheckLimiter } from "./check-limiter.ts";

/** Covers reading the Secret and the request, which has a shorter timeout of its own. */
const RUN_TIMEOUT_MS = 20_000;

/** Also covers the wait for a turn, so that an overloaded agent does not go on showing an old result. */
const TOTAL_TIMEOUT_MS = 90_000;

interface CheckContext {
  readonly setup: StackSetup;
  readonly limiter: CheckLimiter;
  readonly signal: AbortSignal;
}

/** Runs a check once, within the agent's limits. After an abort, the result means nothing. */
export async function runCheck(
  check: AnalysisCheck,
  { setup, limiter, signal }: CheckContext,
): Promise<CheckResult> {
  const { clock } = setup.ports;
  const turn = { stack: setup.config.name, server: describeCheckServer(check), clock };
  let startedAtMs = clock.now();
  const verdict = await withDeadline(
    clock,
    { timeoutMs: TOTAL_TIMEOUT_MS, signal },
    async (total) =>
      limiter.run({ ...turn, signal: total }, async () => {
        startedAtMs = clock.now();
        const deadline = { timeoutMs: RUN_TIMEOUT_MS, signal: total };
        const answer = await withDeadline(clock, deadline, async (own) => ask(check, setup, own));
        return answer ?? unknown("it did not end within 20s");
      }),
  );
  return { ...(verdict ?? unknown("it waited too long behind other checks")), startedAtMs };
}

async function ask(
  check: AnalysisCheck,
  setup: StackSetup,
  signal: AbortSignal,
): Promise<CheckVerdict> {
  const { secret, problem } = await readSecret(check, setup);
  if (problem !== undefined) return unknown(problem);
  const { allow } = setup.config.external;
  const response = await setup.ports.external.check({ check, secret, allow, signal });
  return judgeCheckResponse(check, response);
}

/**
 * Reads the Secret at each run, so that a rotated one takes effect at once. It is read with the rights of
 * the stack whose settings name it.
 */
async function readSecret(
  check: AnalysisCheck,
  setup: StackSetup,
): Promise<{ readonly secret?: JsonObject; readonly problem?: string }> {
  const { secretRef } = endpointOfCheck(check);
  if (secretRef === undefined) return {};
  const { namespace, name } = secretRef;
  const giver = check.givenBy === undefined ? undefined : setup.stacks.current.get(check.givenBy);
  const cluster = giver === undefined ? setup.ports.cluster : setup.clusterFor(giver);
  const subject = `the Secret ${namespace}/${name}`;
  try {
    const id = { group: "", kind: "Secret", namespace, name };
    const secret = await readLive(cluster, { id, apiVersion: "v1" });
    return secret === undefined ? { problem: `${subject} does not exist` } : { secret };
  } catch (error) {
    if (!(error instanceof ClusterError)) throw error;
    return { problem: `${subject} cannot be read: ${error.message}` };
  }
}

function unknown(message: string): CheckVerdict {
  return { outcome: "unknown", message };
}
