import type { Writable } from "node:stream";
import { pipeline } from "node:stream/promises";
import { durationText, escapeInvisibleCharacters } from "../../core/model/base/text.ts";
import { type Inspection, LOG_LIMITS, type LogRequest } from "../../core/report/inspection.ts";
import { hint, scrollRegion } from "../html/elements.ts";
import { escapeHtml } from "../html/serializer.ts";
import { html } from "../html/tags.ts";
import { textResponse } from "../http/response.ts";
import { onStack, type Reply, type RouteEntry, type Visit } from "../http/route-table.ts";
import { htmlReply } from "../views/reply.ts";
import {
  explainReadError,
  findObject,
  notFound,
  renderLogLinks,
  renderTrail,
  showObject,
} from "./object-page.ts";

const OPEN_LOGS_MAX = 50;
/** Proxies close a silent connection, commonly after a minute. */
const KEEP_ALIVE_MS = 20_000;
/** The element of the log's page into which the lines are streamed. */
const LOG_START = '<div class="log-lines">';

/** The routes of an object's page and of its containers' logs. */
export function objectRoutes(): readonly RouteEntry[] {
  const openLogs = new Set<Writable>();
  return [
    { method: "GET", path: "/stacks/:stack/object", needs: onStack("get"), handle: showObject },
    {
      method: "GET",
      path: "/stacks/:stack/log",
      needs(route) {
        const { namespace, pod } = logRequestOf(route.query);
        return [...onStack("get")(route), { kind: "log", namespace, pod }];
      },
      handle: (visit) => showLog(visit, openLogs),
    },
  ];
}

function logRequestOf(query: URLSearchParams): LogRequest {
  const [namespace = "", pod = "", container = ""] = ["namespace", "pod", "container"].map(
    (key) => query.get(key) ?? "",
  );
  return {
    namespace,
    pod,
    container,
    isPrevious: query.has("previous"),
    isFollowed: query.has("follow"),
  };
}

/** Streams a page whose log grows while it loads, so that following needs no script. */
function showLog(visit: Visit, openLogs: Set<Writable>): Reply {
  const request = logRequestOf(visit.query);
  const { namespace, pod, container: name, isPrevious, isFollowed } = request;
  const { object, inspection } = findObject(visit) ?? {};
  const container = inspection?.groups
    .flatMap(({ pods }) => pods)
    .find((each) => each.name === pod && each.namespace === namespace)
    ?.containers.find((each) => each.name === name);
  if (!object || !inspection || !container) return notFound(visit, "container");
  if (openLogs.size >= OPEN_LOGS_MAX) {
    return textResponse(503, "Too many logs are open. Close one and retry.");
  }
  const title = `${isPrevious ? "Previous log" : "Log"} of ${name} in ${pod}`;
  const query = new URLSearchParams({ id: object.id, namespace, pod, container: name });
  const following = isFollowed ? `, followed for up to ${durationText(LOG_LIMITS.durationMs)}` : "";
  const page = htmlReply(
    visit,
    { title },
    renderTrail(visit, object.id),
    html.h2({ class: "title" }, title),
    renderLogLinks(`?${query.toString()}`, container.restarts > 0),
    hint(`The last ${LOG_LIMITS.lines} lines${following}.`),
    scrollRegion({ class: "text log" }, "Log", html.div({ class: "log-lines" })),
  );
  const split = page.body.indexOf(LOG_START) + LOG_START.length;
  return {
    contentType: page.contentType,
    open(body) {
      const log = inspection.readLog(request);
      const deadline = setTimeout(() => log.stop(), LOG_LIMITS.durationMs).unref();
      const keepAlive = setInterval(
        () => body.writable && body.write("<!---->"),
        KEEP_ALIVE_MS,
      ).unref();
      openLogs.add(body);
      body.on("close", () => {
        openLogs.delete(body);
        clearTimeout(deadline);
        clearInterval(keepAlive);
        log.stop();
      });
      body.write(page.body.slice(0, split));
      // The pipeline fails only if the visitor has left, and then closes the response.
      pipeline(renderLog(log.lines, page.body.slice(split)), body).catch(() => undefined);
    },
  };
}

async function* renderLog(
  lines: ReturnType<Inspection["readLog"]>["lines"],
  rest: string,
): AsyncIterable<string> {
  let end = "End of the log.";
  try {
    for await (const batch of lines) yield batch.map(renderLine).join("");
  } catch (error) {
    const isStopped = error instanceof Error && error.name === "AbortError";
    end = isStopped ? "Time is up. Reload to continue." : explainReadError(error, "get pods/log");
  }
  yield `<p class="hint">${escapeHtml(end)}</p>${rest}`;
}

function renderLine(line: string): string {
  // oxlint-disable-next-line no-control-regex -- removes the colour codes that many programs write
  const plain = line.replaceAll(/\u001B\[[\d;]*m|\r$/g, "").replaceAll("\t", "    ");
  return `<code>${escapeHtml(escapeInvisibleCharacters(plain)) || " "}</code>`;
}
