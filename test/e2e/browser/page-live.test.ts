import type { Browser, Page } from "playwright-core";
import { afterAll, beforeAll, describe, expect, test } from "vitest";
import type { PageDocument } from "../../../src/core/report/page-document.ts";
import { ago, objectStatus, stackStatus } from "../../support/documents/status-builder.ts";
import { emptyPage } from "../../support/web/empty-pages.ts";
import { largePage } from "../../support/web/large-page.ts";
import { launchChromium, type OpenPage, openPage, PHONE } from "../../support/web/page-browser.ts";
import { pageOf, pageStack } from "../../support/web/page-builder.ts";
import { driftPage, fightPage, heldPage, inSyncPage } from "../../support/web/page-documents.ts";
import { stalledPage } from "../../support/web/stalled-page.ts";

describe("live updates of the page", () => {
  let browser: Browser;
  beforeAll(async () => {
    browser = await launchChromium();
  });
  afterAll(async () => {
    await browser.close();
  });

  async function see(document: PageDocument): Promise<OpenPage> {
    const seen = await openPage(browser, document, {
      timing: { coalesceMs: 20, heartbeatMs: 200 },
    });
    return seen;
  }

  test("a change from held to in sync reuses the existing elements", async () => {
    const seen = await see(heldPage());
    await seen.page.evaluate(MARK_ALL);
    seen.show(inSyncPage());
    await until(seen.page, "document.title.includes('in sync')");
    expect(await seen.page.locator(".state").innerText()).toBe("in sync at 1a2b3c4 (8 objects)");
    // Every card still has its mark, so none was replaced.
    expect(await seen.page.evaluate("cards().filter((card) => !card.mark).length")).toBe(0);
    expect(await seen.page.locator(".notes").count()).toBe(0);
    expect(seen.complaints).toEqual([]);
    await seen.close();
  });

  test("focus, an open object, a selection, scroll positions and a filter survive", async () => {
    const seen = await see(large(0));
    const { page } = seen;
    await page.locator("label.switch", { hasText: "Ready" }).click();
    const card = page.locator(".card", { hasText: "part-300" }).first();
    await card.locator("summary").click();
    await page.evaluate("document.querySelector('.board').scrollLeft = 60");
    await page.evaluate("getSelection().selectAllChildren(document.querySelector('.facts'))");
    const before = await page.evaluate(POSITION);
    seen.show(large(7));
    await until(page, "document.querySelectorAll('[data-group=moving].card').length === 7");
    expect(await page.evaluate(POSITION)).toEqual(before);
    expect(await page.evaluate("document.activeElement.closest('.card').textContent")).toContain(
      "part-300",
    );
    expect(await card.locator("details").getAttribute("open")).toBe("");
    await page.locator("input[type=search]").fill("part-00 configmap");
    seen.show(large(9));
    await until(page, "document.querySelectorAll('[data-group=moving].card').length === 9");
    expect(await page.locator(".card:visible").count()).toBe(2);
    expect(await page.locator(".matches").innerText()).toBe("2 of 500");
    expect(await page.evaluate("document.activeElement.value")).toBe("part-00 configmap");
    await seen.close();
  });

  test("adding an object moves no other, and removing the focused one returns the focus to the page", async () => {
    const seen = await see(small("a", "c"));
    await seen.page.evaluate(MARK_ALL);
    await seen.page.locator("summary", { hasText: /^c/ }).focus();
    seen.show(small("a", "b", "c"));
    await until(seen.page, "cards().length === 3");
    expect(await seen.page.evaluate("cards().map((card) => Boolean(card.mark))")).toEqual([
      true,
      false,
      true,
    ]);
    expect(await focusedText(seen.page)).toContain("c");
    seen.show(small("a", "b"));
    await until(seen.page, "cards().length === 2");
    expect(await seen.page.evaluate("document.activeElement.id")).toBe("main");
    await seen.close();
  });

  test("an object keeps the focus when it moves to another tier", async () => {
    const seen = await see(small("a", "c"));
    await seen.page.locator("summary", { hasText: /^c/ }).focus();
    const moved = [objectStatus("ConfigMap/shop/a"), objectStatus("ConfigMap/shop/c", { tier: 1 })];
    seen.show(pageOf(pageStack(stackStatus({ objects: moved }))));
    await until(seen.page, "document.querySelectorAll('.tier').length === 2");
    expect(await seen.page.locator(".card").count()).toBe(2);
    expect(await focusedText(seen.page)).toMatch(/^c/);
    await seen.close();
  });

  test("only changes are sent, and nothing is sent without a change", async () => {
    const seen = await see(large(0));
    await seen.page.evaluate(`
      window.sizes = [];
      const events = new EventSource("/events?frame=" + document.body.dataset.frame);
      events.addEventListener("frame", (event) => sizes.push(event.data.length));
      new Promise((resolve) => events.addEventListener("beat", resolve, { once: true }))`);
    seen.show(large(0));
    seen.show(large(1));
    await until(seen.page, "sizes.length > 0");
    const whole = JSON.stringify(await (await fetch(seen.address)).text()).length;
    const sizes: unknown = await seen.page.evaluate("sizes");
    expect(sizes).toEqual([expect.any(Number)]);
    expect(Number(Array.isArray(sizes) && sizes[0])).toBeLessThan(whole / 10);
    await seen.close();
  });

  test("ages are updated without touching other elements", async () => {
    const seen = await see(pageOf(pageStack(stackStatus(), { lastPassAt: ago(4) })));
    await seen.page.evaluate(`
      window.touched = new Set();
      new MutationObserver((all) => all.forEach(({ target }) => touched.add(target.nodeName)))
        .observe(document.body, { subtree: true, childList: true, characterData: true, attributes: true })`);
    seen.advanceClock(120_000);
    await until(seen.page, "/^2m/.test(document.querySelector('.facts time').textContent)");
    expect(await seen.page.evaluate("[...touched]")).toEqual(["TIME"]);
    await seen.close();
  });

  test("a lost connection is shown with the time of the last status, and is restored, also to another agent", async () => {
    const seen = await see(heldPage());
    await seen.stopServer();
    const lost = seen.page.locator('[data-connection="lost"]');
    await lost.waitFor();
    expect(await lost.innerText()).toMatch(
      /^Connection lost; showing the status as of .*\. Reconnecting\.$/,
    );
    expect(await seen.page.locator(".state").first().innerText()).toContain("4 held");
    seen.show(inSyncPage());
    await seen.startServer();
    await seen.page.waitForSelector('[data-connection="live"]', { timeout: 20_000 });
    await until(seen.page, "document.title.includes('in sync')");
    await seen.close();
  });

  test("after each state change, the page equals what the server renders", async () => {
    const seen = await see(emptyPage());
    const states = [inSyncPage(), driftPage(), stalledPage(), emptyPage(), fightPage(), heldPage()];
    for (const state of states) {
      seen.show(state);
      const fresh = await openPage(browser, state, { javaScriptEnabled: false });
      await expect.poll(async () => outline(seen.page)).toEqual(await outline(fresh.page));
      await fresh.close();
    }
    expect(seen.complaints).toEqual([]);
    await seen.close();
  });

  test("hovering over an object highlights its dependencies and dependents", async () => {
    const seen = await see(heldPage());
    await seen.page
      .locator(".card", { has: seen.page.locator(".card-name", { hasText: /^kb$/ }) })
      .hover();
    expect(await edges(seen.page)).toEqual([
      "elastic: target",
      "main: target",
      "kb: self",
      "logs: dependent",
      "web: dependent",
    ]);
    expect(await seen.page.locator(".lines path").count()).toBe(4);
    await seen.page.mouse.move(2, 2);
    expect(await edges(seen.page)).toEqual([]);
    await seen.page.setViewportSize(PHONE);
    await seen.page.locator("summary", { hasText: "fleet" }).focus();
    await seen.page.keyboard.press("Shift+Tab");
    await seen.page.keyboard.press("Tab");
    await until(
      seen.page,
      "document.querySelector('[data-script-edge=self] .card-name')?.textContent === 'fleet'",
    );
    expect(await edges(seen.page)).toEqual(["elastic: target", "main: target", "fleet: self"]);
    await seen.close();
  });
});

