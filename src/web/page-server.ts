import type { LiveView } from "../agent/manager/live-view.ts";
import type { ListenAddress } from "../core/config/agent-config.ts";
import { isLoopback } from "../core/config/values/network.ts";
import type { StackActions } from "../ports/stack-actions.ts";
import type { StackQueries } from "../ports/stack-queries.ts";
import { listCommandLoginRoutes } from "./access/command-login.ts";
import { guardWithLogin, guardWithoutLogin, LOGGED_OUT_VISITOR } from "./access/guard.ts";
import { listLoginRoutes } from "./access/login-routes.ts";
import { type LoginOptions, Logins } from "./access/logins.ts";
import { listQueryRoutes } from "./actions/queries.ts";
import { listActionRoutes } from "./actions/routes.ts";
import type { PageAsset } from "./assets.ts";
import { DEFAULT_LIMITS, type HubLimits } from "./events/hub.ts";
import { EventHubPool } from "./events/hub-pool.ts";
import { type LiveRoute, parseLiveRoute } from "./events/live-route.ts";
import { PageLookups } from "./events/lookups.ts";
import { loadLayoutLibrary } from "./graph/layout.ts";
import type { RunningServer } from "./http/listener.ts";
import { jsonResponse, redirect, textResponse } from "./http/response.ts";
import { matchPath, type Reply, type RouteEntry, type Visit } from "./http/route-table.ts";
import { type Request, startServer } from "./http/server.ts";
import { objectRoutes } from "./objects/routes.ts";
import { renderDocument } from "./views/document.ts";
import { errorReply, HTML_TYPE, wantsHtml } from "./views/reply.ts";
import { parseRoute, showsGraph } from "./views/route.ts";

/**
 * Security headers that allow only the page's own files: no inline scripts or styles, no framing
 * and no HTML from strings. They keep text harmless even if escaping fails.
 */
