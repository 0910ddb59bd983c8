import { SourceError } from "../../core/model/base/errors.ts";
import type { IdentityProvider } from "../../ports/login-ports.ts";
import { hint } from "../html/elements.ts";
import { html } from "../html/tags.ts";
import { jsonResponse, redirect, type WebResponse } from "../http/response.ts";
import type { RouteEntry, Visit } from "../http/route-table.ts";
import { htmlReply } from "../views/reply.ts";
import type { Logins } from "./logins.ts";
import { showMe } from "./me.ts";

/** How long a user may take at the OpenID provider. */
const FLOW_MS = 10 * 60_000;

function route(method: "GET" | "POST", path: string, handle: RouteEntry["handle"]): RouteEntry {
  return { method, path, needs: "nothing", handle };
}

export function listLoginRoutes(logins: Logins): readonly RouteEntry[] {
  const { provider } = logins.options;
  return [
    route("GET", "/login", (visit) => ({ ...showLogin(visit, logins, "/"), status: 200 })),
    route("POST", "/login", async (visit) => {
      const form = new URLSearchParams(visit.request.body);
      const next = localPath(form.get("next"));
      const login = await logins.reviewToken(form.get("token")?.trim() ?? "");
      return login === undefined
        ? showLogin(visit, logins, next, "The cluster does not accept this token for this page.")
        : redirect(next, await logins.beginSession(login));
    }),
    route("POST", "/logout", async ({ request }) => {
      const cookie = await logins.endSession(request);
      const isCommand = request.headers.authorization !== undefined;
      return isCommand ? jsonResponse(200, {}) : redirect("/login", cookie);
    }),
    { method: "GET", path: "/me", needs: "login", handle: async (visit) => showMe(visit, logins) },
    ...(provider === undefined
      ? []
      : [
          route("GET", "/login/oidc", withProvider(beginFlow, logins, provider)),
          route("GET", "/login/callback", withProvider(finishFlow, logins, provider)),
        ]),
  ];
}

function withProvider(step: typeof beginFlow, logins: Logins, provider: IdentityProvider) {
  return async (visit: Visit): Promise<WebResponse> =>
    step(visit, logins, provider).catch((error: unknown) => {
      if (!(error instanceof SourceError)) throw error;
      logins.options.log.warn(`a login failed: ${error.message}`);
      return showLogin(visit, logins, "/", `The login failed: ${error.message}`);
    });
}

async function beginFlow(
  { query }: Visit,
  logins: Logins,
  provider: IdentityProvider,
): Promise<WebResponse> {
  const { url, secret } = await provider.begin();
  const next = Buffer.from(localPath(query.get("next"))).toString("base64url");
  return redirect(url, logins.cookie("login", `${secret}.${next}`, FLOW_MS));
}

async function finishFlow(
  visit: Visit,
  logins: Logins,
  provider: IdentityProvider,
): Promise<WebResponse> {
  const [secret = "", next = ""] = logins.readCookie(visit.request, "login").split(".");
  if (secret === "") {
    return showLogin(visit, logins, "/", "The login took too long, or began at another address.");
  }
  const login = await provider.finish(visit.query, secret);
  const cookie = await logins.beginSession(login, logins.options.config.oidc?.sessionLength);
  return redirect(localPath(Buffer.from(next, "base64url").toString()), cookie);
}

/** Keeps a login from ending at another site. A cookie carries the path, so a long query is dropped. */
function localPath(address: string | null): string {
  const candidates = [address ?? "", address?.split("?")[0] ?? ""];
  return candidates.find((each) => /^\/(?![/\\])[!-~]{0,2000}$/.test(each)) ?? "/";
}

/** The login page, with status 401. @param next The path to open afterwards. */
export function showLogin(
  visit: Visit,
  logins: Logins,
  next: string,
  problem?: string,
): WebResponse {
  const { config, provider, url = "", view } = logins.options;
  const [audience] = config.audiences;
  const command = `kubectl create token <account>${audience ? ` --audience ${audience}` : ""}`;
  const href = `${url}/login/oidc?${new URLSearchParams({ next }).toString()}`;
  const form = html.form(
    { class: "form login", method: "post", action: "/login" },
    html.h2({ class: "title" }, `Log in to ${view.read().cluster}`),
    problem && html.p({ class: "problem", role: "alert" }, problem),
    provider && html.a({ class: "button primary", href }, "Log in with single sign-on"),
    html.input({ type: "hidden", name: "next", value: next }),
    html.label(
      provider ? "Or paste a Kubernetes token" : "Kubernetes token",
      html.input({ type: "password", name: "token", required: "", autocomplete: "off" }),
    ),
    hint("For example, from ", html.code(command), "."),
    html.button({ class: provider ? "button" : "button primary" }, "Log in with the token"),
  );
  return htmlReply(visit, { title: "Log in", status: 401 }, form);
}
