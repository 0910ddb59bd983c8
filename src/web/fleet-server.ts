import { SourceError } from "../core/model/base/errors.ts";
import type { OutputMask } from "../core/model/masking/output-mask.ts";
import type { FleetDocument } from "../core/report/fleet/fleet.ts";
import { summarizeFleet } from "../core/report/fleet/tables.ts";
import type { ClockPort } from "../ports/clock-port.ts";
import { readPageAssets } from "./assets.ts";
import { element } from "./html/node.ts";
import type { RunningServer } from "./http/listener.ts";
import { jsonResponse, textResponse, type WebResponse } from "./http/response.ts";
import { startServer } from "./http/server.ts";
import { isAllowedHost, PAGE_HEADERS } from "./page-server.ts";
import { renderDocument } from "./views/document.ts";
import { renderFleet } from "./views/fleet.ts";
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
    const main = element("main", { id: "main", tabindex: "-1" }, renderFleet(document));
    const body = renderDocument({ ...page, main }, clock.now());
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
