import { type EditLog, EMPTY_EDIT_LOG } from "../../../src/core/edits/log/edit-log.ts";
import { recordEdits } from "../../../src/core/edits/log/recording.ts";
import { listUnreported, markReported } from "../../../src/core/edits/log/views.ts";
import { parseReport } from "../../../src/core/edits/report/json-report.ts";
import {
  ENDED_ENTRIES_MAX,
  planReport,
  type ReportDecision,
} from "../../../src/core/edits/report/plan.ts";
import { redactStored } from "../../../src/core/model/masking/redaction.ts";
import { canonicalText } from "../../../src/core/model/object/json.ts";
import type { DriftReport, ReportEntry } from "../../../src/core/report/documents/drift-report.ts";
import type { DriftStatus } from "../../../src/core/state/status/status-document.ts";
import { RULES } from "./proposal-builder.ts";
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
  #log: EditLog = EMPTY_EDIT_LOG;
  #present: readonly DriftStatus[] | undefined;
  #lastCommitAtMs: number | undefined;
  /** Whether the repository is unreachable, so that commits fail. */
  isRepositoryDown = false;
  isSuspended = false;

  /**
   * Runs a pass that finds these drifts at that minute, and returns the formatted decision. Without a
   * list of drifts, it only retries the queued report. Each drift is `name=value [action]`.
   */
  passAt(minute: number, ...driftSpecs: readonly [(readonly string[])?]): string {
    return this.recordAt(
      minute,
      driftSpecs[0]?.map((text) => driftAt(text, minute)),
    );
  }

  /** Like `passAt`, for whole entries. */
  recordAt(minute: number, entries: readonly DriftStatus[] | undefined): string {
    if (entries !== undefined) {
      this.#present = entries;
      this.#log = logAfterPass(this.#log, minute, entries);
    }
    if (this.#present === undefined) return "keep";
    const told = listUnreported(this.#log, ENDED_ENTRIES_MAX);
    const decision = this.#decide(minute, {
      present: this.#present,
      ended: told.entries,
      dropped: told.dropped,
    });
    const isCommitted = decision.kind === "commit" && !this.isRepositoryDown;
    if (isCommitted) this.#commit(decision, minute);
    if (isCommitted || decision.kind === "keep") this.#log = markReported(this.#log, told);
    return formatDecision(decision);
  }

  /** The earlier edits of the report, each as `name=value state`. */
  get earlier(): readonly string[] {
    return (this.#committedReport?.earlier ?? []).map(formatEntry);
  }

  restart(): void {
    this.#log = EMPTY_EDIT_LOG;
    this.#present = undefined;
    this.#lastCommitAtMs = undefined;
  }

  #decide(minute: number, drift: object): ReportDecision {
    return planReport({
      location: { path: "drift-reports", cluster: "demo", stack: "shop" },
      previous: this.#committedReport,
      ...drift,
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
    this.#committedReport = parseReport(
      JSON.parse(decision.files.get("drift-reports/demo/shop.json") ?? "null"),
    );
    this.#lastCommitAtMs = minute * MINUTE_MS;
    this.subjects.push(decision.message.split("\n")[0] ?? "");
    this.commits.push(formatDecision(decision));
  }
}

/** The log after a pass at that minute that checked every object, in a stack without pull requests. */
export function logAfterPass(
  log: EditLog,
  minute: number,
  entries: readonly DriftStatus[],
): EditLog {
  const scan = {
    entries,
    candidates: [],
    checkedKeys: { has: () => true },
    nowMs: minute * MINUTE_MS,
  };
  return recordEdits(log, scan, RULES);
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
