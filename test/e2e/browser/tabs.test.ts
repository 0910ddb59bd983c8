import type { Browser, Page } from "playwright-core";
import { afterAll, beforeAll, expect, onTestFinished, test } from "vitest";
import { readPageAssets } from "../../../src/web/assets.ts";
import { startPageServer } from "../../../src/web/page-server.ts";
import { fakeView } from "../../support/agent/fake-view.ts";
import { launchChromium } from "../../support/web/page-browser.ts";
import { heldPage, inSyncPage } from "../../support/web/page-documents.ts";

const WAIT = { timeout: 10_000 };

let browser: Browser;
beforeAll(async () => {
  browser = await launchChromium();
});
afterAll(async () => {
  await browser.close();
});

/** The tabs share their connections, as in one browser. All of them are visible. */
async function openTabs(count: number) {
  const { view, setDocument } = fakeView(heldPage());
  const options = { view, assets: await readPageAssets(), now: Date.now };
  const server = await startPageServer({ host: "127.0.0.1", port: 0 }, options);
  const context = await browser.newContext();
  onTestFinished(async () => {
    await context.close();
    await server.close();
  });
  const tabs: Page[] = [];
  while (tabs.length < count) {
    const tab = await context.newPage();
    await tab.addInitScript(TRACK_STREAMS_SCRIPT);
    await tab.goto(`http://127.0.0.1:${server.port}/stacks/elastic`, WAIT);
    await tab.waitForSelector('[data-connection="live"]', WAIT);
    tabs.push(tab);
  }
  return { tabs, setDocument };
}

const TRACK_STREAMS_SCRIPT = `
  window.EventSource = class extends EventSource {
    constructor(url) { super(url); window.stream = this; }
  }`;

async function isStreaming(tab: Page): Promise<boolean> {
  return tab.evaluate("stream.readyState === EventSource.OPEN");
}

test("more tabs than the browser has connections all load, update and follow links", async () => {
  const { tabs, setDocument } = await openTabs(8);
  setDocument(inSyncPage());
  for (const tab of tabs) await expect.poll(async () => tab.title(), WAIT).toContain("in sync");
  await tabs[0].getByRole("link", { name: "All stacks" }).click(WAIT);
  await tabs[0].locator("table.stacks").waitFor(WAIT);
});

test("a tab gives up its stream while it is hidden or others were used since, and takes it back", async () => {
  const { tabs } = await openTabs(3);
  async function expectStreams(...expected: readonly boolean[]): Promise<void> {
    await expect.poll(async () => Promise.all(tabs.map(isStreaming))).toEqual(expected);
  }
  await expectStreams(false, true, true);
  await tabs[0].evaluate('dispatchEvent(new Event("focus"))');
  await expectStreams(true, false, true);
  await tabs[2].evaluate(`
    Object.defineProperty(document, "hidden", { value: true });
    document.dispatchEvent(new Event("visibilitychange"))`);
  await expectStreams(true, true, false);
});
