import { statusLink, utcText } from "../html/elements.ts";
import { iconSprite } from "../html/icon.ts";
import { element, type PageNode } from "../html/node.ts";
import { renderHtml } from "../html/serializer.ts";
import type { Page } from "./page.ts";

/**
 * Renders a frame (a version of the page) as a whole HTML document. It works without JavaScript;
 * the script adds the text filter, dependency lines and, if there is an `id`, live updates.
 */
export function renderDocument(
  { id, title, cluster, main }: Omit<Page, "isFound"> & { readonly id?: string },
  nowMs: number,
  user?: string,
): string {
  const html = element(
    "html",
    { lang: "en" },
    renderHead(title),
    element(
      "body",
      { "data-frame": id, "data-now": String(nowMs) },
      element("a", { class: "skip", href: "#main" }, "Skip to the stacks"),
      iconSprite(),
      renderBanner(cluster, nowMs, user),
      main,
      element(
        "footer",
        {},
        element(
          "p",
          {},
          user === undefined && cluster !== "" ? "This page is read-only. " : "",
          "To change the cluster, commit to Git. ",
        ),
        statusLink(),
      ),
    ),
  );
  return `<!doctype html>\n${renderHtml(html, nowMs)}\n`;
}

function renderHead(title: string): PageNode {
  return element(
    "head",
    {},
    element("meta", { charset: "utf-8" }),
    element("title", {}, title),
    element("meta", { name: "viewport", content: "width=device-width, initial-scale=1" }),
    element("meta", { name: "color-scheme", content: "light dark" }),
    element("link", { rel: "icon", type: "image/svg+xml", href: "/assets/icon.svg" }),
    element("link", { rel: "stylesheet", href: "/assets/page.css" }),
    element("script", { type: "module", src: "/assets/web/page/page.js" }),
  );
}

function renderBanner(cluster: string, nowMs: number, user: string | undefined): PageNode {
  return element(
    "header",
    { class: "banner" },
    element(
      "div",
      { class: "brand" },
      element("img", { src: "/assets/icon.svg", alt: "", width: "22", height: "22" }),
      element("h1", {}, "Lockstep"),
      cluster === "" ? undefined : element("span", { class: "cluster" }, `cluster ${cluster}`),
    ),
    element(
      "p",
      // `still` means not updating. The script changes it to `live` once it has connected.
      { id: "connection", class: "connection", role: "status", "data-connection": "still" },
      `As of ${utcText(nowMs)}; reload to update`,
    ),
    user &&
      element(
        "form",
        { class: "user", method: "post", action: "/logout" },
        element("span", {}, user),
        element("button", {}, "Log out"),
      ),
  );
}
