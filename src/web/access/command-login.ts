import { z } from "zod";
import { formatTime, timeText } from "../../core/model/base/time.ts";
import { parseJson } from "../../core/model/object/json.ts";
import { hint } from "../html/elements.ts";
import { html } from "../html/tags.ts";
import { jsonResponse, redirect, type WebResponse } from "../http/response.ts";
import type { RouteEntry, Visit } from "../http/route-table.ts";
import { errorReply, htmlReply } from "../views/reply.ts";
import { showLogin } from "./login-routes.ts";
import type { Logins } from "./logins.ts";

const flowSchema = z.object({
  port: z.string().regex(/^[1-9]\d{0,4}$/),
  state: z.string().regex(/^[\w-]{16,64}$/),
  challenge: z.string().regex(/^[\w-]{43}$/),
});
type Flow = z.output<typeof flowSchema>;

const exchangeSchema = z.object({ code: z.string().max(200), verifier: z.string().max(200) });

const CONFIRM_PATH = "/login/cli/confirm";

/**
 * `lockstep login`, after RFC 8252. The browser takes a code to its own machine's loopback, so a
 * link from someone else gives them nothing. The code works once, and only with the command's verifier.
 */
export function listCommandLoginRoutes(logins: Logins): readonly RouteEntry[] {
  function route(method: "GET" | "POST", path: string, step: typeof begin): RouteEntry {
    return {
      method,
      path,
      needs: "nothing",
      async handle(visit) {
        const flow = flowSchema.safeParse(Object.fromEntries(visit.query)).data;
        return flow === undefined
          ? errorReply(visit, 400, "This link is incomplete. Run lockstep login again.")
          : step(visit, flow, logins);
      },
    };
  }
  return [
    route("GET", "/login/cli", begin),
    route("GET", CONFIRM_PATH, ask),
    route("POST", CONFIRM_PATH, grant),
    {
      method: "POST",
      path: "/login/cli/token",
      needs: "nothing",
      handle: async (visit) => exchange(visit, logins),
    },
  ];
}

function confirmPath(flow: Flow): string {
  return `${CONFIRM_PATH}?${new URLSearchParams(flow).toString()}`;
}

/** A command's session ends with the browser's, so a provider is asked for a new one. */
async function begin(_: Visit, flow: Flow, logins: Logins): Promise<WebResponse> {
  const { provider, url = "" } = logins.options;
  const next = confirmPath(flow);
  return redirect(
    provider ? `${url}/login/oidc?${new URLSearchParams({ next }).toString()}` : next,
  );
}

async function ask(visit: Visit, flow: Flow, logins: Logins): Promise<WebResponse> {
  const login = await logins.findSession(visit.request);
  if (login === undefined) return showLogin(visit, logins, confirmPath(flow));
  const form = html.form(
    { class: "form", method: "post", action: confirmPath(flow) },
    html.h2({ class: "title" }, "Log in on the command line"),
    html.p(
      "The command on this machine will act as ",
      html.strong(login.identity.username),
      `, until ${timeText(formatTime(login.endsAtMs))}.`,
    ),
    hint("Go on only if you have just run ", html.code("lockstep login"), " yourself."),
    html.button({ class: "button primary" }, "Log in the command"),
  );
  return htmlReply(visit, { title: "Log in on the command line" }, form);
}

async function grant(visit: Visit, flow: Flow, logins: Logins): Promise<WebResponse> {
  const login = await logins.findSession(visit.request);
  if (login === undefined) return showLogin(visit, logins, confirmPath(flow));
  const code = await logins.issueCode(login, flow.challenge);
  const query = new URLSearchParams({ code, state: flow.state });
  const content = html.section(
    { class: "empty" },
    html.h2("Returning to the command"),
    html.p("If nothing happens, run lockstep login again. Give this page's address to nobody."),
  );
  // The page's `form-action` would block a redirect to another origin.
  const headers = { Refresh: `0; url=http://127.0.0.1:${flow.port}/?${query.toString()}` };
  return { ...htmlReply(visit, { title: "Logging in" }, content), headers };
}

async function exchange(visit: Visit, logins: Logins): Promise<WebResponse> {
  const { data } = exchangeSchema.safeParse(parseJson(visit.request.body));
  // Without a code, the command only asks whether it can log in here.
  if (data === undefined) return jsonResponse(200, {});
  const session = await logins.redeemCode(data.code, data.verifier);
  if (session === undefined) {
    return errorReply(visit, 400, "The login's code is wrong, used or expired. Log in again.");
  }
  const { token, identity, endsAtMs } = session;
  return jsonResponse(200, { token, user: identity.username, until: formatTime(endsAtMs) });
}
