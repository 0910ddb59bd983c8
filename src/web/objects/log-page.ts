import type { Writable } from "node:stream";
import { pipeline } from "node:stream/promises";
import { countText, durationText } from "../../core/model/base/text.ts";
import { LOG_LIMITS, shareOfLog } from "../../core/report/inspection.ts";
import { hint, scrollRegion } from "../html/elements.ts";
import { html } from "../html/tags.ts";
import { textResponse } from "../http/response.ts";
import type { Reply, Visit } from "../http/route-table.ts";
import { explainLogDenial, findObject, notFound, showTab } from "./frame.ts";
import { chooseSources, type LogChoice, logChoiceOf, renderLogForm } from "./log-choice.ts";
import { filterLog, type LogBatches, printLog, renderLog } from "./log-lines.ts";

const OPEN_MAX = { logs: 50, containers: 200 };
/** Proxies close a silent connection, commonly after a minute. */
const KEEP_ALIVE_MS = 20_000;
/** The element of the page into which the lines are streamed. */
const LOG_START = '<div class="log-lines">';

/** The responses that stream a log, each with its number of containers. */
export type OpenLogs = Map<Writable, number>;

/** Streams a page whose log grows while it loads, so that following needs no script. Or streams a file. */
export async function showLog(visit: Visit, openLogs: OpenLogs): Promise<Reply> {
  const found = await findObject(visit);
  if (found?.inspection === undefined) return notFound(visit);
  const { inspection, pods } = found;
  const choice = logChoiceOf(visit.query);
  const { sources, matchCount, denied } = await chooseSources(visit, pods, choice);
  const form = renderLogForm(found, choice);
  const denial = denied && explainLogDenial(visit, "Logs", denied);
  if (sources.length === 0) {
    if (denial) return { ...showTab(visit, found, "Logs", denial), status: 403 };
    const text = choice.isPrevious
      ? "No such container has restarted, so there is no previous run."
      : "There is no such container. Its pod may have been replaced.";
    return { ...showTab(visit, found, "Logs", form, hint(text)), status: 404 };
  }
  const containerCount = [...openLogs.values()].reduce((sum, each) => sum + each, sources.length);
  if (openLogs.size >= OPEN_MAX.logs || containerCount > OPEN_MAX.containers) {
    return textResponse(503, "Too many logs are open. Close one and retry.");
  }
  const scope = describeScope(choice, sources.length, matchCount);
  const region = scrollRegion({ class: "log" }, "Log", html.div({ class: "log-lines" }));
  const page = showTab(visit, found, "Logs", form, hint(scope), denial, region);
  const split = page.body.indexOf(LOG_START) + LOG_START.length;
  const { isPrevious, isFollowed, isDownload, filter } = choice;
  async function* write(entries: LogBatches): AsyncIterable<string> {
    const log = filterLog(entries, filter);
    yield isDownload ? `# ${scope}\n` : page.body.slice(0, split);
    yield* isDownload ? printLog(log) : renderLog(log, sources);
    if (!isDownload) yield page.body.slice(split);
  }
  const fileName = (choice.pod || found.object.id).replaceAll(/^.*\/|[^\w.-]/g, "");
  return {
    contentType: isDownload ? "text/plain; charset=utf-8" : page.contentType,
    headers: isDownload ? { "Content-Disposition": `attachment; filename="${fileName}.log"` } : {},
    needs: sources.map(({ namespace, pod }) => ({ kind: "log", namespace, pod })),
    open(body) {
      const reading = inspection.readLog({ sources, isPrevious, isFollowed });
      const deadline = setTimeout(() => reading.stop(), LOG_LIMITS.durationMs).unref();
      const keepAlive = setInterval(
        () => isFollowed && body.writable && body.write("<!---->"),
        KEEP_ALIVE_MS,
      ).unref();
      openLogs.set(body, sources.length);
      body.on("close", () => {
        openLogs.delete(body);
        clearTimeout(deadline);
        clearInterval(keepAlive);
        reading.stop();
      });
      // If the pipeline fails, as when the visitor has left, it closes the response.
      pipeline(write(reading.entries), body).catch(() => undefined);
    },
  };
}

function describeScope(choice: LogChoice, count: number, matchCount: number): string {
  const containers =
    count < matchCount
      ? `${count} of ${matchCount} containers (failing pods first; choose a pod for the others)`
      : countText(count, "container");
  return [
    `The last ${shareOfLog(count).lines} lines of `,
    choice.isPrevious ? "the previous run of " : "",
    count > 1 ? "each of " : "",
    containers,
    choice.filter === "" ? "" : ", filtered",
    choice.isFollowed ? `, followed for up to ${durationText(LOG_LIMITS.durationMs)}.` : ".",
  ].join("");
}
