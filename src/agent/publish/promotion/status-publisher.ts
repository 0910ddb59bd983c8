import { rootNameOf, type StackConfig } from "../../../core/config/agent-config.ts";
import type { StackSet } from "../../../core/config/stack-set.ts";
import { HIDDEN } from "../../../core/edits/proposals/private-values.ts";
import { SourceError } from "../../../core/model/base/errors.ts";
import { memoize } from "../../../core/model/base/memoize.ts";
import { withinMsOf } from "../../../core/release/judgement/observation.ts";
import { assessPromotionHealth } from "../../../core/release/promotion/obstacles.ts";
import {
  toReportedCommit,
  toReportedHold,
  toReportedPaths,
  toReportedStack,
  toReportedWave,
} from "../../../core/release/promotion/status-entries.ts";
import {
  nextSequence,
  type ReportSequence,
  sequenceOf,
} from "../../../core/report/fleet/sequence.ts";
import {
  nextIntervalMs,
  parseStatusFile,
  type ReportedStack,
  renderStatusFile,
  STATUS_FILE_VERSION,
  type StatusFile,
  statusFilePath,
} from "../../../core/report/fleet/status-file.ts";
import { commitUrl, linksOf } from "../../../core/report/messages/forge-urls.ts";
import { statusFileMessage } from "../../../core/report/messages/report-commits.ts";
import type { StackStatus } from "../../../core/state/status/status-document.ts";
import { pause } from "../../runtime/timers.ts";
import type { RegisteredStack } from "../../stacks/registry.ts";
import type { PublisherContext } from "../context.ts";
import { type HealthMonitor, type MonitorDeps, SAMPLE_INTERVAL_MS } from "./health-monitor.ts";

const RETRY_MS = 10_000;
/** How long a new leader waits for its stacks to settle, so that a restart does not report them as unknown. */
const START_WAIT_MS = 30_000;

type Deps = MonitorDeps & Pick<PublisherContext, "errors" | "queue">;

/** Hides what must stay out of Git in a version or a message of the stack. */
export function createHider({ setup, source }: RegisteredStack): (text: string) => string {
  return (text) =>
    setup.config.reports.values !== false
      ? source.privateValues.hideVariables(source.inputs.secrets.mask(text))
      : HIDDEN;
}

