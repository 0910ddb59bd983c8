import { expect, test } from "vitest";
import { renderHtml } from "../../../../src/web/html/serializer.ts";
import { parseRoute } from "../../../../src/web/views/route.ts";
import {
  blockerStatus,
  objectStatus,
  stackStatus,
} from "../../../support/documents/status-builder.ts";
import { rolloutRecords } from "../../../support/rollout/records.ts";
import { pageOf, pageStack } from "../../../support/web/page-builder.ts";
import { linkTargets, pageLines, renderPage, withClass } from "../../../support/web/page-text.ts";

const HELD = { phase: "Pending", blockers: [blockerStatus("Stack/db", { reason: "RollingOut" })] };
const DOCUMENT = pageOf(
  ...(
    [
      ["web", "shop", { team: "cart", tier: "front" }, HELD],
      ["db", "data", { "example.com/team": "cart", tier: "back" }, { phase: "ApplyingChanges" }],
      ["api", "post", { tier: "back", pci: "true" }, {}],
      ["mail", "post", undefined, { phase: "Stalled" }],
    ] as const
  ).map(([name, namespace, labels, state], index) => {
    const objects = [objectStatus(`Deployment.apps/${namespace}/${name}`, state)];
    const rollouts = JSON.stringify({
      ...rolloutRecords(1)[0],
      start: `2026-01-1${index}T00:00:00Z`,
    });
    return pageStack(stackStatus({ name, labels, objects }), { rollouts });
  }),
);

function visit(query: string, className: string) {
  const route = parseRoute("/stacks", new URLSearchParams(query));
  return withClass(renderPage(DOCUMENT, route), className);
}

test.each([
  ["team=&label=&sort=unknown", "mail db api"],
  ["sort=name", "api db mail web"],
  ["sort=-namespace", "web api mail db"],
  ["sort=rollout", "mail api db web"],
  ["team=cart", "db"],
  ["team=post", "mail api"],
  ["team=shop", ""],
  ["label=tier=back", "db api"],
  ["label=tier=back&label=pci=true", "api"],
  ["state=affected", "web"],
  ["state=failing", "mail"],
  ["state=held", "web"],
  ["state=progressing", "db"],
])("?%s lists %j", (query, names) => {
  expect(visit(query, "row-name").flatMap(pageLines).join(" ")).toBe(names);
});

test("a victim is folded below its cause, unless a filter leaves the cause out", () => {
  expect(visit("", "victims").flatMap(pageLines)[0]).toBe("Affects 1 other stack: web");
  expect(visit("label=tier=front", "row-next").flatMap(pageLines)).toEqual([
    "Next: See stack db, which is the cause.",
  ]);
});

test("the totals and options count what the other filters leave", () => {
  expect(visit("team=cart", "totals").flatMap(pageLines)).toEqual([
    "2 in all",
    "0 in need of a person",
    "1 affected by another stack",
    "1 handled automatically",
  ]);
  const form = renderHtml(visit("team=cart", "list-filters")[0], 0);
  expect(form).toMatch(/selected>cart \(2\).*post \(2\).*tier=back \(1\)/);
  expect(form).not.toContain("pci");
});

test("the totals and headings keep the rest of the choice", () => {
  const query = "team=cart&label=tier%3Dback&sort=name";
  expect(visit(query, "totals").flatMap(linkTargets)).toContain(
    `/stacks?state=needs-person&${query}`,
  );
  expect(visit(query, "stacks").flatMap(linkTargets)[0]).toBe(
    `/stacks?${query.replace("name", "-name")}`,
  );
});

test.each([`team=${"x".repeat(382)}`, "label=a&label=b&label=c&label=d&label=e&label=f"])(
  "an address beyond the limits (%#) names no page",
  (query) => {
    expect(parseRoute("/stacks", new URLSearchParams(query))).toBeUndefined();
  },
);
