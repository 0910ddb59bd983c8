import type { Browser } from "playwright-core";
import { afterAll, beforeAll, describe, expect, test } from "vitest";
import type { PageDocument } from "../../../src/core/report/page-document.ts";
import { IS_SOAK, suiteSize } from "../../support/runner/soak.ts";
import { findViolations } from "../../support/web/accessibility.ts";
import { clusterPage } from "../../support/web/cluster-page.ts";
import { emptyPage, newStacksPage } from "../../support/web/empty-pages.ts";
import { hostilePage } from "../../support/web/hostile-page.ts";
import { rolledBackPage } from "../../support/web/incident-pages.ts";
import { largePage } from "../../support/web/large-page.ts";
import {
  DESKTOP,
  launchChromium,
  type OpenPage,
  openPage,
  PHONE,
} from "../../support/web/page-browser.ts";
import { driftPage, fightPage, heldPage, inSyncPage } from "../../support/web/page-documents.ts";
import { stalledPage } from "../../support/web/stalled-page.ts";

const STACK = "/stacks/elastic";

const STATES: readonly (readonly [
  name: string,
  document: PageDocument,
  path: string,
  text: string,
])[] = [
  ["in sync", inSyncPage(), `${STACK}?tab=diagnostics`, "In sync at 1a2b3c4 (8 objects)"],
  [
    "held",
    heldPage(),
    STACK,
    "Waits for Elasticsearch/elastic/main, which runs 8.19.2 and must reach 9.1.0 first",
  ],
  ["drift", driftPage(), `${STACK}?tab=drift`, "kubectl-edit changed spec.replicas from 3 to 5"],
  [
    "fight",
    fightPage(),
    `${STACK}?tab=drift`,
    "k9s and kubectl-scale changed spec.replicas 7 times",
  ],
  ["stalled", stalledPage(), STACK, "Pod main-es-default-2 cannot pull image (ImagePullBackOff)"],
  [
    "rolled back",
    rolledBackPage(),
    "/stacks/shop?tab=history",
    "Rollback succeeded 10m ago took 42s",
  ],
  ["empty", emptyPage(), "/", "Add one under stacks: in agent.config.yaml"],
  ["new stacks", newStacksPage(), "/", "first-look Loading"],
  ["500 objects", largePage(), "/stacks/platform", "478 ready, not shown"],
  ["many stacks", clusterPage(30), "/", "30 in all 3 in need of a person 1 handled automatically"],
  ["hostile", hostilePage(), "/", '<img src=x onerror="window.hacked=1">'],
];

/**
 * The default run covers each viewport and each colour scheme once. `npm run test:full` covers all
 * combinations.
 */
const SCREENS = (
  [
    ["desktop, light", DESKTOP, "light"],
    ["phone, dark", PHONE, "dark"],
    ["desktop, dark", DESKTOP, "dark"],
    ["phone, light", PHONE, "light"],
  ] as const
).slice(0, suiteSize({ sample: 2, soak: 4 }));

describe("the status page", () => {
  let browser: Browser;
  beforeAll(async () => {
    browser = await launchChromium();
  });
  afterAll(async () => {
    await browser.close();
  });

  describe.each(STATES)("%s", (name, document, path, text) => {
    let tab: OpenPage;
    beforeAll(async () => {
      tab = await openPage(browser, document, { path });
    });
    afterAll(async () => {
      await tab.close();
    });

    test.each(SCREENS)(
      "%s: shows its text, fits the window, and has no axe-core violation",
      async (...[, viewport, colorScheme]) => {
        await tab.page.setViewportSize(viewport);
        await tab.page.emulateMedia({ colorScheme, reducedMotion: "reduce" });
        const body = await tab.page.locator("body").innerText();
        expect(body.replaceAll(/\s+/g, " ")).toContain(text);
        expect(await tab.page.evaluate(OVERFLOW_SCRIPT)).toBe(0);
        // axe-core takes longer on 500 objects than on all other states together.
        const skipsAxe = name === "500 objects" && !IS_SOAK;
        expect(skipsAxe ? [] : await findViolations(tab.page)).toEqual([]);
        expect(tab.consoleErrors).toEqual([]);
      },
    );
  });

  test("without scripts the page is complete", async () => {
    const tab = await openPage(browser, heldPage(), { path: STACK, javaScriptEnabled: false });
    const body = (await tab.page.locator("body").innerText()).replaceAll(/\s+/g, " ");
    for (const text of [
      "1a2b3c4 is rolling out, 3 of 8 objects ready, 4 held",
      "runs 8.19.2, Git says 9.1.0",
      "Waits for Kibana/elastic/kb, whose own change is not applied yet. (for 1m)",
      "Not live",
    ]) {
      expect(body).toContain(text);
    }
    expect(await tab.page.locator(".filter").isVisible()).toBe(false);
    await tab.page.getByText("Ready", { exact: true }).first().click();
    expect(await tab.page.locator(".card[data-group=ready]").first().isVisible()).toBe(false);
    await tab.close();
  });
});

/** A script that returns how many pixels the page is wider than its window. */
const OVERFLOW_SCRIPT =
  "document.documentElement.scrollWidth - document.documentElement.clientWidth";
