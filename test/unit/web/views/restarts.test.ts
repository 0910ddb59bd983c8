import { expect, test } from "vitest";
import type { StackStatus } from "../../../../src/core/state/status/status-document.ts";
import { ago, objectStatus, stackStatus } from "../../../support/documents/status-builder.ts";
import { pageOf, pageStack } from "../../../support/web/page-builder.ts";
import { pageLines, renderStackPage, withClass } from "../../../support/web/page-text.ts";

/** The text of the lists on the page of one stack. */
function entryLines(overrides: Partial<StackStatus>): readonly string[] {
  const status = stackStatus({ objects: [objectStatus("ConfigMap/shop/a")], ...overrides });
  return withClass(renderStackPage(pageOf(pageStack(status)), "history"), "entries").flatMap(
    pageLines,
  );
}

test("the newest five restarts are shown, each with its cause, its time and up to five workloads", () => {
  const consumers = Array.from({ length: 7 }, (_, index) => `Deployment.apps/shop/w${index}`);
  const restarts = [
    {
      source: "Secret/shop/db",
      consumers: ["Deployment.apps/shop/web", "StatefulSet.apps/shop/queue"],
      at: ago(180),
    },
    { source: "ConfigMap/shop/a", consumers, at: ago(240) },
    ...Array.from({ length: 8 }, () => ({
      source: "Secret/shop/old",
      consumers: ["Deployment.apps/shop/web"],
      at: ago(3600),
    })),
  ];
  const restartLines = entryLines({ restarts });
  expect(restartLines).toHaveLength(5);
  expect(restartLines.slice(0, 3)).toEqual([
    "Restarted 2 consumers because Secret/shop/db changed, 3m ago: Deployment/shop/web, StatefulSet/shop/queue",
    "Restarted 7 consumers because ConfigMap/shop/a changed, 4m ago: Deployment/shop/w0, Deployment/shop/w1, Deployment/shop/w2, Deployment/shop/w3, Deployment/shop/w4 and 2 more",
    "Restarted 1 consumer because Secret/shop/old changed, 1h ago: Deployment/shop/web",
  ]);
  expect(entryLines({})).toEqual([]);
});
