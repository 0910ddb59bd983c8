import { StringDecoder } from "node:string_decoder";
import { ClusterError } from "../../core/model/base/errors.ts";
import { type ContainerLogRequest, LOG_LIMITS } from "../../core/report/inspection.ts";
import { translateApiError } from "./http/api-errors.ts";
import type { ApiClient } from "./http/client.ts";
import { resourcePath } from "./resources/paths.ts";

const PODS = { group: "", version: "v1", plural: "pods", isNamespaced: true };

/** The rest of a longer line is dropped. */
const LINE_LENGTH_MAX = 16_384;

/** Reads a container's log, and yields the lines as they arrive. @throws {ClusterError} */
export async function* readPodLog(
  client: ApiClient,
  { namespace, pod, container, isPrevious, isFollowed, ...share }: ContainerLogRequest,
  signal: AbortSignal,
): AsyncIterable<readonly string[]> {
  const query = new URLSearchParams({
    container,
    previous: String(isPrevious),
    follow: String(isFollowed),
    tailLines: String(share.lines),
    limitBytes: String(share.bytes),
    timestamps: "true",
  });
  const path = `${resourcePath(PODS, { namespace, name: pod, subresource: "log" })}?${query.toString()}`;
  const stream = await client.openLog({ path, idleMs: LOG_LIMITS.durationMs, signal });
  if (stream.kind === "refused") {
    throw translateApiError(stream.response, { what: `log of pod ${pod}`, isSecret: false });
  }
  const decoder = new StringDecoder();
  let partial = "";
  let byteCount = 0;
  for await (const chunk of stream.chunks) {
    byteCount += chunk.length;
    const lines = (partial + decoder.write(chunk))
      .split("\n")
      .map((line) => line.slice(0, LINE_LENGTH_MAX));
    partial = lines.pop() ?? "";
    yield lines;
  }
  if (byteCount >= share.bytes) {
    // The last line is dropped, because a secret that is cut in two would not be masked.
    const size = `${Math.floor(share.bytes / 1024)} KiB`;
    throw new ClusterError("too-large", `its newer lines are beyond the limit of ${size}`);
  }
  if (partial !== "") yield [partial];
}
