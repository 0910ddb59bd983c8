import { SourceError } from "../core/model/base/errors.ts";
import type { OutputMask } from "../core/model/masking/output-mask.ts";
import type { FleetDocument } from "../core/report/fleet/fleet.ts";
import { type FleetCell, summarizeFleet, tabulateFleet } from "../core/report/fleet/tables.ts";
import type { ClockPort } from "../ports/clock-port.ts";
import { readPageAssets } from "./assets.ts";
import { element, type PageNode } from "./html/node.ts";
import type { RunningServer } from "./http/listener.ts";
import { jsonResponse, textResponse, type WebResponse } from "./http/response.ts";
import { startServer } from "./http/server.ts";
import { isAllowedHost, PAGE_HEADERS } from "./page-server.ts";
import { GROUP_STYLES } from "./views/badge.ts";
import { renderDocument } from "./views/document.ts";
import { HTML_TYPE } from "./views/reply.ts";

/** Requests within this time share one read of the repository. */
const REUSE_MS = 5_000;

interface FleetOptions {
  /** @throws {SourceError} */
  readonly read: () => Promise<FleetDocument>;
  readonly mask: OutputMask;
  readonly clock: Pick<ClockPort, "now">;
}

/** Serves the page of `lockstep fleet --serve` on loopback. Throws `ListenError`. */
export async function startFleetServer(
  port: number,
  { read, mask, clock }: FleetOptions,
): Promise<RunningServer> {
  const listen = { host: "127.0.0.1", port };
  const assets = await readPageAssets();
  let latest: Promise<FleetDocument> | undefined;
  async function answer(path: string): Promise<WebResponse> {
    const asset = assets.get(path);
    if (asset !== undefined) return { status: 200, ...asset };
    if (path !== "/" && path !== "/status.json") {
      return textResponse(404, "Not found. Available paths: / and /status.json.");
    }
    latest ??= read().finally(() => setTimeout(() => (latest = undefined), REUSE_MS).unref());
    const document = mask.apply(await latest);
    if (path !== "/") return jsonResponse(200, document);
    const page = { title: `${summarizeFleet(document)} – Lockstep`, cluster: "" };
    const body = renderDocument({ ...page, main: renderFleet(document) }, clock.now());
    return { status: 200, contentType: HTML_TYPE, body };
  }
  return startServer({
    listen,
    key: "--port",
    async handle({ headers, path }) {
      const reply = isAllowedHost(headers.host ?? "", listen)
        ? await answer(path).catch((error: unknown) => {
            if (!(error instanceof SourceError)) throw error;
            return textResponse(502, mask.apply(`Cannot read the repository: ${error.message}`));
          })
        : textResponse(421, "Host name not allowed. Open this page by its IP address.");
      return { ...reply, headers: PAGE_HEADERS };
    },
  });
}

function renderFleet(document: FleetDocument): PageNode {
  const tables = tabulateFleet(document).map(({ title, columns, rows }) => {
    const headings = columns.map((each) => element("th", {}, each));
    const head = element("thead", {}, element("tr", {}, headings));
    const lines = rows.map((row) => element("tr", {}, row.map(renderCell)));
    const table = element("table", {}, head, element("tbody", {}, lines));
    // It scrolls on a narrow screen, so a keyboard must reach it.
    const attributes = { class: "fleet", "aria-label": title, tabindex: "0" };
    return element("section", attributes, element("h3", {}, title), table);
  });
  const heading = element("h2", {}, summarizeFleet(document));
  return element("main", { id: "main", tabindex: "-1" }, heading, tables);
}

function renderCell({ text, state, url }: FleetCell): PageNode {
  const tone = state === "unknown" ? "bad" : state && GROUP_STYLES[state].tone;
  const content = url === undefined ? text : element("a", { href: url, rel: "noreferrer" }, text);
  return element("td", { "data-tone": tone }, content);
}
