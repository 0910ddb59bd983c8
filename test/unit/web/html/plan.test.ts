import { expect, test } from "vitest";
import { listPlans } from "../../../../src/cli/status/plan.ts";
import { describePlan, warningLine } from "../../../../src/cli/status/plan-parts.ts";
import { mapLines } from "../../../../src/core/report/diff/plan-blocks.ts";
import { renderPlanBlocks } from "../../../../src/web/html/plan.ts";
import { renderHtml } from "../../../../src/web/html/serializer.ts";
import {
  blockerStatus,
  objectStatus,
  stackStatus,
} from "../../../support/documents/status-builder.ts";

function wordsOf(markup: string): string {
  return markup.replaceAll(/<.*?>|\s/g, "").replace("&lt;b&gt;", "<b>");
}

test("a line that is withheld from a visitor loses its verb or its stack too", () => {
  const entry = { verb: "delete", text: "Secret/payroll/key", notes: ["after payroll"], diff: [] };
  const blocks = [
    { stack: "payroll", text: "3 changes" },
    { step: 1, entries: [entry, { ...entry, verb: "create", text: "Secret/shop/key" }] },
  ].map((each) => mapLines(each, (line) => (line.includes("payroll") ? "hidden" : line)));
  expect(wordsOf(renderHtml(renderPlanBlocks(blocks, "prod"), 0))).toBe(
    "HiddenhiddenHiddenCreateSecret/shop/keyHidden",
  );
});

test("a plan marks what it removes and adds by element and sign, and keeps every word", () => {
  const fields = [
    { path: "/spec/replicas", before: 1, after: 3 },
    { path: "/spec/args", before: ["a", "b"], after: ["a", "<b>"] },
  ];
  const objects = [
    objectStatus("Deployment.apps/shop/web", { action: "apply", diff: { fields } }),
    objectStatus("Deployment.apps/shop/db", {
      action: "hold",
      blockers: [blockerStatus("Deployment.apps/shop/web")],
    }),
    objectStatus("Deployment.apps/shop/ui", {
      action: "hold",
      blockers: [blockerStatus("Deployment.apps/other/api")],
    }),
  ];
  const plan = listPlans({ stacks: [stackStatus({ objects })] }, { nowMs: 0 });
  const { message: text, blocks } = describePlan([warningLine("long ".repeat(100)), ...plan]);
  const html = renderHtml(renderPlanBlocks(blocks, "prod"), 0);
  const changes = [...html.matchAll(/<(ins|del) .*?<\/\1>/g)];
  expect(changes.map(([line, tag]) => `${tag} ${wordsOf(line)}`)).toEqual([
    "del -1",
    "ins +3",
    "del --b",
    "ins +-<b>",
  ]);
  const numbered = html.replaceAll(/<li value="(\d+)">/g, "$1.");
  expect(wordsOf(numbered).toLowerCase()).toBe(text.replaceAll(/\s/g, "").toLowerCase());
  expect(html).toMatch(/<li value="2">.*shop\/db.*<\/ol>.*<h3>Stays held.*shop\/ui/);
});
