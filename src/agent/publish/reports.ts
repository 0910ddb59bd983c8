import { entriesOf, type LoggedField, listEdits } from "../../core/edits/log/edit-log.ts";
import {
  concernsReport,
  listUnreported,
  markReported,
  toDriftStatus,
  type UnreportedEdits,
} from "../../core/edits/log/views.ts";
import { hideBlockerDetails, hideValues } from "../../core/edits/proposals/private-values.ts";
import { parseReport } from "../../core/edits/report/json-report.ts";
import {
  ENDED_ENTRIES_MAX,
  mayBeUrgent,
  planReport,
  type ReportDecision,
  reportPaths,
} from "../../core/edits/report/plan.ts";
import { SourceError } from "../../core/model/base/errors.ts";
import { memoize } from "../../core/model/base/memoize.ts";
import { redactEntry } from "../../core/model/masking/redaction.ts";
import { parseJson } from "../../core/model/object/json.ts";
import type { DriftReport } from "../../core/report/documents/drift-report.ts";
import { withholdInEntry } from "../../core/report/entries/drift.ts";
import { removedReportMessage } from "../../core/report/messages/report-commits.ts";
import { type Graph, NO_CALLS } from "../../core/rollout/graph/model/edge.ts";
import { driftIdentity } from "../../core/state/status/drift-entries.ts";
import type { DriftStatus } from "../../core/state/status/status-document.ts";
import type { StackEditLog } from "../edits/stack-edit-log.ts";
import { type Backoff, nextAttemptAtMs } from "../runtime/backoff.ts";
import { Timer } from "../runtime/timers.ts";
import type { PublisherContext } from "./context.ts";
import { type HistoryContext, HistoryPublisher } from "./history.ts";

const NOTHING_TOLD: UnreportedEdits = { entries: [], dropped: 0, droppedWhole: 0 };

const BACKOFF: Backoff = { firstMs: 30_000 };

const EMPTY_GRAPH: Graph = {
  edges: [],
  calls: NO_CALLS,
  tiers: new Map(),
  unversioned: new Set(),
  cycles: [],
  refused: new Map(),
  warnings: [],
};

type Context = Pick<PublisherContext, "currentStatus" | "disclosure"> &
  HistoryContext & { readonly edits: Pick<StackEditLog, "log" | "present"> };

/** A decision, and the ended edits that it covers. */
type ReportPlan = ReportDecision & { readonly told: UnreportedEdits };

/**
 * Commits drift reports to the report branch, one at a time, and runs the publisher of the rollout
 * history. While Git is down, the edits wait in their log.
 */
export class ReportPublisher {
  readonly #context: Context;
  readonly #timer: Timer;
  readonly #history: HistoryPublisher;
  readonly #location: Parameters<typeof reportPaths>[0];
  readonly #hideBlockerDetails = memoize(hideBlockerDetails);
  /** The report at the tip of the branch. `undefined` until the branch is read. */
  #branchContent: { readonly report: DriftReport | undefined } | undefined;
  #files: ReadonlyMap<string, string> = new Map();
  #delivery: Promise<void> | undefined;
  #needsDelivery = false;
  /** Set once a removed child has begun to delete its report. Nothing is published after that. */
  #removal: "running" | "ended" | undefined;
  #lastCommitAtMs: number | undefined;
  #retryAtMs = 0;
  /** When the timer will commit the news that are waiting. 0 if there are none. */
  #dueAtMs = 0;

  constructor(context: Context) {
    const { clusterName, config, ports } = context.setup;
    this.#context = context;
    this.#timer = new Timer(ports.clock);
    this.#history = new HistoryPublisher(context);
    this.#location = { path: config.reports.path, cluster: clusterName, stack: config.name };
  }

  get isDelivering(): boolean {
    return this.#delivery !== undefined || this.#history.isDelivering;
  }

