import { canonicalText } from "../../../src/core/model/object/json.ts";
import type { DriftReport, ReportEntry } from "../../../src/core/report/documents/drift-report.ts";
import { redactStored } from "../../../src/core/report/documents/redaction.ts";
import type { DriftStatus } from "../../../src/core/report/documents/status-document.ts";
import { parseReport } from "../../../src/core/report/json-report.ts";
import { planReport, type ReportDecision } from "../../../src/core/report/plan.ts";
import { EMPTY_QUEUE, type ReportQueue, removeCommitted } from "../../../src/core/report/queue.ts";
import { graphOf } from "./report-builder.ts";
import { driftStatus } from "./status-builder.ts";

const MINUTE_MS = 60_000;
export const REPORT_INTERVAL_MS = 5 * MINUTE_MS;

/** Models a report branch and the state of its publisher. */
export class ReportHistory {
  readonly commits: string[] = [];
  /** The subject of each commit. */
  readonly subjects: string[] = [];
  #committedReport: DriftReport | undefined;
  #queue: ReportQueue = EMPTY_QUEUE;
  #lastCommitAtMs: number | undefined;
  /** Whether the repository is unreachable, so that commits fail. */
  isRepositoryDown = false;
  isSuspended = false;

  /**
   * Runs a pass that finds these drifts at that minute, and returns the formatted decision. Without a
   * list of drifts, it only retries the queued report. Each drift is `name=value [action]`.
   */
  passAt(minute: number, ...driftSpecs: readonly [(readonly string[])?]): string {
    const decision = this.#decide(minute, driftSpecs[0]);
    this.#queue = decision.queue;
    if (decision.kind === "commit" && !this.isRepositoryDown) this.#commit(decision, minute);
    return formatDecision(decision);
  }

  /** The earlier edits of the report, each as `name=value state`. */
  get earlier(): readonly string[] {
    return (this.#committedReport?.earlier ?? []).map(formatEntry);
  }

  restart(): void {
    this.#queue = EMPTY_QUEUE;
    this.#lastCommitAtMs = undefined;
  }

  #decide(minute: number, driftSpecs: readonly string[] | undefined): ReportDecision {
    return planReport({
      location: { path: "drift-reports", cluster: "demo", stack: "shop" },
      previous: this.#committedReport,
      drifts: driftSpecs?.map((text) => driftAt(text, minute)),
      queue: this.#queue,
      nowMs: minute * MINUTE_MS,
      lastCommitAtMs: this.#lastCommitAtMs,
      everyMs: REPORT_INTERVAL_MS,
      status: {
        revision: "c0ffee",
        objects: [],
        fights: [],
        orphans: [],
        ...(this.isSuspended && { suspended: { reason: "", since: "", until: "" } }),
      },
      graph: graphOf("ConfigMap/shop/a"),
    });
  }

  #commit(decision: Extract<ReportDecision, { kind: "commit" }>, minute: number): void {
    this.#queue = removeCommitted(decision.queue, decision.queue);
    this.#committedReport = parseReport(
      JSON.parse(decision.files.get("drift-reports/demo/shop.json") ?? "null"),
    );
    this.#lastCommitAtMs = minute * MINUTE_MS;
    this.subjects.push(decision.message.split("\n")[0] ?? "");
    this.commits.push(formatDecision(decision));
  }
}

/**
 * Parses `name=value [action] [manager]` as a drift of a ConfigMap, found at that minute. The
 * action defaults to `reverted`.
 */
export function driftAt(text: string, minute: number): DriftStatus {
  const [name = "", value = "", action = "reverted", manager = "kubectl-edit"] = text.split(/[= ]/);
  return driftStatus(`ConfigMap/shop/${name}`, {
    path: "/data/x",
    live: redactStored(value),
    at: new Date(Date.UTC(2026, 0, 1) + minute * MINUTE_MS).toISOString(),
    manager,
    action,
  });
}

/**
 * Formats a decision as `keep` (no commit), `wait until <minute>` or `commit <drift>: <entries>`.
 * `<drift>` is `found`, or `none` if the last pass found no drift. An entry is `name=value state`.
 */
function formatDecision(decision: ReportDecision): string {
  if (decision.kind === "keep") return "keep";
  if (decision.kind === "wait") return `wait until ${decision.untilMs / MINUTE_MS}`;
  const { drift: driftState, entries, dropped } = decision.report;
  const entryLines = entries.map(formatEntry);
  return `commit ${driftState}: ${[...entryLines, ...(dropped > 0 ? [`${dropped} dropped`] : [])].join(", ")}`;
}

function formatEntry({ id, live, state }: ReportEntry): string {
  return `${id.split("/")[2]}=${canonicalText(live).replaceAll('"', "")} ${state}`;
}
