import { setImmediate } from "node:timers/promises";
import { Counter, collectDefaultMetrics, Gauge, Histogram, Registry } from "@prometheus-io/client";
import { once } from "../../core/model/base/memoize.ts";
import type {
  InternalErrorMetrics,
  MetricsPort,
  NotificationMetrics,
  StackHealth,
  WebhookMetrics,
} from "../../ports/metrics-port.ts";

interface ScrapedMetrics
  extends MetricsPort,
    InternalErrorMetrics,
    WebhookMetrics,
    NotificationMetrics {
  /**
   * Registers the function that returns the running stacks. Each scrape removes the series of all
   * other stacks.
   */
  observeStacks(read: () => readonly StackHealth[]): void;
  /** Adds the default process metrics, which sample the event loop from then on. */
  observeProcess(): void;
  /** The Prometheus text format. */
  text(): Promise<string>;
  /** The `Content-Type` of `text()`. */
  readonly contentType: string;
}

/** Creates the metrics in a registry of their own. */
export function createMetrics(): ScrapedMetrics {
  const registry = new Registry();
  const instruments = createInstruments(registry);
  let readStacks: (() => readonly StackHealth[]) | undefined;
  let scrapedStacks: readonly StackHealth[] = [];
  registerStackGauges(registry, () => scrapedStacks);
  const contestedLabelsByStack = new Map<string, readonly ContestedLabels[]>();
  const reportedPhasesByStack = new Map<string, ReadonlySet<string>>();
  const passStartMsByStack = new Map<string, number>();
  const passAge = registerPassAge(registry, passStartMsByStack);
  const stacksWithSeries = new Set<string>();

  async function removeStoppedStacks(runningStacks: readonly StackHealth[]): Promise<void> {
    const running = new Set(runningStacks.map(({ name }) => name));
    const stopped = new Set([...stacksWithSeries].filter((name) => !running.has(name)));
    if (stopped.size === 0) return;
    const { duration, ...countersAndGauges } = instruments;
    const collections = [contestedLabelsByStack, reportedPhasesByStack, passStartMsByStack];
    for (const stack of stopped) {
      stacksWithSeries.delete(stack);
      for (const collection of collections) collection.delete(stack);
      duration.remove({ stack });
    }
    await removeSeries([...Object.values(countersAndGauges), passAge], stopped);
  }

  function endPass(stack: string): void {
    stacksWithSeries.add(stack);
    passStartMsByStack.delete(stack);
    passAge.set({ stack }, 0);
  }

  return {
    observeProcess: once(() => registerProcessMetrics(registry)),
    passStarted(stack) {
      stacksWithSeries.add(stack);
      passStartMsByStack.set(stack, performance.now());
    },
    passEnded({ stack, outcome, durationMs }) {
      endPass(stack);
      instruments.passes.inc({ stack, outcome });
      instruments.duration.observe({ stack }, durationMs / 1000);
    },
    internalErrorCaught(stack) {
      endPass(stack);
      instruments.internalErrors.inc({ stack });
    },
    written: ({ stack, verb, count }) => instruments.writes.inc({ stack, verb }, count),
    driftFound: ({ stack, class: driftClass, action }) =>
      instruments.drift.inc({ stack, class: driftClass, action }),
    phases(stack, counts) {
      // Reset the phases that have become empty, which would otherwise keep their last value.
      const phases = new Set([...(reportedPhasesByStack.get(stack) ?? []), ...counts.keys()]);
      for (const phase of phases) instruments.objects.set({ stack, phase }, counts.get(phase) ?? 0);
      reportedPhasesByStack.set(stack, phases);
    },
    contested(stack, fights) {
      for (const labels of contestedLabelsByStack.get(stack) ?? []) {
        instruments.contested.remove(labels);
      }
      const series = fights.map(({ count, ...field }) => ({ count, labels: { stack, ...field } }));
      for (const { labels, count } of series) instruments.contested.set(labels, count);
      contestedLabelsByStack.set(
        stack,
        series.map(({ labels }) => labels),
      );
    },
    webhookHandled: (outcome) => instruments.webhooks.inc({ outcome }),
    notified(labels) {
      stacksWithSeries.add(labels.stack);
      instruments.notifications.inc(labels);
    },
    observeStacks(read) {
      readStacks = read;
    },
    async text() {
      scrapedStacks = readStacks?.() ?? [];
      if (readStacks !== undefined) await removeStoppedStacks(scrapedStacks);
      return formatInSteps(registry);
    },
    contentType: registry.contentType,
  };
}

/** Like `registry.metrics`, but lets other work run after each metric with many series. */
async function formatInSteps(registry: Registry): Promise<string> {
  const texts: string[] = [];
  for (const { name } of registry.getMetricsAsArray()) {
    const text = await registry.getSingleMetricAsString(name);
    texts.push(text);
    if (text.length > 20_000) await setImmediate();
  }
  return `${texts.join("\n\n")}\n`;
}

