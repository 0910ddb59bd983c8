import { type Browser, type BrowserContextOptions, chromium, type Page } from "playwright-core";
import type { PageDocument } from "../../../src/core/report/page-document.ts";
import { readPageAssets } from "../../../src/web/assets.ts";
import type { HubLimits } from "../../../src/web/events/hub.ts";
import { startPageServer } from "../../../src/web/page-server.ts";
import { fakeView } from "../agent/fake-view.ts";
import { NOW_MS } from "../documents/status-builder.ts";
import { programPath } from "../real/programs.ts";
import { startRoundRobin } from "./round-robin.ts";

/** The status page in a browser tab, and its server. */
export interface OpenPage {
  readonly page: Page;
  readonly url: string;
  /** The browser's errors and warnings, in order. */
  readonly consoleErrors: readonly string[];
  /** Replaces the data from which the server renders the page. */
  show(next: PageDocument): void;
  /** Advances the server's clock, which is otherwise fixed at `NOW_MS`. */
  advanceClock(byMs: number): void;
  /** Stops the server. `startServer` starts a new one at the same address. */
  stopServer(): Promise<void>;
  startServer(): Promise<void>;
  close(): Promise<void>;
}

export const DESKTOP = { width: 1440, height: 900 } as const;
export const PHONE = { width: 360, height: 780 } as const;

/**
 * Starts Chromium. Its sandbox is off because it needs rights that a container lacks, and GPU
 * emulation is off because it is costly.
 */
export async function launchChromium(): Promise<Browser> {
  return chromium.launch({
    executablePath: programPath("chromium"),
    args: ["--no-sandbox", "--disable-gpu", "--disable-software-rasterizer"],
  });
}

/**
 * One idle tab per browser, kept for reuse. A new tab starts a renderer process, which takes longer
 * than most tests.
 */
const idleTabs = new WeakMap<Browser, Page>();

async function takeIdleTab(browser: Browser): Promise<Page | undefined> {
  const page = idleTabs.get(browser);
  idleTabs.delete(browser);
  await page?.setViewportSize(DESKTOP);
  await page?.emulateMedia({ colorScheme: "light", reducedMotion: "no-preference" });
  await page?.mouse.move(0, 0);
  return page;
}

/**
 * Opens the page and, if JavaScript is enabled, waits until it is connected to the event stream.
 * `timing` overrides the server's intervals for that stream, and `path` is the page to open.
 */
export async function openPage(
  browser: Browser,
  document: PageDocument,
  options: BrowserContextOptions & {
    readonly timing?: Partial<HubLimits>;
    readonly path?: string;
  } = {},
): Promise<OpenPage> {
  const { timing = { coalesceMs: 20 }, path = "/", ...contextOptions } = options;
  const servedPage = await servePage(document, timing);
  const isReusable = Object.keys(contextOptions).length === 0;
  const page =
    (isReusable ? await takeIdleTab(browser) : undefined) ??
    (await browser.newPage({ viewport: DESKTOP, ...contextOptions }));
  const consoleErrors: string[] = [];
  page.on("console", (message) => {
    if (["error", "warning"].includes(message.type())) consoleErrors.push(message.text());
  });
  page.on("pageerror", (error) => consoleErrors.push(error.message));
  const url = `http://127.0.0.1:${servedPage.port()}/`;
  await page.goto(new URL(path, url).href);
  if (contextOptions.javaScriptEnabled !== false) {
    await page.waitForSelector('[data-connection="live"]');
  }
  return {
    page,
    url,
    consoleErrors,
    ...servedPage,
    async close() {
      if (isReusable) {
        await page.goto("about:blank");
        idleTabs.set(browser, page);
      } else {
        await page.close();
      }
      await servedPage.stopServer();
    },
  };
}

interface ServedPage
  extends Pick<OpenPage, "show" | "advanceClock" | "stopServer" | "startServer"> {
  port(): number;
}

async function servePage(document: PageDocument, timing: Partial<HubLimits>): Promise<ServedPage> {
  const assets = await readPageAssets();
  let nowMs = NOW_MS;
  const { view, setDocument } = fakeView(document);
  let servers: readonly { close(): unknown }[] = [];
  /** Starts two replicas behind a proxy. */
  async function start(port: number): Promise<number> {
    const options = { view, assets, now: () => nowMs, timing };
    const replicas = await Promise.all(
      [1, 2].map(async () => startPageServer({ host: "127.0.0.1", port: 0 }, options)),
    );
    const proxy = await startRoundRobin(
      replicas.map((each) => each.port),
      port,
    );
    servers = [proxy, ...replicas];
    return proxy.port;
  }
  const port = await start(0);
  return {
    port: () => port,
    show: setDocument,
    advanceClock(byMs) {
      nowMs += byMs;
    },
    async stopServer() {
      await Promise.all(servers.map((each) => each.close()));
      servers = [];
    },
    async startServer() {
      await start(port);
    },
  };
}
