import { parseReport } from "../../../src/core/edits/report/json-report.ts";
import { redactStored } from "../../../src/core/model/masking/redaction.ts";
import type { DriftStatus } from "../../../src/core/state/status/status-document.ts";
import { driftStatus } from "../documents/status-builder.ts";
import type { FakeReportBranch } from "./fake-report-branch.ts";

/** The path of the fake stack's JSON report. */
export const JSON_FILE = "drift-reports/demo/shop.json";

/** One reverted drift for each ConfigMap name. Its value is harmless, because Git has it. */
export function revertedDrifts(...names: readonly string[]): readonly DriftStatus[] {
  return names.map((name) =>
    driftStatus(`ConfigMap/shop/${name}`, {
      path: "/data/x",
      desired: redactStored(`${name} 1`),
      live: redactStored(name),
    }),
  );
}

/**
 * Summarizes the stored report as `found: a reverted, b open`: whether the last pass found drift
 * (`found` or `none`), then the object name and state of each entry.
 */
export function summarizeStoredReport(reportBranch: FakeReportBranch): string {
  const report = parseReport(JSON.parse(reportBranch.files.get(JSON_FILE) ?? "null"));
  if (report === undefined) return "no report";
  const entries = report.entries.map(({ id, state }) => `${id.split("/").at(-1)} ${state}`);
  return `${report.drift}: ${entries.join(", ")}`;
}
