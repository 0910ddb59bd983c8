import { describe, expect, test } from "vitest";
import { renderReportJson } from "../../../../../src/core/edits/report/json-report.ts";
import { renderReportMarkdown } from "../../../../../src/core/edits/report/markdown-report.ts";
import { redactStored } from "../../../../../src/core/model/masking/redaction.ts";
import { driftReport, reportEntry } from "../../../../support/documents/report-builder.ts";
import { ago, blockerStatus, driftStatus } from "../../../../support/documents/status-builder.ts";

test("shows who set a skip label, and why a target is not changed", () => {
  const skipped = { label: "lockstep.dev/skip-reconciliation", at: "2026-03-01T11:00:00Z" };
  const report = driftReport({
    skipped: [
      { id: "ConfigMap/shop/a", ...skipped, by: "kubectl|label", until: "" },
      { id: "ConfigMap/shop/b", ...skipped, by: "", at: "", until: "2026-03-02T00:00:00Z" },
    ],
    held: [
      {
        id: "ConfigMap/shop/c",
        tier: 1,
        blockers: [blockerStatus("ConfigMap/shop/a", { note: "nothing of it is written" })],
      },
    ],
  });
  const lines = renderReportMarkdown(report, "").split("\n");
  expect(lines).toContain(
    `| 2 | \`ConfigMap/shop/c\` | \`ConfigMap/shop/a\` (\`lockstep\`) | \`VersionBehind\`: has \`8.19.2\` \`nothing of it is written\`, wants \`9.1.0\` | \`${ago(180)}\` |`,
  );
  expect(lines.filter((line) => line.startsWith("| `ConfigMap"))).toEqual([
    "| `ConfigMap/shop/a` | `lockstep.dev/skip-reconciliation` | `kubectl\\u007clabel` | `2026-03-01T11:00:00Z` | the label is removed |",
    "| `ConfigMap/shop/b` | `lockstep.dev/skip-reconciliation` | unknown | unknown | `2026-03-02T00:00:00Z` |",
  ]);
});

test("renders a complete report", () => {
  const report = driftReport({
    entries: [
      reportEntry("Deployment.apps/shop/web"),
      reportEntry("Service/shop/web", {
        class: "missing",
        path: "",
        desired: null,
        live: null,
        manager: "",
        operation: "",
        at: "",
        attribution: "unknown",
        action: "failed",
        state: "open",
      }),
    ],
    earlier: [
      { path: "/data/x", class: "added", desired: null },
      {
        path: "/metadata/labels/lockstep.dev~1stack",
        class: "removed",
        desired: redactStored("shop"),
        live: null,
      },
      { path: "/data/y", class: "coowned" },
    ].map((field) => reportEntry("ConfigMap/shop/b", { ...field, user: "alice" })),
    dropped: 2,
    ignored: [
      driftStatus("ConfigMap/shop/a", { path: "/data/x", action: "ignored", sharedWith: ["k9s"] }),
    ],
    held: [
      {
        id: "Deployment.apps/shop/web",
        tier: 1,
        blockers: [blockerStatus("Deployment.apps/shop/db")],
      },
    ],
    restarts: [
      {
        source: "Secret/shop/db",
        consumers: ["Deployment.apps/shop/web", "Deployment.apps/shop/api"],
        at: ago(60),
      },
    ],
    fights: [
      {
        id: "Deployment.apps/shop/web",
        path: "/spec/replicas",
        managers: ["k9s", "kubectl-scale"],
        count: 7,
        first: ago(500),
        last: ago(12),
        contested: true,
      },
    ],
  });
  expect(renderReportMarkdown(report, "flowchart LR\n  n0\n")).toBe(`# Drift of shop on demo

The cluster differs from Git. In this report: 1 open, 1 reverted.  \nCompared with commit \`c0ffee\`; 1 held, 1 ignored.

## Differences

### \`Service/shop/web\`

Deleted by unknown, time unknown: **open** (\`failed\`).

### \`Deployment.apps/shop/web\`

Edited by \`kubectl-edit\` (\`Update, recorded\`), \`${ago(120)}\`: **reverted**.

\`\`\`diff
  spec.replicas:
-   3
+   5
\`\`\`

2 more are not listed.

## Held objects

| Step | Object | Waits for (gate) | Reason | Since |
| --- | --- | --- | --- | --- |
| 2 | \`Deployment.apps/shop/web\` | \`Deployment.apps/shop/db\` (\`lockstep\`) | \`VersionBehind\`: has \`8.19.2\`, wants \`9.1.0\` | \`${ago(180)}\` |

## Fights

- \`Deployment.apps/shop/web\`: \`k9s\`, \`kubectl-scale\` changed \`spec.replicas\` 7 times (first revert \`${ago(500)}\`, last \`${ago(12)}\`); further reverts are rate-limited

## Restarts

- \`${ago(60)}\`: \`Secret/shop/db\` changed, restarted \`Deployment.apps/shop/web\`, \`Deployment.apps/shop/api\`

## Earlier edits

### \`ConfigMap/shop/b\`

Edited by \`alice (kubectl-edit)\`, \`${ago(120)}\`: **reverted**.

\`\`\`diff
  data.x:
+   5
  metadata.labels[lockstep.dev/stack]: (set by Lockstep)
-   shop
  data.y: only its owner differs (coowned)
\`\`\`

## Ignored differences

### \`ConfigMap/shop/a\`

Edited by \`kubectl-edit\` (\`Update, recorded\`) with \`k9s\`, \`${ago(120)}\`: ignored.

\`\`\`diff
  data.x:
-   3
+   5
\`\`\`

## Order

\`\`\`mermaid
flowchart LR
  n0
\`\`\`
`);
});

