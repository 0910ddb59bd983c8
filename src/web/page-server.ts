import { readFile } from "node:fs/promises";
import type { LiveView } from "../agent/manager/live-view.ts";
import type { ListenAddress } from "../core/config/agent-config.ts";
import { isLoopback } from "../core/config/values/network.ts";
import type { HubLimits } from "./events/hub.ts";
import { EventHubPool } from "./events/hub-pool.ts";
import type { RunningServer } from "./http/listener.ts";
import { textResponse, type WebResponse } from "./http/response.ts";
import { type Request, type StreamingResponse, startServer } from "./http/server.ts";
import { renderDocument } from "./views/document.ts";
import { parseRoute } from "./views/route.ts";

/**
 * Security headers that allow only the page's own files: no inline scripts or styles, no framing
 * and no HTML from strings. They keep text harmless even if escaping fails.
 */
const PAGE_HEADERS = {
  "Content-Security-Policy": [
    "default-src 'none'",
    "script-src 'self'",
    "style-src 'self'",
    "img-src 'self'",
    "connect-src 'self'",
    "frame-ancestors 'none'",
    "base-uri 'none'",
    "form-action 'self'",
    "require-trusted-types-for 'script'",
    "trusted-types 'none'",
  ].join("; "),
  "Referrer-Policy": "no-referrer",
  "Cross-Origin-Resource-Policy": "same-origin",
  "Cross-Origin-Opener-Policy": "same-origin",
};

export interface PageOptions {
  readonly view: LiveView;
  /** The static files, by URL path. */
  readonly assets: ReadonlyMap<string, PageAsset>;
  /** Returns the time in epoch milliseconds. */
  readonly now: () => number;
  readonly timing?: Partial<HubLimits>;
}

/**
 * Serves the read-only status at `agent.page`: HTML pages, their live updates at `/events`, and
 * `/status.json`. Throws `ListenError`.
 */
export async function startPageServer(
  listen: ListenAddress,
  options: PageOptions,
): Promise<RunningServer> {
  const { view, now, timing = {} } = options;
  const hubs = new EventHubPool(view, now, timing);
  try {
    const server = await startServer({
      listen,
      key: "agent.page",
      handle: (request) =>
        isAllowedHost(request.host, listen)
          ? handlePage(request, hubs, options)
          : textResponse(421, "Host name not allowed. Open this page by its IP address."),
    });
    return {
      port: server.port,
      async close() {
        hubs.close();
        await server.close();
      },
    };
  } catch (error) {
    hubs.close();
    throw error;
  }
}

const NOT_FOUND = textResponse(
  404,
  "Not found. Available paths: /, /stacks/<name>, /search, /events and /status.json.",
);

function handlePage(
  request: Request,
  hubs: EventHubPool,
  options: PageOptions,
): WebResponse | StreamingResponse {
  const route = parseRoute(request.path, request.query);
  if (route !== undefined) {
    // A frame is one version of the page. Its hub sends each new one to the open browsers.
    const frame = hubs.open(route).current();
    const html = renderDocument(frame, options.now());
    return { ...pageResponse("text/html; charset=utf-8", html), status: frame.isFound ? 200 : 404 };
  }
  switch (request.path) {
    case "/events":
      return handleEvents(request, hubs);
    case "/status.json": {
      const stacks = options.view.read().stacks.map(({ status }) => status);
      const text = `${JSON.stringify({ stacks }, undefined, 2)}\n`;
      return pageResponse("application/json; charset=utf-8", text);
    }
    default: {
      const asset = options.assets.get(request.path);
      return asset === undefined ? NOT_FOUND : pageResponse(asset.contentType, asset.body);
    }
  }
}

/** Streams the frames of the route whose path and query are in the parameter `page`. */
function handleEvents(
  { query, lastEventId }: Request,
  hubs: EventHubPool,
): WebResponse | StreamingResponse {
  const [path = "", ...pageQuery] = (query.get("page") ?? "/").split("?");
  const route = parseRoute(path, new URLSearchParams(pageQuery.join("?")));
  if (route === undefined) return NOT_FOUND;
  if (hubs.isFull()) {
    return {
      ...textResponse(503, "Too many open connections to this page. Close another tab and retry."),
      headers: { ...PAGE_HEADERS, "Retry-After": "10" },
    };
  }
  const clientFrameId = lastEventId === "" ? (query.get("frame") ?? "") : lastEventId;
  return {
    contentType: "text/event-stream; charset=utf-8",
    headers: PAGE_HEADERS,
    open(body) {
      hubs.open(route).attach(body, clientFrameId);
    },
  };
}

function pageResponse(contentType: string, body: string): WebResponse {
  return { status: 200, contentType, body, headers: PAGE_HEADERS };
}

const WILDCARD_HOSTS: readonly string[] = ["0.0.0.0", "[::]"];

/**
 * Whether a Host header is loopback or the listen address. This prevents DNS rebinding, where
 * another site points its own name at our address. An IP address cannot be rebound, so a wildcard
 * listener accepts any IP address. Ports are not compared, because a port-forward changes them.
 */
export function isAllowedHost(header: string, listen: ListenAddress): boolean {
  const match = /^(\[[0-9a-f:.]+\]|[a-z0-9.-]+)(?::\d{1,5})?$/i.exec(header);
  const host = match?.[1]?.toLowerCase();
  if (host === undefined) return false;
  const listenHost = listen.host.includes(":") ? `[${listen.host}]` : listen.host;
  if (isLoopback(host) || host === listenHost.toLowerCase()) return true;
  return (
    WILDCARD_HOSTS.includes(listenHost) &&
    (host.startsWith("[") || /^\d{1,3}(?:\.\d{1,3}){3}$/.test(host))
  );
}

interface PageAsset {
  readonly contentType: string;
  readonly body: string;
}

/**
 * The folders of the static files. These URLs resolve the same from `src` and from `dist`. Scripts
 * are always the compiled ones.
 */
const STYLE_ROOT = new URL("../../src/web/page/", import.meta.url);
const SCRIPT_ROOT = new URL("../../dist/", import.meta.url);

/**
 * The page's script and its imports, relative to `dist`. A test checks that the list is complete.
 */
export const PAGE_SCRIPTS = [
  "web/page/page.js",
  "web/page/follow-events.js",
  "web/page/filter-objects.js",
  "web/page/age-updates.js",
  "web/page/patch-element.js",
  "web/page/show-edges.js",
  "core/model/base/text.js",
] as const;

/** Reads the static files, keyed by URL path. No other file is ever served. */
export async function readPageAssets(): Promise<ReadonlyMap<string, PageAsset>> {
  const assets = [
    readAsset("/assets/page.css", new URL("page.css", STYLE_ROOT), "text/css; charset=utf-8"),
    readAsset("/assets/icon.svg", new URL("icon.svg", STYLE_ROOT), "image/svg+xml"),
    ...PAGE_SCRIPTS.map(async (path) =>
      readAsset(`/assets/${path}`, new URL(path, SCRIPT_ROOT), "text/javascript; charset=utf-8"),
    ),
  ];
  return new Map(await Promise.all(assets));
}

async function readAsset(
  path: string,
  file: URL,
  contentType: string,
): Promise<readonly [string, PageAsset]> {
  return [path, { contentType, body: await readFile(file, "utf8") }];
}
