import { get } from "node:https";
import type { ClusterAddress } from "../../../simulator/src/api/credentials/kubeconfig.ts";
import { isJsonObject, objectAt, textAt } from "../../../src/core/model/object/json.ts";

/** A running watch. */
export interface WatchedLines {
  /** Resolves with the events in order when the watch ends: `ADDED a, DELETED b`. */
  readonly ended: Promise<string>;
  /** Resolves when the watch has started and delivered `count` events. */
  untilCount(count: number): Promise<void>;
}

/** Starts a watch. `path` includes the query. */
export function watchLines({ url, ca, token }: ClusterAddress, path: string): WatchedLines {
  const lines: string[] = [];
  const waiters: { readonly count: number; readonly done: () => void }[] = [];
  let hasStarted = false;
  function notifyWaiters(): void {
    for (const { count, done } of waiters) if (hasStarted && lines.length >= count) done();
  }
  const { hostname, port } = new URL(url);
  const headers = { authorization: `Bearer ${token}` };
  const ended = new Promise<string>((resolve, reject) => {
    const request = get({ host: hostname, port, path, headers, ca, agent: false }, (response) => {
      let partialLine = "";
      hasStarted = true;
      notifyWaiters();
      response.on("data", (chunk: Buffer) => {
        const completeLines = (partialLine + chunk.toString("utf8")).split("\n");
        partialLine = completeLines.pop() ?? "";
        lines.push(...completeLines.map(summarizeEvent));
        notifyWaiters();
      });
      response.on("end", () => resolve(lines.join(", ")));
      response.on("error", reject);
    });
    request.on("error", reject);
  });
  return {
    ended,
    untilCount: async (count) =>
      new Promise<void>((done) => {
        waiters.push({ count, done });
        notifyWaiters();
      }),
  };
}

/** Formats an event as `TYPE name`. The bookmark after the initial events has the name `end`. */
function summarizeEvent(line: string): string {
  const event: unknown = JSON.parse(line);
  if (!isJsonObject(event)) return "no event";
  const metadata = objectAt(event, "object", "metadata");
  const isEnd = textAt(metadata, "annotations", "k8s.io/initial-events-end") === "true";
  return `${textAt(event, "type") ?? ""} ${isEnd ? "end" : (textAt(metadata, "name") ?? "")}`;
}
