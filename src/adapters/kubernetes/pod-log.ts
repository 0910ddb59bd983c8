import { StringDecoder } from "node:string_decoder";
import { LOG_LIMITS, type LogRequest } from "../../core/report/inspection.ts";
import { translateApiError } from "./http/api-errors.ts";
import type { ApiClient } from "./http/client.ts";
import { resourcePath } from "./resources/paths.ts";

const PODS = { group: "", version: "v1", plural: "pods", isNamespaced: true };

/** The rest of a longer line is dropped. */
const LINE_LENGTH_MAX = 16_384;

/** Reads a container's log, and yields the lines as they arrive. @throws {ClusterError} */
export async function* readPodLog(
  client: ApiClient,
  { namespace, pod, container, isPrevious, isFollowed }: LogRequest,
  signal: AbortSignal,
): AsyncIterable<readonly string[]> {
  const query = new URLSearchParams({
    container,
    previous: String(isPrevious),
    follow: String(isFollowed),
    tailLines: String(LOG_LIMITS.lines),
    limitBytes: String(LOG_LIMITS.bytes),
  });
  const path = `${resourcePath(PODS, { namespace, name: pod, subresource: "log" })}?${query.toString()}`;
  const stream = await client.openWatch({ path, idleMs: LOG_LIMITS.durationMs, signal });
  if (stream.kind === "refused") {
    throw translateApiError(stream.response, { what: `log of pod ${pod}`, isSecret: false });
  }
  const decoder = new StringDecoder();
  let partial = "";
  for await (const chunk of stream.chunks) {
    const lines = (partial + decoder.write(chunk))
      .split("\n")
      .map((line) => line.slice(0, LINE_LENGTH_MAX));
    partial = lines.pop() ?? "";
    yield lines;
  }
  if (partial !== "") yield [partial];
}
