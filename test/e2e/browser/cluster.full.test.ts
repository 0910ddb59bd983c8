import type { Browser } from "playwright-core";
import { afterAll, beforeAll, describe, expect, test } from "vitest";
import { findViolations } from "../../support/web/accessibility.ts";
import { clusterPage } from "../../support/web/cluster-page.ts";
import { launchChromium, openPage, PHONE } from "../../support/web/page-browser.ts";
import { pageOf } from "../../support/web/page-builder.ts";

describe("the status page of many stacks", () => {
  let browser: Browser;
  beforeAll(async () => {
    browser = await launchChromium();
  });
  afterAll(async () => {
    await browser.close();
  });

  test("without scripts, a user can find an object and open its card by keyboard", async () => {
    const tab = await openPage(browser, clusterPage(30), { javaScriptEnabled: false });
    const { page } = tab;
    await page.getByRole("searchbox").focus();
    await page.keyboard.type("cart-web deployment");
    await page.keyboard.press("Enter");
    await page.getByRole("link", { name: "Deployment/cart-web/server" }).press("Enter");
    expect(await page.locator(".card:target").innerText()).toContain("Deployment in cart-web");
    expect(await page.locator(".stack h2").allInnerTexts()).toEqual(["cart-web"]);
    await tab.close();
  });

  test("without scripts, a user can filter the table, open a stack and go through its tabs", async () => {
    const tab = await openPage(browser, clusterPage(30), { javaScriptEnabled: false });
    const { page } = tab;
    await page.getByRole("link", { name: "3 in need of a person" }).click();
    await page.getByRole("link", { name: "payments-api" }).click();
    await page.getByRole("link", { name: "Diagnostics" }).click();
    await page.getByText("Writes since startup").waitFor();
    expect(await page.locator(".head .badge").innerText()).toBe("Stalled");
    await tab.close();
  });

  test("a live update keeps the filter in the address, and one that is not sent yet", async () => {
    const tab = await openPage(browser, clusterPage(30));
    const { page } = tab;
    await page.getByLabel("Team").selectOption("mail-web");
    tab.show(clusterPage(60));
    await page.getByRole("link", { name: "60 in all" }).waitFor();
    await page.getByRole("button", { name: "Show" }).click();
    await page.waitForURL(/team=mail-web&/);
    tab.show(clusterPage(90));
    await page.getByRole("heading", { name: "1 of 90 stacks" }).waitFor();
    expect(await page.locator(".row-name").allInnerTexts()).toEqual(["mail-web"]);
    expect(await findViolations(page)).toEqual([]);
    await tab.close();
  });

  test("search results pass the accessibility check, and update live without losing what the user has typed", async () => {
    const cluster = clusterPage(30);
    const tab = await openPage(browser, cluster);
    const { page } = tab;
    await page.setViewportSize(PHONE);
    await page.goto(`${tab.url}search?q=stalled`);
    await page.waitForSelector('[data-connection="live"]');
    expect(await findViolations(page)).toEqual([]);
    await page.getByRole("searchbox").fill("half a wor");
    // A live update removes the only stack that matches the search.
    tab.show(pageOf(...cluster.stacks.filter(({ status }) => status.name !== "payments-api")));
    await page.getByRole("heading", { name: "0 stacks and 0 objects match “stalled”" }).waitFor();
    expect(await page.evaluate("document.activeElement.value")).toBe("half a wor");
    expect(tab.consoleErrors).toEqual([]);
    await tab.close();
  });
});
