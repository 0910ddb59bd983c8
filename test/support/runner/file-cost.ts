import { afterAll } from "vitest";
import { readChildPids, readProcessFile } from "./processes.ts";

// Runs before every test file, and leaves its wall and CPU time for `CostReporter`.

declare module "vitest" {
  interface TaskMeta {
    cost?: { readonly wallMs: number; readonly cpuMs: number };
  }
}

/** `/proc` counts in ticks of `USER_HZ`, which is 100 on x86 and Arm. */
const TICK_MS = 10;

/** The CPU time of a process and its descendants, both running and ended. */
function readTreeCpuMs(pid: number): number {
  // After the program's name come the fields from 3 on. 14 to 17 are its own times and those of its ended children.
  const fields = readProcessFile(`${pid}/stat`).split(") ").at(-1)?.split(" ") ?? [];
  const ticks = fields.slice(11, 15).reduce((sum, field) => sum + Number(field), 0);
  return readChildPids(pid).reduce((sum, child) => sum + readTreeCpuMs(child), ticks * TICK_MS);
}

/** On Linux, this includes the worker's control plane and the programs that its tests start. */
function readCpuMs(): number {
  if (process.platform === "linux") return readTreeCpuMs(process.pid);
  const { user, system } = process.cpuUsage();
  return (user + system) / 1000;
}

const start = { wallMs: performance.now(), cpuMs: readCpuMs() };

// oxlint-disable-next-line no-empty-pattern -- Vitest reads the names of the fixtures from this pattern
afterAll(({}, file) => {
  file.meta.cost = { wallMs: performance.now() - start.wallMs, cpuMs: readCpuMs() - start.cpuMs };
});
