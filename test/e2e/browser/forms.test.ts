import { expect, test } from "vitest";
import { showActionForm } from "../../../src/web/actions/form.ts";
import { NOW_MS } from "../../support/documents/status-builder.ts";
import { launchChromium, openPage, PHONE } from "../../support/web/page-browser.ts";
import { inSyncPage } from "../../support/web/page-documents.ts";

const JOB = "Job.batch/payments_reconciliation/migrate_the_ledger_to_the_second_schema";

test("the consents of a rollback fit on a phone", async () => {
  const document = inSyncPage();
  const visit = { params: { stack: "elastic" }, visitor: { read: () => document }, nowMs: NOW_MS };
  const consent = `Roll back, although it does not undo the work of ${JOB}`;
  const result = { outcome: "planned", message: "", plan: "digest", consent };
  const { body } = showActionForm(visit, "rollback", { allowDowngrade: true }, result);
  await using browser = await launchChromium();
  const tab = await openPage(browser, document, { javaScriptEnabled: false, viewport: PHONE });
  await tab.page.route("**/rollback", async (route) =>
    route.fulfill({ body, contentType: "text/html; charset=utf-8" }),
  );
  await tab.page.goto(`${tab.url}stacks/elastic/rollback`);
  const labels = await tab.page.evaluate(`[...document.querySelectorAll(".check")].map((each) => ({
    overflowPixels: each.scrollWidth - each.clientWidth,
    isOnScreen: each.getBoundingClientRect().right <= innerWidth,
  }))`);
  await tab.close();
  const fitting = { overflowPixels: 0, isOnScreen: true };
  expect(labels).toEqual([fitting, fitting]);
});
