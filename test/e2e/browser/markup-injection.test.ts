import type { Browser } from "playwright-core";
import { afterAll, beforeAll, describe, expect, test } from "vitest";
import { emptyPage } from "../../support/web/empty-pages.ts";
import { hostilePage } from "../../support/web/hostile-page.ts";
import { launchChromium, openPage, PHONE } from "../../support/web/page-browser.ts";
import { pageOf } from "../../support/web/page-builder.ts";
import { inSyncPage } from "../../support/web/page-documents.ts";

describe("names and values that look like markup", () => {
  let browser: Browser;
  beforeAll(async () => {
    browser = await launchChromium();
  });
  afterAll(async () => {
    await browser.close();
  });

  // Each hostile text is in a stack of its own, whose name a URL cannot always carry.
  const named = hostilePage().stacks.map((each) =>
    pageOf({ ...each, status: { ...each.status, name: "elastic" } }),
  );

  test.each([
    ["rendered by the server", hostilePage(), "/", [hostilePage()]],
    ["added by a live update", emptyPage(), "/", [hostilePage()]],
    ["replacing a stack's text", inSyncPage(), "/stacks/elastic", named],
    ["replacing its drift", inSyncPage(), "/stacks/elastic?tab=drift", named],
  ])(
    "%s: no script runs, and no text is hidden or reversed",
    async (...[, first, path, updates]) => {
      const tab = await openPage(browser, first, { path });
      await tab.page.setViewportSize(PHONE);
      for (const update of updates) {
        const before =
          update.stacks.length === 1 ? await tab.page.locator("main").innerText() : undefined;
        tab.show(update);
        await expect.poll(async () => tab.page.locator("main").innerText()).not.toBe(before);
        await expect
          .poll(async () => tab.page.locator("main .badge").count())
          .toBeGreaterThanOrEqual(update.stacks.length);
        await tab.page.evaluate(EXPAND_ALL_SCRIPT);
        expect(await tab.page.evaluate(FINDINGS_SCRIPT)).toEqual({
          // The hostile values try to set `window.hacked`.
          hacked: "undefined",
          injectedElements: 0,
          inlineEventHandlers: 0,
          nonHttpLinks: 0,
          hiddenCharacters: false,
          overflowPixels: 0,
        });
      }
      expect(tab.consoleErrors).toEqual([]);
      await tab.close();
    },
  );

  test("an injected script does not run", async () => {
    const tab = await openPage(browser, inSyncPage());
    await tab.page.evaluate(`
      const script = document.createElement("script");
      try { script.textContent = "window.hacked = 1"; document.body.append(script) } catch {}
      const image = document.createElement("img");
      try { image.setAttribute("onerror", "window.hacked = 1"); image.src = "data:,"; document.body.append(image) } catch {}
      new Promise((resolve) => setTimeout(resolve, 200))`);
    expect(await tab.page.evaluate("typeof window.hacked")).toBe("undefined");
    expect(tab.consoleErrors.join("\n")).toMatch(/requires 'TrustedScript'/);
    await tab.close();
  });
});

const EXPAND_ALL_SCRIPT = `for (const summary of document.querySelectorAll("summary")) summary.click()`;

const FINDINGS_SCRIPT = `({
  hacked: typeof window.hacked,
  injectedElements: document.querySelectorAll("main :is(img, script, iframe, style)").length,
  inlineEventHandlers: [...document.querySelectorAll("*")].filter((each) => each.getAttributeNames().some((name) => name.startsWith("on"))).length,
  nonHttpLinks: [...document.links].filter(({ protocol }) => protocol !== "http:").length,
  hiddenCharacters: /[\\u200b-\\u200f\\u202a-\\u202e\\u2066-\\u2069]/.test(document.body.innerText + document.title),
  overflowPixels: document.documentElement.scrollWidth - document.documentElement.clientWidth,
})`;
