import type { Writable } from "node:stream";
import { setTimeout as delay } from "node:timers/promises";
import { dequal } from "dequal";
import type { LiveView } from "../../agent/manager/live-view.ts";
import { AgentError, ClusterError } from "../../core/model/base/errors.ts";
import { memoize } from "../../core/model/base/memoize.ts";
import type { PageStack } from "../../core/report/page-document.ts";
import type { WebResponse } from "../http/response.ts";
import type { Reply, Right, RouteEntry, Visit, Visitor } from "../http/route-table.ts";
import type { Request } from "../http/server.ts";
import { errorReply, wantsHtml } from "../views/reply.ts";
import { showLogin } from "./login-routes.ts";
import type { Logins } from "./logins.ts";

const STREAMS_PER_USER_MAX = 20;
const RETRY_SECONDS = 5;

/** Gets a request's route and arguments, and calls the handler only for a visitor with its rights. */
export type RouteGuard = (route: RouteEntry, visit: Omit<Visit, "visitor">) => Promise<Reply>;

/** Without `agent.auth`, everyone sees every stack, and may do nothing else. The demo also shows logs and manifests. */
export function guardWithoutLogin(view: LiveView, isDemo = false): RouteGuard {
  const visitor = anonymous(isDemo ? withAllLogs(view) : view, (right) =>
    right.kind === "stack" ? right.verb === "get" : isDemo,
  );
  return async (route, target) => {
    const visit = { ...target, visitor };
    return (await findDenial(route, visit)) ?? route.handle(visit);
  };
}

function withAllLogs(view: LiveView): LiveView {
  const allowLogs = memoize((stack: PageStack): PageStack => ({ ...stack, logNamespaces: [""] }));
  return {
    read() {
      const document = view.read();
      return { ...document, stacks: document.stacks.map((each) => allowLogs(each)) };
    },
    watch: (onChange) => view.watch(onChange),
  };
}

function anonymous(
  view: Pick<LiveView, "read" | "watch">,
  may: (right: Right) => boolean,
): Visitor {
  return {
    read: () => view.read(),
    watch: (onChange) => view.watch(onChange),
    user: undefined,
    key: "",
    conceal: (text) => text,
    concealData: (data) => data,
    may: async (right) => may(right),
    refresh: async () => undefined,
  };
}

/** Sees no stack, and has no right. */
export const LOGGED_OUT_VISITOR = anonymous(
  { read: () => ({ cluster: "", stacks: [] }), watch: () => () => undefined },
  () => false,
);

export function guardWithLogin(logins: Logins, checkMs: number): RouteGuard {
  const streams = new Map<Writable, string>();
  async function serve(route: RouteEntry, stranger: Visit): Promise<Reply> {
    const { request } = stranger;
    if (isForged(request, logins.options.url)) {
      return errorReply(stranger, 403, "A request with a cookie must come from this page.");
    }
    if (route.needs === "nothing") return route.handle(stranger);
    const identity = await logins.identify(request);
    if (identity === undefined) return askForLogin(route, stranger, logins);
    const visitor = logins.viewOf(identity);
    const visit = { ...stranger, visitor };
    const stack = route.stackOf?.(visit) ?? visit.params["stack"];
    // Asking for the stack itself first makes a link to it work as soon as the right is granted.
    if (stack !== undefined) await visitor.may({ kind: "stack", verb: "get", stack });
    await visitor.refresh();
    const denial = await findDenial(route, visit);
    if (denial !== undefined) return denial;
    if (route.hasButtons === true) await visitor.refreshVerbs(stack);
    const reply = await route.handle(visit);
    if (!("open" in reply)) return reply;
    const ownStreams = [...streams.values()].filter((user) => user === visitor.user);
    if (ownStreams.length >= STREAMS_PER_USER_MAX) {
      return errorReply(visit, 429, "You have too many open pages. Close another tab and retry.");
    }
    const { needs = [] } = reply;
    async function isStillAllowed(): Promise<boolean> {
      const [current] = await Promise.all([logins.identify(request), visitor.refresh()]);
      if (route.hasButtons === true) await visitor.refreshVerbs(stack);
      // The stream's rights are those of its first identity, whose groups may have changed.
      return dequal(current, identity) && (await findDenial(route, visit, needs)) === undefined;
    }
    return {
      ...reply,
      open(body) {
        streams.set(body, visitor.user);
        body.on("close", () => streams.delete(body));
        void closeUnless(isStillAllowed, body, checkMs);
        reply.open(body);
      },
    };
  }
  return async (route, target) => {
    const stranger = { ...target, visitor: LOGGED_OUT_VISITOR };
    return serve(route, stranger).catch((error: unknown) => {
      if (!(error instanceof AgentError)) throw error;
      // The message may name any stack, and the visitor may be anyone.
      logins.options.log.warn(`the page cannot answer: ${error.message}`, { code: error.code });
      return explainOutage(stranger, error);
    });
  };
}

