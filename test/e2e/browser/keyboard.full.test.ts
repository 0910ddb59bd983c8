import type { Browser, Page } from "playwright-core";
import { afterAll, beforeAll, describe, expect, test } from "vitest";
import { findViolations } from "../../support/web/accessibility.ts";
import { launchChromium, openPage } from "../../support/web/page-browser.ts";
import { heldPage } from "../../support/web/page-documents.ts";

const PATH = "/stacks/elastic";

describe("keyboard use of the status page", () => {
  let browser: Browser;
  beforeAll(async () => {
    browser = await launchChromium();
  });
  afterAll(async () => {
    await browser.close();
  });

  test("Tab visits every control once, in order, and the focus is always visible", async () => {
    const tab = await openPage(browser, heldPage(), { path: PATH });
    const visited: string[] = [];
    for (let step = 0; step < 50; step += 1) {
      await tab.page.keyboard.press("Tab");
      const focused = String(await tab.page.evaluate(FOCUSED_NAME_SCRIPT));
      visited.push(focused);
      if (focused.startsWith("status.json")) break;
    }
    expect(visited.join()).not.toContain("focus not visible");
    expect(visited.slice(0, 2)).toEqual(["Skip to the content", "Stacks"]);
    expect(visited.slice(visited.indexOf("Diagnostics"))).toEqual([
      "Diagnostics",
      "Stalled 0",
      "Held 4",
      "In progress 1",
      "Ready 3",
      "Filter the objects of elastic",
      "main",
      "kb",
      "Elasticsearch/elastic/main",
      "fleet",
      "Elasticsearch/elastic/main",
      "logs",
      "Kibana/elastic/kb",
      "web",
      "Kibana/elastic/kb",
      "elastic",
      "settings",
      "users",
      "status.json",
    ]);
    await tab.close();
  });

  test("the keyboard opens an object, follows its dependencies, and hides ready objects", async () => {
    const tab = await openPage(browser, heldPage(), { path: PATH });
    const { page } = tab;
    // The first control is the link "Skip to the content".
    await page.keyboard.press("Tab");
    await page.keyboard.press("Enter");
    expect(await page.evaluate("document.activeElement.id")).toBe("main");
    // The fourth control after the last tab is the "Ready" switch, which hides ready objects.
    await page.getByRole("link", { name: "Diagnostics" }).focus();
    await press(page, "Tab", 4);
    await page.keyboard.press("Space");
    expect(await page.locator(".card[data-group=ready]:visible").count()).toBe(0);
    expect(await page.locator(".hidden-ready:visible").allInnerTexts()).toEqual([
      "3 ready, not shown",
    ]);
    await page.locator("summary", { hasText: "Kibana in elastic" }).focus();
    await page.keyboard.press("Enter");
    expect(await page.locator(".card:has(details[open]) .more").innerText()).toContain(
      "gate lockstep · from spec.elasticsearchRef",
    );
    await page
      .locator(".card:has(details[open]) .more a", { hasText: "Namespace/elastic" })
      .press("Enter");
    // A hidden card becomes visible when a link points to it.
    expect(await page.locator(".card:target").innerText()).toContain("Namespace");
    expect(await page.locator(".card:target").isVisible()).toBe(true);
    await page.locator("summary", { hasText: "Kibana in elastic" }).focus();
    expect(await findViolations(page)).toEqual([]);
    await tab.close();
  });

  test("every state is still readable with forced colours and reduced motion", async () => {
    const tab = await openPage(browser, heldPage(), {
      path: PATH,
      forcedColors: "active",
      reducedMotion: "reduce",
    });
    expect(await tab.page.locator(".card-phase").allInnerTexts()).toEqual([
      "Rolling out",
      "Held",
      "Held",
      "Held",
      "Pending",
      "Ready",
      "Ready",
      "Ready",
    ]);
    expect(await tab.page.evaluate("document.getAnimations().length")).toBe(0);
    expect(
      await tab.page.evaluate("getComputedStyle(document.documentElement).scrollBehavior"),
    ).toBe("auto");
    expect(await findViolations(tab.page)).toEqual([]);
    await tab.close();
  });
});

async function press(page: Page, key: string, times: number): Promise<void> {
  for (let step = 0; step < times; step += 1) {
    await page.keyboard.press(key);
  }
}

/** The name of the focused element, with a note if its focus is not visible. */
const FOCUSED_NAME_SCRIPT = `(() => {
  const focused = document.activeElement;
  const name = focused.getAttribute("aria-label")
    ?? focused.querySelector(".card-name")?.textContent
    ?? (focused.labels?.[0] ?? focused).textContent;
  const text = name.replace(/\\s+/g, " ").trim();
  const outlined = focused.closest(".switch") ?? focused;
  const { outlineStyle, outlineWidth } = getComputedStyle(outlined);
  const box = outlined.getBoundingClientRect();
  const isVisible = outlineStyle !== "none" && parseFloat(outlineWidth) >= 2 && box.width > 0 && box.top >= 0 && box.bottom <= innerHeight + 1;
  return isVisible ? text : text + " (focus not visible)";
})()`;