  publish(): void {
    const { currentStatus, edits, errors, setup } = this.#context;
    if (this.#removal === undefined) this.#history.publish();
    const isWaiting = setup.ports.clock.now() < this.#dueAtMs;
    if (isWaiting && !mayBeUrgent(this.#branchContent?.report, currentStatus())) return;
    // A child does not read the branch until it has drift.
    const isUnconcerned = setup.config.parent !== undefined && !concernsReport(edits.log);
    const canTrustDecision =
      this.#delivery === undefined &&
      !errors.has("reports") &&
      (this.#branchContent !== undefined || isUnconcerned);
    const decision = this.#planReport();
    if (canTrustDecision && decision.kind !== "commit") return this.#follow(decision);
    this.#needsDelivery = true;
    this.#startIfDue();
  }

  /** Waits until the report is committed, has failed or is due later. */
  async settle(): Promise<void> {
    while (this.#delivery !== undefined) await this.#delivery;
  }

  /** Commits the queued changes now instead of when they are due. Called at the end of a run. */
  async flush(): Promise<void> {
    await this.#history.flush();
    await this.settle();
    this.stop();
    await this.commitQueued();
  }

  /**
   * Commits unreported entries now, regardless of `reports.every`. If Git is down, they stay queued
   * for the next retry.
   */
  async commitQueued(): Promise<void> {
    // Not `settle`: another delivery could start before this call continues.
    while (this.#delivery !== undefined) await this.#delivery;
    if (this.#context.setup.term?.isValid !== true || this.#planReport().kind === "keep") return;
    this.#startIfDue(true);
    await this.settle();
  }

  /**
   * Commits what is queued, and then deletes a removed child's files, which stay in the Git history. A
   * failure is only logged, because the credentials may be read-only.
   *
   * @returns whether the removal has ended. A pass is requested when it ends.
   */
  removeReportInBackground(): boolean {
    if (this.#removal !== undefined) return this.#removal === "ended";
    this.#removal = "running";
    this.#delivery = this.#deleteFiles(this.#delivery).finally(() => {
      this.#delivery = undefined;
      this.#removal = "ended";
      this.#context.errors.clear("reports");
      this.#context.errors.clear("history");
      this.#context.queue.requestPass();
    });
    this.#context.setup.background.watch(this.#delivery);
    return false;
  }

  stop(): void {
    this.#dueAtMs = 0;
    this.#timer.stop();
    this.#history.stop();
  }

  #startIfDue(isUrgent = false): void {
    if (this.#delivery !== undefined || this.#removal !== undefined) return;
    if (this.#context.setup.ports.clock.now() < this.#retryAtMs) return;
    this.#needsDelivery = false;
    this.#dueAtMs = 0;
    this.#delivery = this.#deliver(isUrgent).finally(() => {
      if (this.#removal !== undefined) return;
      this.#delivery = undefined;
      if (this.#needsDelivery) this.#startIfDue();
    });
    this.#context.setup.background.watch(this.#delivery);
  }

  async #deleteFiles(runningDelivery: Promise<void> | undefined): Promise<void> {
    const { config, mask, ports } = this.#context.setup;
    await runningDelivery;
    await this.#history.flush();
    try {
      await this.#readBranch();
      const decision = this.#planReport(true);
      const hasEdits = concernsReport(this.#context.edits.log);
      if (decision.kind === "commit" && hasEdits) await this.#commit(decision);
      if (this.#files.size === 0) return;
      const files = new Map([...this.#files.keys()].map((path) => [path, null]));
      await ports.reportBranch.commit(
        mask.apply({ files, message: removedReportMessage(this.#location) }),
      );
    } catch (error) {
      if (!(error instanceof SourceError)) throw error;
      ports.log.warn(`cannot delete the drift report of the removed stack: ${error.message}`, {
        stack: config.name,
        code: error.code,
      });
    }
  }

  async #deliver(isUrgent: boolean): Promise<void> {
    const { errors, queue, setup } = this.#context;
    try {
      await this.#readBranch();
      this.#showAdopted();
      const decision = this.#planReport(isUrgent);
      if (decision.kind === "commit") await this.#commit(decision);
      else this.#follow(decision);
      if (errors.clear("reports")) queue.requestPass();
    } catch (error) {
      if (!(error instanceof SourceError)) throw error;
      const message = `the drift report is queued: ${error.message}`;
      if (errors.set("reports", { code: error.code, message })) queue.requestPass();
      this.#branchContent = undefined;
      this.#retryAtMs = nextAttemptAtMs(BACKOFF, { atMs: setup.ports.clock.now() });
      this.#schedule(BACKOFF.firstMs);
    }
  }

  async #readBranch(): Promise<void> {
    // Mask all entries again each time: later reports repeat them, and more secrets may be known
    // by now.
    if (this.#branchContent !== undefined) {
      const { report } = this.#branchContent;
      this.#branchContent = {
        report: report && mapEntries(report, (each) => this.#maskDrift(each)),
      };
      return;
    }
    const { json, markdown } = reportPaths(this.#location);
    this.#files = await this.#context.setup.ports.reportBranch.readFiles([json, markdown]);
    const { rule } = this.#context.disclosure;
    const stored = parseReport(parseJson(this.#files.get(json) ?? ""));
    const report =
      stored &&
      mapEntries(stored, (each) => this.#maskDrift(withholdInEntry(redactEntry(each), rule)));
    this.#branchContent = { report };
  }

  /** The next report repeats earlier edits, which Git may have got since. That alone causes no commit. */
  #showAdopted(): void {
    const report = this.#branchContent?.report;
    if (report === undefined) return;
    const fields = listEdits(this.#context.edits.log).flatMap(entriesOf);
    const adopted = new Set(
      fields.flatMap((each) => (each.adopted ? driftIdentity(this.#toReported(each)) : [])),
    );
    const marked = mapEntries(report, (each) =>
      adopted.has(driftIdentity(each)) ? { ...each, adopted: true } : each,
    );
    this.#branchContent = { report: marked };
  }

  #maskDrift<Entry extends DriftStatus>(drift: Entry): Entry {
    const { setup, source } = this.#context;
    // Masked before the report is planned, so that the entry equals its copy on the branch.
    return setup.mask.apply(
      setup.config.reports.values === false
        ? hideValues(drift)
        : source.privateValues.hideInDrift(drift),
    );
  }

  #toReported(entry: LoggedField): DriftStatus {
    const drift = toDriftStatus(entry);
    return this.#maskDrift(entry.isPrivate ? hideValues(drift) : drift);
  }

  async #commit(decision: Extract<ReportPlan, { kind: "commit" }>): Promise<void> {
    const { files, message, edits, report, told } = decision;
    const { config, mask, ports } = this.#context.setup;
    const commit = await ports.reportBranch.commit(
      mask.apply({ files, message, ...(edits && { edits }) }),
    );
    this.#branchContent = { report };
    this.#files = files;
    this.#lastCommitAtMs = ports.clock.now();
    this.#markReported(told);
    // Edits may have ended during the commit, or not have fitted into it.
    this.#follow(this.#planReport());
    if (commit !== undefined) {
      ports.log.info("drift report committed", { stack: config.name, commit });
    }
  }

  #markReported(told: UnreportedEdits): void {
    const { edits, queue } = this.#context;
    const earlier = edits.log;
    edits.log = markReported(earlier, told);
    // The next pass stores the mark.
    if (edits.log !== earlier && this.#delivery !== undefined) queue.requestPass();
  }

  #planReport(isUrgent = false): ReportPlan {
    const { edits, setup, source } = this.#context;
    // Before the first pass, it is unknown what is still in the cluster.
    if (edits.present === undefined) return { kind: "keep", told: NOTHING_TOLD };
    const told = listUnreported(edits.log, ENDED_ENTRIES_MAX);
    const status = this.#context.currentStatus();
    const decision = planReport({
      location: this.#location,
      previous: this.#branchContent?.report,
      present: edits.present.map((each) => this.#toReported(each)),
      ended: told.entries.map((each) => this.#toReported(each)),
      dropped: told.dropped,
      nowMs: setup.ports.clock.now(),
      lastCommitAtMs: this.#lastCommitAtMs,
      everyMs: isUrgent ? 0 : setup.config.reports.everyMs,
      status:
        setup.config.reports.values === false
          ? this.#hideBlockerDetails(status)
          : source.privateValues.hideInBlockers(status),
      graph: source.desired?.graph ?? EMPTY_GRAPH,
    });
    return { ...decision, told };
  }

  /** Acts on a decision that needs no commit now. */
  #follow(decision: ReportPlan): void {
    this.#dueAtMs = decision.kind === "wait" ? decision.untilMs : 0;
    if (decision.kind === "keep") this.#markReported(decision.told);
    else if (decision.kind === "commit") this.#needsDelivery = true;
    else this.#schedule(decision.untilMs - this.#context.setup.ports.clock.now());
  }

  #schedule(delayMs: number): void {
    this.#timer.set(delayMs, () => {
      // Clear the backoff, because a timer can fire slightly before the clock reaches its time.
      this.#retryAtMs = 0;
      this.#startIfDue();
    });
  }
}

function mapEntries(
  report: DriftReport,
  mask: <Entry extends DriftStatus>(entry: Entry) => Entry,
): DriftReport {
  const { entries, earlier, ignored } = report;
  return {
    ...report,
    entries: entries.map(mask),
    ...(earlier && { earlier: earlier.map(mask) }),
    ignored: ignored.map(mask),
  };
}
