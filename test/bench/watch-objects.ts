import { Agent, request } from "undici";
import { JsonLines } from "../../src/adapters/kubernetes/watch/watch-stream.ts";
import {
  isJsonObject,
  type JsonObject,
  objectAt,
  textAt,
} from "../../src/core/model/object/json.ts";
import type { KubeAddress } from "../support/cluster/kube-client.ts";

/** One event of a watch. */
export interface WatchEvent {
  /** `ADDED`, `MODIFIED`, `DELETED`. */
  readonly type: string;
  readonly object: JsonObject;
}

/**
 * Watches `path`, which includes the query.
 *
 * @returns a function that stops the watch.
 */
export async function watchObjects(
  { url, ca, token }: KubeAddress,
  path: string,
  onEvent: (event: WatchEvent) => void,
): Promise<() => void> {
  const agent = new Agent({ connect: { ca }, bodyTimeout: 0 });
  const response = await request(`${url}${path}`, {
    dispatcher: agent,
    headers: { authorization: `Bearer ${token}` },
  });
  const lines = new JsonLines();
  response.body.on("data", (chunk: Buffer) => {
    for (const event of lines.push(chunk)) {
      if (!isJsonObject(event)) continue;
      onEvent({ type: textAt(event, "type") ?? "", object: objectAt(event, "object") ?? {} });
    }
  });
  // Stopping the watch closes the connection, which is reported as an error.
  response.body.on("error", () => {});
  return () => {
    void agent.destroy();
  };
}