export const PAGE_HEADERS = {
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

/** With a login, the page serves whole teams, and a token may list many groups. */
const LOGIN_LIMITS = { connectionsMax: 500, readersMax: 300, headerBytes: 32 * 1024 } as const;

export interface PageOptions {
  readonly view: LiveView;
  /** The static files, by URL path. */
  readonly assets: ReadonlyMap<string, PageAsset>;
  /** Returns the time in epoch milliseconds. */
  readonly now: () => number;
  /** `agent.pageUrl`. */
  readonly url?: string | undefined;
  /** Set with `agent.auth`. */
  readonly login?: LoginOptions | undefined;
  /** Whether logs and manifests need no login, because the cluster is simulated. */
  readonly isDemo?: boolean;
  readonly actions?: StackActions | undefined;
  readonly queries?: StackQueries | undefined;
  /** With a login, the page also serves `/readyz`, for a load balancer that checks the page's own port. */
  readonly answerReadiness?: () => Reply;
  readonly timing?: Partial<HubLimits>;
}

/**
 * Serves the status at `agent.page`: HTML pages, their live updates at `/events`, and
 * `/status.json`. Throws `ListenError`.
 */
export async function startPageServer(
  listen: ListenAddress,
  options: PageOptions,
): Promise<RunningServer> {
  const { view, now, url, login, timing = {} } = options;
  const hubs = new EventHubPool(now, { ...(login && LOGIN_LIMITS), ...timing });
  const logins = login && new Logins({ ...login, view, now, url });
  const routes = listRoutes(hubs, options, logins);
  const guard = logins
    ? guardWithLogin(logins, timing.checkMs ?? DEFAULT_LIMITS.checkMs)
    : guardWithoutLogin(view, options.isDemo);
  // Under `no-referrer`, a browser sends `Origin: null` with a form.
  const headers = { ...PAGE_HEADERS, ...(login && { "Referrer-Policy": "same-origin" }) };
  async function dispatch(request: Request): Promise<Reply> {
    const { method, path, query } = request;
    const target = { request, params: {}, query, nowMs: now() };
    for (const route of routes) {
      const params = route.method === method && matchPath(route.path, path);
      if (params) return guard(route, { ...target, params });
    }
    const trimmed = path.replace(/\/$/, "");
    if (method === "GET" && PAGE_PATHS.some((each) => matchPath(each, trimmed))) {
      return redirect(query.size === 0 ? trimmed : `${trimmed}?${query.toString()}`);
    }
    return notFound({ ...target, visitor: LOGGED_OUT_VISITOR });
  }
  try {
    const server = await startServer({
      listen,
      key: "agent.page",
      ...(login && { ...LOGIN_LIMITS, acceptsPost: true }),
      async handle(request) {
        const reply = isAllowedHost(request.headers.host ?? "", listen, url)
          ? await dispatch(request)
          : textResponse(
              421,
              "Host name not allowed. Open this page by its IP address, or set agent.pageUrl.",
            );
        return { ...reply, headers: { ...headers, ...reply.headers } };
      },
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
  "Not found. Available paths: /, /stacks/<name>, /commits/<id>, /edits, /fleet, /search, /events and /status.json.",
);

function notFound(visit: Visit): Reply {
  const message = "No page has this address. Check its path and its parameters.";
  return wantsHtml(visit) ? errorReply(visit, 404, message) : NOT_FOUND;
}

const PAGE_PATHS: readonly string[] = [
  "/",
  "/stacks",
  "/stacks/:stack",
  "/search",
  "/graph",
  "/commits/:commit",
  "/edits",
  "/fleet",
];

/** Every route of the page. */
export function listRoutes(
  hubs: EventHubPool,
  { actions, answerReadiness, assets, now, queries, view }: PageOptions,
  logins: Logins | undefined,
): readonly RouteEntry[] {
  const lookups = new PageLookups(now);
  return [
    ...(logins ? [...listLoginRoutes(logins), ...listCommandLoginRoutes(logins)] : []),
    ...(queries ? listQueryRoutes(queries) : []),
    ...(logins && actions ? listActionRoutes(actions) : []),
    ...(logins && answerReadiness
      ? [{ method: "GET", path: "/readyz", needs: "nothing", handle: answerReadiness } as const]
      : []),
    // A stack that the visitor may not see is missing from their document.
    ...PAGE_PATHS.map(
      (path): RouteEntry => ({
        method: "GET",
        path,
        needs: "login",
        hasButtons: true,
        handle: async (visit) => showPage(visit, hubs, lookups),
      }),
    ),
    {
      method: "GET",
      path: "/events",
      needs: "login",
      // Another replica may have served the page, so the stream finds the buttons itself.
      hasButtons: true,
      stackOf({ query }) {
        const route = parseStreamedRoute(query);
        return route && "name" in route ? route.name : undefined;
      },
      handle: async (visit) => streamPage(visit, hubs, lookups),
    },
    {
      method: "GET",
      path: "/status.json",
      needs: "login",
      handle: (visit) => showStatuses(visit, view),
    },
    ...objectRoutes(),
    ...[...assets].map(
      ([path, asset]): RouteEntry => ({
        method: "GET",
        path,
        needs: "nothing",
        handle: () => ({ status: 200, ...asset }),
      }),
    ),
  ];
}

/** An empty list reads as "all in sync", so it is no answer while a stack may still have unknown children. */
function showStatuses({ visitor }: Visit, view: LiveView): Reply {
  const stacks = visitor.read().stacks.map(({ status }) => status);
  const isStarting =
    stacks.length === 0 &&
    view.read().stacks.some(({ lastPassAt, status }) => !lastPassAt && !status.parent);
  return isStarting
    ? jsonResponse(503, { message: "The agent has not found all its stacks yet." })
    : jsonResponse(200, { stacks });
}

async function showPage(visit: Visit, hubs: EventHubPool, lookups: PageLookups): Promise<Reply> {
  const { request, query, visitor, nowMs } = visit;
  const route = parseRoute(request.path, query);
  if (route === undefined) return notFound(visit);
  if (showsGraph(route)) await loadLayoutLibrary();
  // A frame is one version of the page. Its hub sends each new one to the open browsers.
  const frame = hubs.open(route, await lookups.extend(visitor, route)).current();
  const body = renderDocument(frame, nowMs, visitor.user);
  return { status: frame.isFound ? 200 : 404, contentType: HTML_TYPE, body };
}

/** The route whose path and query are in the parameter `page`. */
function parseStreamedRoute(query: URLSearchParams): LiveRoute | undefined {
  return parseLiveRoute(query.get("page") ?? "/");
}

async function streamPage(visit: Visit, hubs: EventHubPool, lookups: PageLookups): Promise<Reply> {
  const route = parseStreamedRoute(visit.query);
  if (route === undefined) return NOT_FOUND;
  if (route.kind === "object") {
    return hubs.stream(visit.request, route, await lookups.followObject(visit, route));
  }
  if (showsGraph(route)) await loadLayoutLibrary();
  return hubs.stream(visit.request, route, await lookups.extend(visit.visitor, route));
}

const WILDCARD_HOSTS: readonly string[] = ["0.0.0.0", "[::]"];

/**
 * Whether a Host header is loopback, the listen address or that of `url`. This prevents DNS rebinding, where
 * another site points its own name at our address. An IP address cannot be rebound, so a wildcard
 * listener accepts any IP address. Ports are not compared, because a port-forward changes them.
 */
export function isAllowedHost(header: string, listen: ListenAddress, url?: string): boolean {
  const match = /^(\[[0-9a-f:.]+\]|[a-z0-9.-]+)(?::\d{1,5})?$/i.exec(header);
  const host = match?.[1]?.toLowerCase();
  if (host === undefined) return false;
  if (url !== undefined && host === URL.parse(url)?.hostname) return true;
  const listenHost = listen.host.includes(":") ? `[${listen.host}]` : listen.host;
  if (isLoopback(host) || host === listenHost.toLowerCase()) return true;
  return (
    WILDCARD_HOSTS.includes(listenHost) &&
    (host.startsWith("[") || /^\d{1,3}(?:\.\d{1,3}){3}$/.test(host))
  );
}
