import { pause } from "../../agent/runtime/timers.ts";
import { emptyStatus } from "../../core/report/status/empty-status.ts";
import { carryOutRollback } from "../commands/rollback/command.ts";
import { showValidationErrors } from "../output/errors.ts";
import type { RemoteRun } from "./agent.ts";
import { readSelection } from "./selection.ts";

const POLL_MS = 1_000;

/** @throws {ServerError} */
export async function rollBack(run: RemoteRun<"rollback">): Promise<number> {
  const { agent, command, context } = run;
  const { stack = "", allowsDowngrade, isDryRun, reason, timeoutMs, to } = command;
  const selection = await readSelection(run);
  if (!selection.ok) return showValidationErrors(command, selection.problems, context);
  const request = {
    reason,
    to,
    ...(allowsDowngrade && { allowDowngrade: true }),
    command: { isDryRun, timeoutMs },
  };
  const prepared = await agent.run(stack, "rollback", request);
  if (!prepared.ok) return showValidationErrors(command, prepared.problems, context);
  const { plan, ...documents } = prepared.value;
  let { rollback } = documents.planned;
  return carryOutRollback(run, documents, {
    clock: agent.client.clock,
    async request() {
      // Without a plan's digest, the same rollback is under way already.
      if (plan === undefined) return { ok: true, value: rollback };
      const stored = await agent.run(stack, "rollback", { ...request, plan });
      if (stored.ok) rollback = stored.value.planned.rollback;
      return stored.ok ? { ok: true, value: rollback } : stored;
    },
    async follow({ signal, onStatus }) {
      const parameters = { stack, to: rollback.to, since: rollback.since };
      while (!signal.aborted) {
        const { isAcknowledged, ...progress } = await agent
          .persist(signal, async () => agent.poll("rollback-progress", parameters, signal))
          .catch((error: unknown) => {
            if (!signal.aborted) throw error;
            return { ...unfinished(stack), isAcknowledged: false };
          });
        if (isAcknowledged) onStatus(progress.status);
        // An agent has just answered, so it is only about to take the stack's Lease.
        if (!["in-progress", "no-agent"].includes(progress.outcome)) return progress;
        await pause(agent.client.clock, POLL_MS, signal);
      }
      return undefined;
    },
    async readChildren() {
      const { stacks } = await agent.poll("status", { stack, stored: true }, context.signal);
      return stacks;
    },
  });
}

function unfinished(stack: string) {
  return { outcome: "in-progress", status: emptyStatus(stack), descendantStatuses: [] } as const;
}