test.each([
  { states: ["open", "reverted"], held: 0, verdict: "The cluster differs from Git." },
  { states: ["reverted"], held: 0, verdict: "The cluster matches Git again." },
  { states: ["reverted", "gone"], held: 0, verdict: "The cluster matches Git again." },
  { states: ["reverted"], held: 1, verdict: "No drift remains, but some objects are held." },
] as const)(
  "with drift $states and $held held, the summary is: $verdict",
  ({ states, held, verdict }) => {
    const report = driftReport({
      entries: states.map((state) => reportEntry("ConfigMap/shop/a", { state })),
      held: Array.from({ length: held }, () => ({ id: "A/b", tier: 0, blockers: [] })),
    });
    expect(renderReportMarkdown(report, "").split("\n")[2]).toMatch(new RegExp(`^${verdict} `));
  },
);

test("lists the newest drift first, using the time it was seen if managedFields has none", () => {
  const deletion = {
    class: "missing",
    path: "",
    desired: null,
    live: null,
    manager: "",
    at: "",
  } as const;
  const entries = [
    reportEntry("A/old", { at: ago(500) }),
    reportEntry("B/seen", { ...deletion, seenAt: ago(100) }),
    reportEntry("C/unknown", deletion),
    reportEntry("D/new", { at: ago(50) }),
  ];
  const text = renderReportMarkdown(driftReport({ entries }), "");
  expect(text.match(/[A-D]\/\w+/g)).toEqual(["D/new", "B/seen", "A/old", "C/unknown"]);
  expect(text).toContain(`Deleted by unknown, seen \`${ago(100)}\``);
});

test("a report without drift says so in its first line", () => {
  const text = renderReportMarkdown(driftReport({ drift: "none", entries: [], revision: "" }), "");
  expect(text).toBe(
    "# Drift of shop on demo\n\nThe cluster does not differ from Git.  \nCompared with no commit yet; 0 held, 0 ignored.\n",
  );
});

