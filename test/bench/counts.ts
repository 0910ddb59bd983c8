// Counts of work. Unlike times, they hardly depend on the machine's load.

import { setTimeout as delay } from "node:timers/promises";
import { groupBy } from "../../src/core/model/base/group-by.ts";
import type { LoggedRequest } from "./cluster.ts";
import { applyCommit } from "./latencies.ts";
import type { ActiveRun, Figure, Row } from "./rows.ts";
import { countStacks } from "./workload.ts";

export const COUNT_ROWS: readonly Row[] = ["count-sync", "count-commit", "count-rest"];

/** Longer than the second for which a stack may defer its status. */
const QUIET_MS = 1_500;

/** What the agent has done since it started. */
interface Work {
  /** Without Leases, whose number depends on the time. */
  readonly requests: readonly LoggedRequest[];
  readonly processes: readonly string[];
  readonly passes: number;
}

const NO_WORK: Work = { requests: [], processes: [], passes: 0 };

/**
 * Call it once the first sync has ended.
 * @param readRequests All requests of the agent.
 */
export async function measureCounts(
  run: ActiveRun,
  readRequests: () => Promise<readonly LoggedRequest[]>,
): Promise<void> {
  const { agent, report, rows, size } = run;
  async function readWork(): Promise<Work> {
    await agent.untilInSync(countStacks(size));
    await agent.untilIdle(QUIET_MS);
    const all = await readRequests();
    const requests = all.filter(({ verbAndResource }) => !verbAndResource.endsWith(" leases"));
    const { processes } = await agent.usage();
    return { requests, processes, passes: await agent.countPasses() };
  }
  const synced = await readWork();
  report("count-sync", describeWork(NO_WORK, synced, size.folders));
  await applyCommit(run, size.files - 1, "counted");
  const committed = await readWork();
  report("count-commit", describeWork(synced, committed, 1));
  if (!rows.has("count-rest")) return;
  await delay(run.statusMs);
  const rested = await readWork();
  const requests = rested.requests.filter(
    (each, index) => index < committed.requests.length || !isWatch(each),
  );
  report("count-rest", describeWork(committed, { ...rested, requests }, 1));
}

/**
 * A request that names a folder's namespace or stack is that folder's own, and all others are shared.
 * @param folderCount How many folders did the work.
 */
function describeWork(before: Work, after: Work, folderCount: number): Figure {
  function each(count: number): number {
    return Number((count / folderCount).toFixed(1));
  }
  const requests = after.requests.slice(before.requests.length);
  const own = requests.filter(({ namesFolder }) => namesFolder);
  const shared = requests.filter(({ namesFolder }) => !namesFolder);
  const [ownWatches, sharedWatches] = [own, shared].map(
    (some) => some.filter((request) => isWatch(request) && !request.hasEnded).length,
  );
  const counts = [
    `${each(own.length)} requests`,
    `${each(ownWatches)} open watches`,
    `${each(after.processes.length - before.processes.length)} processes`,
    `${each(after.passes - before.passes)} passes`,
  ];
  const details = [...groupBy(own, ({ verbAndResource }) => verbAndResource)]
    .toSorted(([, a], [, b]) => b.length - a.length)
    .map(([verbAndResource, { length }]) => `${each(length)} ${verbAndResource}`);
  return {
    value: requests.length,
    text: `${counts.join(", ")}; shared: ${shared.length} requests, ${sharedWatches} open watches`,
    requests: details.join(", "),
  };
}

export function isWatch({ verbAndResource }: LoggedRequest): boolean {
  return verbAndResource.startsWith("watch ");
}
