import { STATUS_CODES } from "node:http";
import { type ElementContent, element } from "../html/node.ts";
import { html } from "../html/tags.ts";
import { jsonResponse, type WebResponse } from "../http/response.ts";
import type { Visit } from "../http/route-table.ts";
import { renderDocument } from "./document.ts";
import { renderNavigation } from "./navigation.ts";

export const HTML_TYPE = "text/html; charset=utf-8";

export function wantsHtml({ request }: Visit): boolean {
  return request.headers.accept?.includes("text/html") === true;
}

/** A page for a browser, and JSON for a program. */
export function errorReply(visit: Visit, status: number, message: string): WebResponse {
  if (!wantsHtml(visit)) return jsonResponse(status, { message });
  const title = STATUS_CODES[status] ?? "Error";
  const home = html.p(html.a({ href: "/" }, "All stacks"));
  const content = [html.h2(title), html.p(message), home];
  return htmlReply(visit, { title, status }, html.section({ class: "empty" }, content));
}

/** A page without live updates. */
export function htmlReply(
  { visitor, nowMs }: Pick<Visit, "visitor" | "nowMs">,
  { title, status = 200 }: { readonly title: string; readonly status?: number },
  ...content: readonly ElementContent[]
): WebResponse {
  const main = element("main", { id: "main", tabindex: "-1" }, content);
  const document = visitor.read();
  // A visitor who has not logged in is not even told the cluster's name.
  const navigation = document.cluster === "" ? undefined : renderNavigation(document);
  const page = { title: `${title} – Lockstep`, cluster: document.cluster, navigation, main };
  return { status, contentType: HTML_TYPE, body: renderDocument(page, nowMs, visitor.user) };
}
