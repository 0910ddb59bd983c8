import { hint } from "../html/elements.ts";
import { html } from "../html/tags.ts";
import { jsonResponse, type WebResponse } from "../http/response.ts";
import type { Visit } from "../http/route-table.ts";
import { errorReply, htmlReply, wantsHtml } from "../views/reply.ts";
import type { Logins } from "./logins.ts";

/** The visitor's name and groups, exactly as RBAC is asked about them. */
export async function showMe(visit: Visit, logins: Logins): Promise<WebResponse> {
  const identity = await logins.identify(visit.request);
  if (identity === undefined) return errorReply(visit, 401, "Your session has ended.");
  const { username, groups, warning } = identity;
  if (!wantsHtml(visit)) return jsonResponse(200, { username, groups, warning });
  const content = html.section(
    { class: "form" },
    html.h2({ class: "title" }, "Your login"),
    warning && html.p({ class: "problem", role: "alert" }, `Warning: ${warning}`),
    html.p("You are ", html.code(username), groups.length > 0 ? ", in these groups:" : "."),
    groups.length > 0 && html.ul(groups.map((group) => html.li(html.code(group)))),
    hint("A role binding must name you or one of your groups. To get a new group, log in again."),
    html.p(html.a({ href: "/" }, "All stacks")),
  );
  return htmlReply(visit, { title: "Your login" }, content);
}