/** A browser loads the page again by itself, but must not repeat an action. */
function explainOutage(visit: Visit, error: AgentError): WebResponse {
  const service = error instanceof ClusterError ? "Kubernetes" : "The repository";
  const cause = ["unreachable", "throttled", "timed-out"].includes(error.code)
    ? `${service} does not answer.`
    : `Lockstep's request failed (${error.code}). Tell its administrator if this lasts.`;
  if (visit.request.method !== "GET" || !wantsHtml(visit)) return errorReply(visit, 503, cause);
  const headers = { Refresh: String(RETRY_SECONDS) };
  return { ...errorReply(visit, 503, `${cause} Retrying.`), headers };
}

async function closeUnless(
  check: () => Promise<boolean>,
  body: Writable,
  checkMs: number,
): Promise<void> {
  async function pause(): Promise<boolean> {
    return delay(checkMs, false, { ref: false });
  }
  do await pause();
  while (!body.destroyed && (await Promise.race([check().catch(() => false), pause()])));
  body.destroy();
}

async function findDenial(
  { needs }: RouteEntry,
  visit: Visit,
  more: readonly Right[] = [],
): Promise<WebResponse | undefined> {
  for (const right of [...(typeof needs === "string" ? [] : needs(visit)), ...more]) {
    if (!(await visit.visitor.may(right))) return denyRight(visit, right);
  }
  return undefined;
}

/** The reply is the same whether or not the stack exists. */
export function denyRight(visit: Visit, right: Right): WebResponse {
  const { user } = visit.visitor;
  if (user === undefined) {
    return errorReply(visit, 403, "This needs a login, which agent.auth turns on.");
  }
  if (right.kind === "object") return errorReply(visit, 403, `${user} may not get ${right.id}.`);
  if (right.kind === "log") {
    return errorReply(visit, 403, `${user} may not get pods/log in namespace ${right.namespace}.`);
  }
  const { stack, verb } = right;
  const isRead = verb === "get" && visit.request.method === "GET";
  if (isRead) return errorReply(visit, 404, "No such stack.");
  const message = `${user} lacks the verb ${verb} on stack ${stack}, or on one below it, now or after the action.`;
  return errorReply(visit, 403, message);
}

function askForLogin({ formOf }: RouteEntry, visit: Visit, logins: Logins): WebResponse {
  const { method, path, query } = visit.request;
  const next = method === "GET" ? `${path}?${query.toString()}`.replace(/\?$/, "") : "/";
  const advice = "Send a valid Kubernetes token as a bearer token, or log in at /login.";
  const problem =
    formOf && "Nothing was done, because you are logged out. Log in to return to the form.";
  const reply = wantsHtml(visit)
    ? showLogin(visit, logins, formOf?.(visit) ?? next, problem)
    : errorReply(visit, 401, advice);
  return { ...reply, headers: { "WWW-Authenticate": 'Bearer realm="lockstep"' } };
}

/** Whether a browser may have sent a POST for another site. It never adds a bearer token by itself. */
function isForged({ method, headers }: Request, pageUrl: string | undefined): boolean {
  if (method === "GET" || /^Bearer /i.test(headers.authorization ?? "")) return false;
  const { origin, host, cookie, "sec-fetch-site": site } = headers;
  if (site !== undefined && site !== "same-origin") return true;
  if (origin === undefined) return site === undefined && cookie !== undefined;
  return ![`http://${host}`, `https://${host}`, pageUrl].includes(origin);
}
