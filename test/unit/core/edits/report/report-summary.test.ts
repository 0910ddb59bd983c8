import { expect, test } from "vitest";
import { renderReportMarkdown } from "../../../../../src/core/edits/report/markdown-report.ts";
import { driftReport, reportEntry } from "../../../../support/documents/report-builder.ts";
import { ago } from "../../../../support/documents/status-builder.ts";

test("open drift is listed before ended drift, whatever its age", () => {
  const entries = [
    reportEntry("A/reverted", { at: ago(1) }),
    reportEntry("B/gone", { at: ago(2), state: "gone" }),
    reportEntry("C/open", { at: ago(900), state: "open", action: "open" }),
  ];
  const text = renderReportMarkdown(driftReport({ entries }), "");
  expect(text.match(/[ABC]\/\w+/g)).toEqual(["C/open", "A/reverted", "B/gone"]);
});

test("the summary of more than ten differences counts the objects and names the top managers", () => {
  const managers = ["k9s", "k9s", "k9s", "b", "b", "", "", "a|b", "d", "e", "f"];
  function summaryLine(count: number): string | undefined {
    const entries = managers
      .slice(0, count)
      .map((manager, index) => reportEntry(`ConfigMap/shop/a${index % 4}`, { manager }));
    return renderReportMarkdown(driftReport({ entries }), "").split("\n")[2];
  }
  expect(summaryLine(10)).toBe("The cluster matches Git again. In this report: 10 reverted.  ");
  expect(summaryLine(11)).toBe(
    "The cluster matches Git again. In this report: 11 reverted; on 4 objects, by `k9s` (3), unknown (2), `b` (2), `a\\u007cb` (1), 3 more.  ",
  );
});
