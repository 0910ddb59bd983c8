import { once } from "node:events";
import { setTimeout as delay } from "node:timers/promises";
import type { AgentProcess } from "./agent-process.ts";
import { describeProcesses, editOf, withEvents } from "./latencies.ts";
import { type ActiveRun, type Figure, seconds } from "./rows.ts";
import { countStacks, namespaceOf } from "./workload.ts";

export const TAKEOVER_ROWS = [
  "standby-memory",
  "former-leader-memory",
  "stop-revert",
  "kill-revert",
] as const;

/** How long a process rests before its memory is read. */
const REST_MS = 45_000;

/** Starts a standby, ends the leader and edits an object at that moment, twice. @returns the last leader. */
export async function measureTakeovers(run: ActiveRun): Promise<AgentProcess> {
  const { cluster, report, size } = run;
  let leader = run.agent;
  for (const [row, signal, index] of [
    ["stop-revert", "SIGTERM", 2],
    ["kill-revert", "SIGKILL", 3],
  ] as const) {
    const standby = await startStandby(run);
    if (signal === "SIGTERM" && run.rows.has("standby-memory")) await compareMemory(run, standby);
    const file = size.files - 1;
    const edit = editOf(
      cluster,
      namespaceOf(size, file),
      `app-${file}-${size.shape === "charts" ? 1 : index}`,
    );
    const former = leader;
    const value = await withEvents(cluster, async (events) => {
      const [arrival, start] = [once(events, edit.awaitedEvent), performance.now()];
      // After the exit, because a leader that is still stopping might revert the edit itself.
      await former.stop(signal);
      await edit.trigger();
      const [end] = await standby.whileAlive(arrival);
      return end - start;
    });
    report(row, { value, text: seconds(value) });
    await standby.untilInSync(countStacks(size));
    leader = standby;
  }
  return run.rows.has("former-leader-memory") ? measureFormerLeader(run, leader) : leader;
}

async function startStandby(run: ActiveRun): Promise<AgentProcess> {
  const standby = await run.cluster.startAgent(run);
  await standby.untilShownInSync(countStacks(run.size));
  await standby.untilIdle(2_000);
  return standby;
}

/** Pauses the leader until it has lost its Leases, and compares it with a standby that never led. @returns the new leader. */
async function measureFormerLeader(run: ActiveRun, former: AgentProcess): Promise<AgentProcess> {
  const leader = await startStandby(run);
  await former.pauseDuring(async () => leader.untilInSync(countStacks(run.size)));
  const fresh = await startStandby(run);
  await former.untilShownInSync(countStacks(run.size));
  await delay(REST_MS);
  run.report("former-leader-memory", memoryRatioOf(former, fresh));
  await Promise.all([former.stop(), fresh.stop()]);
  return leader;
}

async function compareMemory({ agent, report }: ActiveRun, standby: AgentProcess): Promise<void> {
  await delay(REST_MS);
  const { value, text } = memoryRatioOf(standby, agent);
  const { childCpuMs, processes } = await standby.usage();
  report("standby-memory", { value, text: text + describeProcesses(processes, childCpuMs) });
}

function memoryRatioOf(...agents: readonly [AgentProcess, AgentProcess]): Figure {
  const [own, other] = agents.map(({ memory }) => Math.round(memory.currentMiB));
  return { value: own / other, text: `${(own / other).toFixed(2)} (${own} of ${other} MiB)` };
}
