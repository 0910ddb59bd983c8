import { expect, test } from "vitest";
import { escapeQuickActions } from "../../../../../src/adapters/forge/gitlab.ts";
import { MARKDOWN_LENGTH_MAX, renderReview } from "../../../../../src/core/report/diff/markdown.ts";
import { reviewPlan } from "../../../../../src/core/report/diff/review.ts";
import { emptyStatus } from "../../../../../src/core/report/status/empty-status.ts";

/** The Markdown of a plan in which `count` ConfigMaps each change one value. */
function render(count: number, after: string, before?: string): string {
  const objects = Array.from({ length: count }, (_, index) => ({
    id: `ConfigMap/shop/map-${index}`,
    tier: 0,
    action: "apply",
    blockers: [],
    conditions: [],
    diff: { source: "server", fields: [{ path: "/data/a", before, after }] },
  }));
  return renderReview("Plan", reviewPlan({ ...emptyStatus("shop"), objects }));
}

test.each([
  { objects: 1, lines: 199, isTruncated: false },
  { objects: 1, lines: 200, isTruncated: true },
  { objects: 100, lines: 100, isTruncated: true },
  { objects: 5000, lines: 1, isTruncated: true },
])(
  "$objects objects of $lines lines fit a comment; truncated: $isTruncated",
  ({ objects, lines, isTruncated }) => {
    const text = render(objects, "a line of some length\n".repeat(lines));
    expect(text.length).toBeLessThanOrEqual(MARKDOWN_LENGTH_MAX);
    expect(text).toContain(`**${objects} to change**`);
    expect(text.includes("This plan is truncated")).toBe(isTruncated);
    expect(text.match(/^```$/gm)?.length).toBe(text.match(/^```diff$/gm)?.length);
  },
);

test.each(["```", "`````", "\r```", "/merge", "  /close now", "\u001b[2J"])(
  "the line %j stays inside its code block",
  (line) => {
    const text = render(1, `${line}\n@team\n${line}`, `${line}\nold`);
    expect(text.split("```")).toEqual([
      expect.not.stringContaining("@"),
      expect.stringContaining("@team"),
      "\n",
    ]);
    expect(escapeQuickActions(text)).toBe(text);
    // No control character other than a newline.
    expect(text).not.toMatch(/[^\P{Cc}\n]/u);
  },
);

test("a prune that deletes data is flagged in its row and in the summary", () => {
  const orphans = [{ id: "Namespace/old", action: "hold", reason: "", dataLoss: "all of it" }];
  const text = renderReview("Plan", reviewPlan({ ...emptyStatus("shop"), orphans }));
  expect(text).toContain("**1 to prune; this deletes data**");
  expect(text).toMatch(/is \*\*pruned\*\*\. \*\*This deletes data:\*\* .*all of it/);
});

test("the rollout table has no column for blockers if no object is held", () => {
  expect(render(1, "a")).toContain("| Step | Object | Action |\n");
});

test("an object that already has the new values is shown without field changes", () => {
  const diff = { source: "server", fields: [] };
  const objects = [{ id: "ConfigMap/shop/a", action: "apply", blockers: [], conditions: [], diff }];
  expect(renderReview("Plan", reviewPlan({ ...emptyStatus("shop"), objects }))).toContain(
    "| apply, no field changes |",
  );
});
