import { expect, onTestFinished, test } from "vitest";
import { objectStatus, stackStatus } from "../../support/documents/status-builder.ts";
import { launchChromium, openPage } from "../../support/web/page-browser.ts";
import { pageOf, pageStack } from "../../support/web/page-builder.ts";

test("during the example's upgrade, each version has one line in the list, at any width", async () => {
  const objects = [
    ...["Elasticsearch", "Kibana", "ApmServer"].map((kind) =>
      objectStatus(`${kind}.k8s.elastic.co/elastic/main`, {
        version: { declared: "9.1.0", running: ["8.19.2"] },
      }),
    ),
    ...["db", "api", "web"].map((name) =>
      objectStatus(`Deployment.apps/shop/${name}`, {
        version: { declared: "1.5.0", running: ["1.4.0"] },
      }),
    ),
  ];
  const browser = await launchChromium();
  onTestFinished(async () => browser.close());
  const tab = await openPage(browser, pageOf(pageStack(stackStatus({ objects }))));
  for (const width of [390, 900, 1400]) {
    await tab.page.setViewportSize({ width, height: 800 });
    const lineCounts = await tab.page.evaluate(`[...document.querySelectorAll(".version")].map(
      (each) => Math.round(each.offsetHeight / parseFloat(getComputedStyle(each).lineHeight)))`);
    expect(lineCounts, `at ${width} pixels`).toEqual([1, 1]);
    expect(await tab.page.evaluate("document.documentElement.scrollWidth")).toBe(width);
  }
  await tab.close();
});
