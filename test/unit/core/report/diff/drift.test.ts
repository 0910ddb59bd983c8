import { describe, expect, test } from "vitest";
import { renderDifferences } from "../../../../../src/cli/commands/drift.ts";
import { listFindings } from "../../../../../src/cli/status/findings.ts";
import { paintLines } from "../../../../../src/cli/terminal/line.ts";
import { PLAIN } from "../../../../../src/cli/terminal/palette.ts";
import { DisclosureRule } from "../../../../../src/core/drift/disclosure/rule.ts";
import type { Drift } from "../../../../../src/core/drift/drift.ts";
import {
  hideValues,
  PrivateValues,
} from "../../../../../src/core/edits/proposals/private-values.ts";
import { renderReportMarkdown } from "../../../../../src/core/edits/report/markdown-report.ts";
import { SecretValues } from "../../../../../src/core/manifests/inputs/secret-values.ts";
import { redactEntry } from "../../../../../src/core/model/masking/redaction.ts";
import type { Json } from "../../../../../src/core/model/object/json.ts";
import { driftLines } from "../../../../../src/core/report/diff/drift.ts";
import { describeDrift } from "../../../../../src/core/report/entries/drift.ts";
import { describeDifferences } from "../../../../../src/core/report/messages/differences.ts";
import { driftIdentity } from "../../../../../src/core/state/status/drift-entries.ts";
import type { DriftStatus } from "../../../../../src/core/state/status/status-document.ts";
import { driftReport } from "../../../../support/documents/report-builder.ts";
import { NOW_MS, stackStatus } from "../../../../support/documents/status-builder.ts";

function changed(desired: Json, live: Json, overrides: Partial<Drift> = {}): DriftStatus {
  const id = { group: "", kind: "ConfigMap", namespace: "shop", name: "a" };
  const writer = {
    manager: "kubectl-set",
    operation: "Update",
    at: "",
    attribution: "recorded",
    sharedWith: [],
  } as const;
  return describeDrift(
    { id, class: "changed", path: "/data/conf", desired, live, ...writer, ...overrides },
    { action: "reverted" },
    new DisclosureRule({ showsAll: true }),
  );
}

function configWith(lastLine: string, lineCount = 500): string {
  return `${Array.from({ length: lineCount }, (_, index) => `listen ${index};\n`).join("")}${lastLine}\n`;
}

function ingressRules(...paths: readonly string[]): Json {
  const backend = { service: { name: "web", port: { number: 80 } } };
  return [{ host: "shop.example.org", http: { paths: paths.map((path) => ({ backend, path })) } }];
}

const OUTPUTS: Readonly<Record<string, (drift: DriftStatus) => string>> = {
  "the report": (drift) =>
    renderReportMarkdown(driftReport({ entries: [{ ...drift, state: "reverted" }] }), ""),
  "lockstep status": (drift) =>
    paintLines(
      listFindings(stackStatus({ drift: [drift] }), { nowMs: NOW_MS, tense: "done" }),
      PLAIN,
    ),
  "lockstep drift": (drift) =>
    renderDifferences(
      { stacks: [describeDifferences(stackStatus({ drift: [drift] }), [])] },
      { nowMs: NOW_MS, palette: PLAIN },
    ),
  "lockstep drift, once reverted": (drift) =>
    renderDifferences(
      { stacks: [describeDifferences(stackStatus(), [drift])] },
      { nowMs: NOW_MS, palette: PLAIN },
    ),
};

describe.each(Object.entries(OUTPUTS))("%s", (_, render) => {
  const options = "-Dkey=1 ".repeat(200);

  test.each<[string, Json, Json, RegExp]>([
    [
      "a late line",
      configWith("gzip off;", 20),
      configWith("gzip on;", 20),
      /- +gzip off;\n *\+ +gzip on;/,
    ],
    [
      "a line after 1 KiB",
      configWith("gzip off;"),
      configWith("gzip on;"),
      /- +gzip off;\n *\+ +gzip on;/,
    ],
    ["a path of an Ingress", ingressRules("/"), ingressRules("/", "/api"), /\+ +path: \/api/],
    ["the end of a long line", `${options}-Xmx1g`, `${options}-Xmx2g`, /\+ .*-Xmx2g/],
    [
      "a masked line",
      configWith("password: one-1"),
      configWith("password: two-2"),
      /the difference is masked/,
    ],
  ])(
    "shows the change of %s, and not the start of the value",
    (_title, desired, live, expected) => {
      const text = render(changed(desired, live));
      expect(text).toMatch(expected);
      expect(text).not.toMatch(/listen 0;|shop\.example|two-2/);
    },
  );

  test("names the user", () => {
    expect(render(changed(1, 2, { user: "alice" }))).toContain("alice (kubectl-set)");
  });
});

describe("the stored lines of a value that is cut", () => {
  const drift = changed(configWith("proxy none;"), configWith("proxy hunter2-hunter2;"));

  test("are absent for a whole value", () => {
    expect(changed("a", "b")).not.toHaveProperty("diff");
  });

  test("are bounded", () => {
    const { diff } = changed(configWith(""), `${"x".repeat(500)}\n`.repeat(100), {
      desired: undefined,
    });
    expect(JSON.stringify(diff).length).toBeLessThan(2_100);
  });

  test("tell two edits of the same length apart", () => {
    const other = changed(configWith("proxy none;"), configWith("proxy hunter3-hunter3;"));
    expect(driftIdentity(other)).not.toBe(driftIdentity(drift));
  });

  test.each([
    "proxy on;",
    "password: two-2",
    "\tkey: a",
    "x\n".repeat(9).replaceAll("x", "x".repeat(300)),
  ])("survive storage (%#)", (line) => {
    const stored = changed(configWith("proxy none;"), configWith(line));
    expect(redactEntry(stored).diff).toEqual(stored.diff);
  });

  test.each<[string, () => DriftStatus]>([
    ["values are off", () => hideValues(drift)],
    ["a secret was pasted", () => new SecretValues(["hunter2-hunter2"]).maskEntry(drift)],
    [
      "a variable has the value",
      () => new PrivateValues([], new SecretValues([]), ["hunter2"]).hideInDrift(drift),
    ],
    [
      "they were stored with a credential",
      () => redactEntry({ ...drift, diff: ["+   password: hunter2"] }),
    ],
    [
      "the object is sensitive",
      () => changed(configWith("a"), configWith("hunter2"), { isSensitive: true }),
    ],
  ])("show no secret if %s", (_title, mask) => {
    expect(JSON.stringify([mask(), driftLines(mask())])).not.toContain("hunter2");
  });
});
