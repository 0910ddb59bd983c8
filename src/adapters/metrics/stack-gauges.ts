import { Gauge, type Registry } from "prom-client";
import type { StackHealth } from "../../ports/metrics-port.ts";

type Reader = (stack: StackHealth) => boolean | number | undefined;

const GAUGES: readonly (readonly [name: string, help: string, read: Reader])[] = [
  ["in_sync", "1 if the stack is in sync", (stack) => stack.isInSync],
  ["suspended", "1 if the stack is suspended", (stack) => stack.isSuspended],
  ["lease_held", "1 if this replica holds the stack's Lease", (stack) => stack.isLeader],
  ["commit_rejected", "1 if the newest commit is invalid", (stack) => stack.isCommitRejected],
  ["fetch_failing", "1 if the last fetch from Git failed", (stack) => stack.isFetchFailing],
  [
    "last_fetch_timestamp_seconds",
    "Unix time of the last successful fetch from Git",
    (stack) => seconds(stack.fetchedAtMs),
  ],
  [
    "last_pass_timestamp_seconds",
    "Unix time at which the last pass ended",
    (stack) => seconds(stack.passEndedAtMs),
  ],
];

/** These are read at each scrape, so they are current during a long pass, and a removed stack leaves no series. */
export function registerStackGauges(
  registry: Registry,
  stacks: () => readonly StackHealth[],
): void {
  for (const [name, help, read] of GAUGES) {
    const gauge: Gauge<"stack"> = new Gauge({
      name: `lockstep_stack_${name}`,
      help,
      labelNames: ["stack"],
      registers: [registry],
      collect() {
        gauge.reset();
        for (const stack of stacks()) {
          const value = read(stack);
          if (value !== undefined) gauge.set({ stack: stack.name }, Number(value));
        }
      },
    });
  }
}

function seconds(epochMs: number | undefined): number | undefined {
  return epochMs === undefined ? undefined : epochMs / 1000;
}
