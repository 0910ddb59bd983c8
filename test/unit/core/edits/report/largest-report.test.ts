import { beforeAll, describe, expect, test } from "vitest";
import { parseReport } from "../../../../../src/core/edits/report/json-report.ts";
import { planReport, type ReportDecision } from "../../../../../src/core/edits/report/plan.ts";
import { utf8Size } from "../../../../../src/core/model/base/encoding.ts";
import { maskedName } from "../../../../../src/core/model/base/masking.ts";
import { redactPath, redactStored } from "../../../../../src/core/model/masking/redaction.ts";
import type { Json } from "../../../../../src/core/model/object/json.ts";
import type { DriftReport } from "../../../../../src/core/report/documents/drift-report.ts";
import type { DriftStatus } from "../../../../../src/core/state/status/status-document.ts";
import { driftReport, graphOf } from "../../../../support/documents/report-builder.ts";
import {
  blockerStatus,
  driftStatus,
  objectStatus,
} from "../../../../support/documents/status-builder.ts";

/** The largest file for which GitHub shows a diff. */
const MARKDOWN_BYTES_MAX = 500_000;
/** Half of the largest file that Gitea's API serves by default. */
const JSON_BYTES_MAX = 5_000_000;
const ENTRY_COUNT = 1_100;
const REPORT_INTERVAL_MS = 60_000;

/**
 * The inputs that grow most when escaped. `value` is a field's value, and `text` fills names and
 * paths.
 */
const WORST_CASES: readonly (readonly [what: string, value: Json, text: string])[] = [
  ["plain text", "x".repeat(5_000), "x".repeat(5_000)],
  ["backticks", "`".repeat(5_000), "`".repeat(5_000)],
  ["control characters", "\u0001".repeat(5_000), "\u0001".repeat(5_000)],
  ["tag characters", "\u{e0041}".repeat(5_000), "\u{e0041}".repeat(5_000)],
  ["deep lists", Array.from({ length: 500 }, () => nestedList(30)), "[".repeat(5_000)],
];

function nestedList(depth: number): Json {
  return depth === 0 ? 1 : [nestedList(depth - 1)];
}

function driftsOf(value: Json, text: string, action: string): readonly DriftStatus[] {
  const [name, path, live] = [maskedName(text), redactPath(`/data/${text}`), redactStored(value)];
  return Array.from({ length: ENTRY_COUNT }, (_, index) =>
    driftStatus(`ConfigMap/shop/a${index}`, {
      path,
      manager: name,
      desired: live,
      live,
      action,
      rule: name,
      unadoptable: { reason: "kustomize", where: `${"folder/".repeat(100)}kustomization.yaml:1` },
    }),
  );
}

interface ReportFiles {
  readonly markdown: string;
  readonly json: string;
  readonly report: DriftReport;
}

function committedFiles(value: Json, text: string): ReportFiles {
  const decision = planLargestReport(value, text, undefined);
  if (decision.kind !== "commit") throw new Error("nothing to commit");
  const { files, report } = decision;
  const [markdown = "", json = ""] = ["md", "json"].map((extension) =>
    files.get(`drift-reports/demo/shop.${extension}`),
  );
  return { markdown, json, report };
}

function planLargestReport(
  value: Json,
  text: string,
  previous: DriftReport | undefined,
): ReportDecision {
  const ids = Array.from({ length: ENTRY_COUNT }, (_, index) => `ConfigMap/shop/a${index}`);
  const name = maskedName(text);
  return planReport({
    location: { path: "drift-reports", cluster: "demo", stack: "shop" },
    previous,
    present: [...driftsOf(value, text, "open"), ...driftsOf(value, text, "ignored")],
    ended: [],
    dropped: 0,
    nowMs: 0,
    lastCommitAtMs: undefined,
    everyMs: REPORT_INTERVAL_MS,
    status: {
      revision: "c0ffee",
      objects: ids.map((id) =>
        objectStatus(id, {
          blockers: [blockerStatus(id, { have: name })],
          skip: { label: name, by: name, at: "", until: "" },
          conditions: [{ type: "VersionOverridden", since: "", message: name }],
        }),
      ),
      fights: ids.map((id) => ({
        id,
        path: name,
        managers: [name, name],
        count: 1,
        first: "",
        last: "",
        contested: true,
      })),
      orphans: ids.map((id) => ({ id, action: "hold", reason: name })),
      restarts: ids.slice(0, 20).map((source) => ({ source, consumers: ids, at: "" })),
    },
    graph: graphOf(...ids),
  });
}

describe("the largest report", () => {
  test.each(WORST_CASES)("fits a forge's limits with %s", (_, value, text) => {
    const { json, markdown } = committedFiles(value, text);
    expect(utf8Size(markdown)).toBeLessThan(MARKDOWN_BYTES_MAX);
    expect(utf8Size(json)).toBeLessThan(JSON_BYTES_MAX);
  });
});

test("earlier edits have a size limit", () => {
  const value = "\u0001".repeat(5_000);
  const previous = committedFiles(value, "x").report;
  const entries = previous.entries.map((each) => ({ ...each, state: "reverted" as const }));
  const decision = planLargestReport(value, "y", { ...previous, entries });
  const earlier = decision.kind === "commit" ? decision.report.earlier : [];
  expect(earlier?.length).toBeGreaterThan(0);
  expect(utf8Size(JSON.stringify(earlier))).toBeLessThan(512 * 1024);
});

describe("a report with omitted entries", () => {
  const value = "\u0001".repeat(5_000);
  let committed: ReportFiles;
  beforeAll(() => {
    committed = committedFiles(value, "x");
  });

  test("counts what it omits, and can be parsed", () => {
    const { json, markdown } = committed;
    const report = parseReport(JSON.parse(json)) ?? driftReport();
    // `dropped` counts the omitted drift entries, and `omitted` those of the other lists.
    expect(report.entries.length + report.dropped).toBe(ENTRY_COUNT);
    const { held, ignored, fights, orphans = [], overrides = [], skipped = [], tiers } = report;
    const lists = { held, ignored, fights, orphans, overrides, skipped, tiers };
    const counts = Object.entries(lists).map(
      ([name, list]) => `${name}: ${list.length + (report.omitted?.[name] ?? 0)}`,
    );
    expect(counts).toEqual(Object.keys(lists).map((name) => `${name}: ${ENTRY_COUNT}`));
    expect(markdown).toContain(`; ${ENTRY_COUNT} held, ${ENTRY_COUNT} ignored.`);
    const [, differences = ""] = markdown.split(/^## .*$/m);
    const rows = differences.split("\n").filter((line) => line.startsWith("### "));
    const omittedRows = /The JSON file has (\d+) more rows?\./.exec(differences)?.[1] ?? "0";
    expect(rows.length + Number(omittedRows)).toBe(report.entries.length);
    expect(differences).toContain(`${report.dropped} more are not listed.`);
  });

  test("does not cause another commit for omitted entries", () => {
    expect(planLargestReport(value, "x", committed.report).kind).toBe("keep");
  });
});
