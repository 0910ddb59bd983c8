import { setTimeout as delay } from "node:timers/promises";
import type { FaultKind } from "../recording.ts";
import type { ChartRepository } from "./charts.ts";
import type { Cluster } from "./cluster.ts";
import type { Forge } from "./forge.ts";
import type { Replica } from "./replica.ts";

/** How long a replica is paused. It exceeds the Lease's duration of 15 seconds. */
const PAUSE_MS = 18_000;
/**
 * How long an outage lasts. The API server caches a revoked token for 10 seconds, and the outage
 * must also span a Lease renewal after that.
 */
const OUTAGE_MS = 15_000;
const RESTART_DELAY_MS = 2_000;

type Faults<Target> = readonly (readonly [FaultKind, (target: Target) => Promise<void>])[];

/** Each function returns when its fault has ended. */
export const REPLICA_FAULTS: Faults<Replica> = [
  [
    "kill",
    async (replica) => {
      await replica.kill();
      // Every other time, the pod is replaced rather than its container restarted.
      if (replica.life.life % 2 === 1) await replica.disk.empty();
      await delay(RESTART_DELAY_MS);
      await replica.start();
    },
  ],
  ["pause", async (replica) => replica.pauseDuring(async () => delay(PAUSE_MS))],
  [
    "token-expiry",
    async (replica) => {
      await replica.revokeToken();
      await delay(OUTAGE_MS);
      await replica.rotateToken();
    },
  ],
  [
    "full-disk",
    async ({ disk, pid }) => {
      if (pid !== undefined) await disk.fillDuring(pid, async () => delay(OUTAGE_MS));
    },
  ],
];

export const SERVER_FAULTS: Faults<{
  readonly charts: ChartRepository;
  readonly cluster: Cluster;
  readonly forge: Forge;
}> = [
  [
    "api-restart",
    async ({ cluster }) => {
      await cluster.plane.stopApiServer();
      await cluster.plane.startApiServer();
    },
  ],
  // etcd refuses to compact a revision twice, so this is repeated until there has been a write.
  ["compaction", async ({ cluster }) => cluster.send(async () => cluster.plane.compactEtcd())],
  ["git-outage", async ({ forge }) => interrupt(forge, "git")],
  ["forge-outage", async ({ forge }) => interrupt(forge, "api")],
  [
    "withdrawn-charts",
    async ({ charts }) => {
      charts.isWithdrawn = true;
      await delay(OUTAGE_MS);
      charts.isWithdrawn = false;
    },
  ],
];

async function interrupt({ outages }: Forge, service: "git" | "api"): Promise<void> {
  outages.add(service);
  await delay(OUTAGE_MS);
  outages.delete(service);
}