const MARK_ALL = `
  window.cards = () => [...document.querySelectorAll(".card")];
  for (const card of cards()) card.mark = true`;

const POSITION = `({
  top: scrollY,
  left: document.querySelector(".board").scrollLeft,
  selected: String(getSelection()).slice(0, 14),
})`;

/**
 * The page's main element, without ages and without the attributes that the script or the user
 * sets.
 */
async function outline(page: Page): Promise<unknown> {
  return page.evaluate(`(() => {
    const isOurs = ({ name }) => !name.startsWith("data-script") && name !== "open" && name !== "checked";
    const outline = (node) => {
      if (node.nodeType === Node.TEXT_NODE) return node.nodeValue;
      const attributes = [...node.attributes].filter(isOurs).map(({ name, value }) => name + "=" + value).sort();
      const isTheirs = node.localName === "time" || node.localName === "output";
      return [node.localName, attributes, isTheirs ? [] : [...node.childNodes].map(outline)];
    };
    return outline(document.querySelector("main"));
  })()`);
}

/** Polls from outside the page, whose Content Security Policy forbids `eval`. */
async function until(page: Page, condition: string): Promise<void> {
  await expect.poll(async () => page.evaluate(condition)).toBe(true);
}

async function focusedText(page: Page): Promise<string> {
  return String(await page.evaluate("document.activeElement.textContent"));
}

async function edges(page: Page): Promise<unknown> {
  return page.evaluate(
    "[...document.querySelectorAll('[data-script-edge]')].map((card) => card.querySelector('.card-name').textContent + ': ' + card.dataset.scriptEdge)",
  );
}

function small(...names: readonly string[]): PageDocument {
  return pageOf(
    pageStack(
      stackStatus({ objects: names.map((name) => objectStatus(`ConfigMap/shop/${name}`)) }),
    ),
  );
}

/** A page with 500 objects, of which `moving` are rolling out. */
function large(moving: number): PageDocument {
  const { stacks } = largePage();
  const [stack] = stacks;
  const objects = (stack?.status.objects ?? []).map(({ id, tier }, index) =>
    objectStatus(id, { tier, phase: index < moving ? "ApplyingChanges" : "Ready" }),
  );
  return pageOf(
    pageStack(stackStatus({ name: "platform", objects }), { edges: stack?.edges ?? [] }),
  );
}