/** Keeps the status file of a top-level stack and its descendants on the report branch. */
export class StatusPublisher {
  readonly #deps: Deps;
  readonly #monitor: HealthMonitor;
  readonly #findFamily = memoize(({ all }: StackSet) =>
    all.filter(
      (each) => rootNameOf(each) === this.#deps.setup.config.name && !each.parent?.environment,
    ),
  );
  readonly #describe = memoize((status: StackStatus, stack: RegisteredStack) => {
    const { config } = stack.setup;
    return toReportedStack(status, {
      mode: config.mode,
      isHealthy: assessPromotionHealth(stack.ownStatus).state === "healthy",
      commitUrl: commitUrl(linksOf(config, this.#deps.setup.config), status.revision),
      hide: createHider(stack),
    });
  });
  #written: { key: string; atMs: number; intervalMs: number } | undefined;
  #startedAtMs = 0;
  #lastSequence: ReportSequence | undefined;

  constructor(deps: Deps, monitor: HealthMonitor) {
    this.#deps = deps;
    this.#monitor = monitor;
  }

  get family(): readonly StackConfig[] {
    return this.#findFamily(this.#deps.setup.stacks.current);
  }

  async run(signal: AbortSignal): Promise<void> {
    const { errors, queue, setup } = this.#deps;
    const { clock } = setup.ports;
    this.#startedAtMs = clock.now();
    while (!signal.aborted) {
      let waitMs = SAMPLE_INTERVAL_MS;
      try {
        await this.#publishIfDue();
      } catch (error) {
        if (!(error instanceof SourceError)) throw error;
        const message = `the status file is not written: ${error.message}`;
        if (errors.set("statusFile", { code: error.code, message })) queue.requestPass();
        waitMs = RETRY_MS;
        // The next attempt must write, even if the change has ended meanwhile.
        this.#written = undefined;
      }
      await pause(clock, waitMs, signal);
    }
  }

  async #publishIfDue(): Promise<void> {
    const { errors, queue, setup } = this.#deps;
    const { everyMs } = setup.config.reports;
    const nowMs = setup.ports.clock.now();
    if (!this.#monitor.isCurrent) return;
    const written = this.#written;
    // The clock may have been set back.
    const sinceMs = Math.abs(nowMs - (written?.atMs ?? -Infinity));
    const health = sinceMs < everyMs ? undefined : this.#monitor.observe(this.family);
    if (health === undefined) return;
    const { candidates } = health;
    const isSettled = health.obstacle === undefined && candidates.some(({ periods }) => periods);
    const isStarting = nowMs - this.#startedAtMs < Math.min(START_WAIT_MS, everyMs);
    if (isStarting && !isSettled) return;
    const stacks = this.family.map((each) => this.#describeStack(each));
    const commits = candidates.map(toReportedCommit);
    const wave = this.#describeWave();
    // A healthy period that only grows longer is no change.
    const starts = candidates.map(({ periods }) => periods?.running?.fromMs);
    const key = JSON.stringify(
      [health.hold, wave, stacks, commits, starts],
      (name, value: unknown) => (name === "healthy" ? true : value),
    );
    const isIdle = written?.key === key;
    if (isIdle && sinceMs < written.intervalMs) return;
    const intervalMs = isIdle ? nextIntervalMs(written.intervalMs) : everyMs;
    const file: StatusFile = {
      version: STATUS_FILE_VERSION,
      cluster: setup.clusterName,
      labels: setup.clusterLabels,
      stack: setup.config.name,
      writtenAt: new Date(setup.ports.clock.now()).toISOString(),
      sequence: await this.#takeSequence(),
      nextWriteSeconds: intervalMs / 1_000,
      withinSeconds: withinMsOf(this.family) / 1_000,
      ...toReportedHold(health.hold),
      ...wave,
      stacks,
      commits,
    };
    const files = new Map([[statusFilePath(file), renderStatusFile(setup.mask.apply(file))]]);
    const message = statusFileMessage(file.cluster, file.stack);
    await setup.ports.reportBranch.commit(setup.mask.apply({ files, message }));
    this.#written = { key, atMs: nowMs, intervalMs };
    if (errors.clear("statusFile")) queue.requestPass();
  }

  /** A sequence is used only once, because a push that seems to fail may have arrived. */
  async #takeSequence(): Promise<ReportSequence> {
    const { clusterName: cluster, config, ports } = this.#deps.setup;
    const location = { cluster, stack: config.name };
    const path = statusFilePath(location);
    const text = (await ports.reportBranch.readFiles([path])).get(path) ?? "";
    const found = parseStatusFile(new TextEncoder().encode(text), location);
    const sequence = nextSequence(
      this.#lastSequence,
      found.kind === "valid" ? sequenceOf(found.file) : undefined,
      ports.clock.now(),
    );
    this.#lastSequence = sequence;
    return sequence;
  }

  #describeWave(): Pick<StatusFile, "branch" | "pageUrl" | "promotion"> {
    const { config, publicUrl } = this.#deps.setup;
    const { promotion } = this.#deps.registry.get(config.name)?.status ?? {};
    return { ...toReportedWave(config, promotion), ...(publicUrl && { pageUrl: publicUrl }) };
  }

  #describeStack({ name, parent }: StackConfig): ReportedStack {
    const stack = this.#deps.registry.get(name);
    if (stack !== undefined) {
      const paths = parent?.sharesCommit === false ? [] : this.#monitor.log.pathsOf(name);
      const reported = this.#describe(stack.status, stack);
      return { ...reported, paths: toReportedPaths(paths, createHider(stack)) };
    }
    const state = { verdict: "progressing", cause: "it has not started", unhealthy: true } as const;
    const parentField = parent && { parent: parent.name };
    return { name, ...parentField, commit: "", ...state, versions: [], drifted: 0 };
  }
}
