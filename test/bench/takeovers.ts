import { once } from "node:events";
import type { AgentProcess } from "./agent-process.ts";
import { describeProcesses, editOf, withEvents } from "./latencies.ts";
import { type ActiveRun, seconds } from "./rows.ts";
import { countStacks, namespaceOf } from "./workload.ts";

export const TAKEOVER_ROWS = ["standby-memory", "stop-revert", "kill-revert"] as const;

/** Starts a standby, ends the leader and edits an object at that moment, twice. @returns the last leader. */
export async function measureTakeovers(run: ActiveRun): Promise<AgentProcess> {
  const { cluster, report, size } = run;
  let leader = run.agent;
  for (const [row, signal, index] of [
    ["stop-revert", "SIGTERM", 2],
    ["kill-revert", "SIGKILL", 3],
  ] as const) {
    const standby = await cluster.startAgent(run);
    await standby.untilShownInSync(countStacks(size));
    await standby.untilIdle(2_000);
    if (signal === "SIGTERM") await compareMemory(run, standby);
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
  return leader;
}

async function compareMemory({ agent, report }: ActiveRun, standby: AgentProcess): Promise<void> {
  const [own, leader] = [standby, agent].map(({ memory }) => Math.round(memory.currentMiB));
  const { childCpuMs, processes } = await standby.usage();
  const value = own / leader;
  const text = `${value.toFixed(2)} (${own} of ${leader} MiB)${describeProcesses(processes, childCpuMs)}`;
  report("standby-memory", { value, text });
}