/**
 * The interval at which the client samples event loop lag. Its default of 10 ms takes half of an
 * idle agent's CPU time, so a longer one is used.
 */
const LOOP_SAMPLE_MS = { default: 10, actual: 100 };

/** The same for the event loop's utilization, whose default of 100 ms also keeps an idle agent awake. */
const UTILIZATION_SAMPLE_MS = 5_000;

function registerProcessMetrics(registry: Registry): void {
  collectDefaultMetrics({
    register: registry,
    eventLoopMonitoringPrecision: LOOP_SAMPLE_MS.actual,
    eventLoopUtilizationTimeout: UTILIZATION_SAMPLE_MS,
  });
  // Each lag sample includes the sampling interval. Subtract the excess over the default interval,
  // so that alerts see the usual values.
  const excessSeconds = (LOOP_SAMPLE_MS.actual - LOOP_SAMPLE_MS.default) / 1000;
  for (const statistic of ["min", "max", "mean", "p50", "p90", "p99"]) {
    const gauge = registry.getSingleMetric(`nodejs_eventloop_lag_${statistic}_seconds`);
    if (gauge instanceof Gauge) Object.assign(gauge, { collect: () => gauge.dec(excessSeconds) });
  }
}

function registerPassAge(
  registry: Registry,
  startMsByStack: ReadonlyMap<string, number>,
): Gauge<"stack"> {
  const gauge: Gauge<"stack"> = new Gauge({
    name: "lockstep_pass_age_seconds",
    help: "Age of the running pass in seconds, or 0 between passes",
    labelNames: ["stack"],
    registers: [registry],
    collect() {
      for (const [stack, atMs] of startMsByStack) {
        gauge.set({ stack }, (performance.now() - atMs) / 1000);
      }
    },
  });
  return gauge;
}

async function removeSeries(
  instruments: readonly (Counter<string> | Gauge<string>)[],
  stacks: ReadonlySet<string>,
): Promise<void> {
  for (const instrument of instruments) {
    for (const { labels } of (await instrument.get()).values) {
      if (stacks.has(String(labels["stack"]))) instrument.remove(labels);
    }
  }
}

type ContestedLabels = Record<"stack" | "object" | "path" | "manager", string>;

/** @see https://prometheus.io/docs/practices/naming/ */
function createInstruments(registry: Registry) {
  const registers = [registry];
  return {
    passes: new Counter({
      name: "lockstep_passes_total",
      help: "Completed reconciliation passes, by outcome",
      labelNames: ["stack", "outcome"],
      registers,
    }),
    duration: new Histogram({
      name: "lockstep_pass_duration_seconds",
      help: "Duration of reconciliation passes in seconds",
      labelNames: ["stack"],
      buckets: [0.01, 0.05, 0.1, 0.5, 1, 5, 10, 30, 60, 300],
      registers,
    }),
    internalErrors: new Counter({
      name: "lockstep_internal_errors_total",
      help: "Internal errors that stopped a stack",
      labelNames: ["stack"],
      registers,
    }),
    writes: new Counter({
      name: "lockstep_writes_total",
      help: "Writes to the cluster",
      labelNames: ["stack", "verb"],
      registers,
    }),
    drift: new Counter({
      name: "lockstep_drift_found_total",
      help: "Drift detected, by class and action",
      labelNames: ["stack", "class", "action"],
      registers,
    }),
    objects: new Gauge({
      name: "lockstep_objects",
      help: "Objects in each phase",
      labelNames: ["stack", "phase"],
      registers,
    }),
    contested: new Gauge({
      name: "lockstep_contested_reverts",
      help: "Number of reverts of each currently contested field",
      labelNames: ["stack", "object", "path", "manager"],
      registers,
    }),
    webhooks: new Counter({
      name: "lockstep_hooks_total",
      help: "Webhook requests, by outcome",
      labelNames: ["outcome"],
      registers,
    }),
    notifications: new Counter({
      name: "lockstep_notifications_total",
      help: "Notifications, by outcome: sent or dropped",
      labelNames: ["stack", "outcome"],
      registers,
    }),
  };
}

type GaugeReader = (stack: StackHealth) => boolean | number | undefined;

const GAUGES: readonly (readonly [name: string, help: string, read: GaugeReader])[] = [
  ["in_sync", "1 if the stack is in sync", (stack) => stack.isInSync],
  ["suspended", "1 if the stack is suspended", (stack) => stack.isSuspended],
  ["on_hold", "1 if the stack is out of sync only on purpose", (stack) => stack.isOnHold],
  ["rolled_back", "1 if the stack is rolled back", (stack) => stack.isRolledBack],
  ["hotfixes", "Objects with a live hot-fix", (stack) => stack.hotfixCount],
  ["lease_held", "1 if this replica holds the stack's Lease", (stack) => stack.holdsLease],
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

/**
 * Registers the gauges of each stack. They are read at each scrape, so they are current during a
 * long pass, and a removed stack leaves no series.
 */
function registerStackGauges(registry: Registry, stacks: () => readonly StackHealth[]): void {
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
