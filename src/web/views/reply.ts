import { type ElementContent, element } from "../html/node.ts";
import type { WebResponse } from "../http/response.ts";
import type { Visit } from "../http/route-table.ts";
import { renderDocument } from "./document.ts";

export const HTML_TYPE = "text/html; charset=utf-8";

/** A page without live updates. */
export function htmlReply(
  { visitor, nowMs }: Pick<Visit, "visitor" | "nowMs">,
  { title, status = 200 }: { readonly title: string; readonly status?: number },
  ...content: readonly ElementContent[]
): WebResponse {
  const main = element("main", { id: "main", tabindex: "-1" }, content);
  const page = { title: `${title} – Lockstep`, cluster: visitor.read().cluster, main };
  return { status, contentType: HTML_TYPE, body: renderDocument(page, nowMs, visitor.user) };
}