test.each([{ held: [{ id: "A/b", tier: 0, blockers: [] }] }, { held: [], omitted: { held: 1 } }])(
  "a report without drift says that objects are held: %j",
  (heldObjects) => {
    const text = renderReportMarkdown(
      driftReport({ drift: "none", entries: [], ...heldObjects }),
      "",
    );
    expect(text.split("\n")[2]).toBe("No drift remains, but some objects are held.  ");
  },
);

describe("untrusted text is escaped", () => {
  test.each([
    ["a fence", "a\n```\n@team", ["a", "``\\u0060", "@team"]],
    ["a bidirectional override", "a\u202Eb", ["a\\u202eb"]],
    ["zero-width and tag characters", "a\u200B\u{E0041}", ["a\\u200b\\u{e0041}"]],
    ["a terminal's escape", "\u001B[2J", ['"\\e[2J"']],
    ["a long text", "x".repeat(500), [`${"x".repeat(236)}… (cut)`]],
  ])("%s", (_title, live, expected) => {
    const entry = reportEntry("ConfigMap/shop/a", { live: redactStored(live) });
    const lines = renderReportMarkdown(driftReport({ entries: [entry] }), "").split("\n");
    expect(lines.filter((line) => line.startsWith("+")).map((line) => line.slice(4))).toEqual(
      expected,
    );
  });

  test("in every field that comes from the cluster", () => {
    const hostileText = "`</code>|\n@team\u202E";
    const entry = reportEntry(hostileText, {
      path: hostileText,
      manager: hostileText,
      operation: hostileText,
      at: hostileText,
      class: hostileText,
      action: hostileText,
      sharedWith: [hostileText],
    });
    const held = {
      id: hostileText,
      tier: 0,
      blockers: [
        blockerStatus(hostileText, {
          gate: hostileText,
          reason: hostileText,
          want: hostileText,
          have: hostileText,
          since: hostileText,
        }),
      ],
    };
    const fight = {
      id: hostileText,
      path: hostileText,
      managers: [hostileText],
      count: 2,
      first: hostileText,
      last: hostileText,
    };
    const text = renderReportMarkdown(
      driftReport({
        entries: [entry],
        earlier: [{ ...entry, user: hostileText, diff: ["```", hostileText] }],
        ignored: [entry],
        held: [held],
        fights: [
          { ...fight, contested: true },
          // `left`: the field is no longer reverted, for the given reason.
          { ...fight, contested: false, state: "left", left: `set by ${hostileText}` },
        ],
        revision: hostileText,
      }),
      "",
    );
    expect(outsideOfCode(text)).not.toMatch(/team|code>/);
    expect(text).not.toMatch(/\u202E/);
    expect(text).toContain("; no longer reverted: `set by ");
  });

  test("in the JSON file, too", () => {
    const text = renderReportJson(
      driftReport({ entries: [reportEntry("a\u202E\u{E0041}\u2028")] }),
    );
    expect(text).toContain("a\\u202e\\udb40\\udc41\\u2028");
    expect(JSON.parse(text)).toMatchObject({ entries: [{ id: "a\u202E\u{E0041}\u2028" }] });
  });
});

test("a table is truncated before forges stop rendering it", () => {
  const entries = Array.from({ length: 250 }, (_, index) =>
    reportEntry(`ConfigMap/shop/a${index}`),
  );
  const text = renderReportMarkdown(driftReport({ entries }), "");
  expect(text).toContain("\nThe JSON file has 50 more rows.\n");
});

/** Removes the code blocks and spans from Markdown text. */
function outsideOfCode(text: string): string {
  return text.replaceAll(/^```diff\n[^]*?^```$/gm, "").replaceAll(/`[^`\n]*`/g, "");
}

test("a revert that replaced pods is marked", () => {
  const entries = [reportEntry("Deployment.apps/shop/web", { rollsPods: true })];
  expect(renderReportMarkdown(driftReport({ entries }), "")).toContain(
    "**reverted**, which may have restarted its pods.",
  );
});
