import { describe, expect, test } from "vitest";
import { parseReport } from "../../../../../src/core/edits/report/json-report.ts";
import { planReport, type ReportDecision } from "../../../../../src/core/edits/report/plan.ts";
import { joinReportMessages } from "../../../../../src/core/report/messages/report-commits.ts";
import type {
  DriftStatus,
  ObjectStatus,
} from "../../../../../src/core/state/status/status-document.ts";
import { graphOf } from "../../../../support/documents/report-builder.ts";
import { driftAt, REPORT_INTERVAL_MS } from "../../../../support/documents/report-history.ts";
import { blockerStatus, objectStatus } from "../../../../support/documents/status-builder.ts";

describe("the report files", () => {
  const input = {
    location: { path: "drift-reports", cluster: "demo", stack: "shop" },
    present: [driftAt("a=1", 0)],
    ended: [driftAt("a=1", 0)],
    dropped: 0,
    nowMs: 0,
    lastCommitAtMs: undefined,
    everyMs: REPORT_INTERVAL_MS,
    status: {
      revision: "c0ffee",
      objects: [
        objectStatus("Deployment.apps/shop/web", {
          blockers: [blockerStatus("ConfigMap/shop/a", { have: "Pending" })],
        }),
      ],
      fights: [],
      orphans: [],
    },
    graph: graphOf("ConfigMap/shop/a", "Deployment.apps/shop/web"),
  };

  /** The commit that is planned when the report branch has this document as its previous report. */
  function commitAfter(document: unknown): Extract<ReportDecision, { kind: "commit" }> | undefined {
    const decision = planReport({ ...input, previous: parseReport(document) });
    return decision.kind === "commit" ? decision : undefined;
  }

  /** The text of both files when every object has the condition. */
  function textsWith(condition: ObjectStatus["conditions"][number]): readonly string[] {
    const objects = input.status.objects.map((each) => ({ ...each, conditions: [condition] }));
    const decision = planReport({
      ...input,
      previous: undefined,
      status: { ...input.status, objects },
    });
    return decision.kind === "commit" ? [...decision.files.values()] : [];
  }

  test("a commit has both files, and a message without live values", () => {
    const commit = commitAfter(undefined);
    expect([...(commit?.files.keys() ?? [])]).toEqual([
      "drift-reports/demo/shop.md",
      "drift-reports/demo/shop.json",
    ]);
    expect(commit?.message).toBe(
      "Drift of shop on demo: ConfigMap/shop/a data.x by kubectl-edit\n\n- reverted: ConfigMap/shop/a data.x by kubectl-edit\n\nLockstep-Report: demo/shop\n",
    );
  });

  function messageOf(drifts: readonly DriftStatus[]): readonly string[] {
    const decision = planReport({
      ...input,
      present: drifts,
      ended: drifts.filter(({ action }) => action === "reverted"),
      previous: undefined,
    });
    return decision.kind === "commit" ? decision.message.split("\n") : [];
  }

  test("a message lists up to 20 edits", () => {
    const drifts = Array.from({ length: 22 }, (_, index) => driftAt(`k${index}=1`, 0));
    const [subject, , first, ...otherLines] = messageOf(drifts);
    expect(subject).toMatch(/ by kubectl-edit, and 21 more edits$/);
    expect(first).toBe("- reverted: ConfigMap/shop/k0 data.x by kubectl-edit");
    expect(otherLines.slice(19)).toEqual(["- and 2 more", "", "Lockstep-Report: demo/shop", ""]);
  });

  const edit = driftAt("a=1", 0);

  test.each([
    [[edit, { ...edit, path: "/data/y" }], "data.x and 1 more field by kubectl-edit"],
    [[{ ...edit, class: "missing", path: "", manager: "" }], "deleted by unknown"],
    [[{ ...edit, user: "alice@example.org" }], "data.x by alice@example.org (kubectl-edit)"],
    [[{ ...edit, user: "@team #1", manager: "" }], "data.x by ?team??1"],
  ])("a subject describes an edit (%#)", (drifts, text) => {
    expect(messageOf(drifts)[0]).toBe(`Drift of shop on demo: ConfigMap/shop/a ${text}`);
  });

  test("a joined commit names the newest edit, and counts edits", () => {
    const commits = [[edit, { ...edit, path: "/data/y" }], [driftAt("b=1", 9)], [driftAt("c=1", 5)]]
      .map((drifts) =>
        planReport({
          ...input,
          present: drifts,
          ended: drifts.filter(({ action }) => action === "reverted"),
          previous: undefined,
        }),
      )
      .filter((decision) => decision.kind === "commit");
    expect(joinReportMessages([{ message: "Record it\n" }, ...commits]).split("\n")[0]).toBe(
      "Drift of shop on demo: ConfigMap/shop/b data.x by kubectl-edit, and 2 more edits",
    );
  });

  test.each([
    { objectCount: 10, nameLength: 20, isShown: true },
    { objectCount: 200, nameLength: 240, isShown: false },
  ])(
    "a diagram of $objectCount objects with names of $nameLength characters is shown: $isShown",
    ({ objectCount, nameLength, isShown }) => {
      const ids = Array.from(
        { length: objectCount },
        (_, index) => `ConfigMap/shop/${"a".repeat(nameLength)}${index}`,
      );
      const decision = planReport({ ...input, graph: graphOf(...ids), previous: undefined });
      const markdown = decision.kind === "commit" ? [...decision.files.values()][0] : "";
      expect(markdown?.includes("```mermaid")).toBe(isShown);
    },
  );

  test("the report lists held objects and tiers", () => {
    expect(commitAfter(undefined)?.report).toMatchObject({
      held: [{ id: "Deployment.apps/shop/web", blockers: [{ have: "Pending" }] }],
      tiers: [
        { id: "ConfigMap/shop/a", tier: 0 },
        { id: "Deployment.apps/shop/web", tier: 1 },
      ],
    });
  });

  test("a gate that was opened despite an unknown version is in both files", () => {
    const message = "Elasticsearch/shop/es (lockstep) counts as allowed: status reports no version";
    const condition = {
      type: "VersionOverridden",
      since: "2026-01-01T00:00:00Z",
      message,
    } as const;
    const texts = textsWith(condition);
    expect(texts.map((text) => text.includes(message))).toEqual([true, true]);
  });

  test("a deadlock's message is in both files in full", () => {
    const message = `${"Elasticsearch/shop/es → ".repeat(20)}in Git, remove or relax one of them`;
    const condition = { type: "Deadlock", since: "2026-01-01T00:00:00Z", message } as const;
    const texts = textsWith(condition);
    expect(texts.map((text) => text.split(message).length - 1)).toEqual([1, 1]);
  });

  test("held objects alone cause no commit", () => {
    expect(planReport({ ...input, previous: undefined, present: [], ended: [] }).kind).toBe("keep");
  });

  const deeplyNested: unknown = JSON.parse(`${"[".repeat(20_000)}${"]".repeat(20_000)}`);

  test.each([
    ["of another shape", { a: 1 }],
    ["text", "drift"],
    ["deeply nested JSON", deeplyNested],
    ["a deeply nested report", { ...commitAfter(undefined)?.report, fights: deeplyNested }],
  ])("a previous report that is %s is ignored", (_title, previous) => {
    expect(commitAfter(previous)?.report.entries.length).toBe(1);
  });
});
