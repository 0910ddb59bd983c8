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
export interface SeenEvent {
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
  see: (event: SeenEvent) => void,
): Promise<() => void> {
  const agent = new Agent({ connect: { ca }, bodyTimeout: 0 });
  const answer = await request(`${url}${path}`, {
    dispatcher: agent,
    headers: { authorization: `Bearer ${token}` },
  });
  const lines = new JsonLines();
  answer.body.on("data", (chunk: Buffer) => {
    for (const event of lines.push(chunk)) {
      if (!isJsonObject(event)) continue;
      see({ type: textAt(event, "type") ?? "", object: objectAt(event, "object") ?? {} });
    }
  });
  // Stopping the watch closes the connection, which is reported as an error.
  answer.body.on("error", () => {});
  return () => {
    void agent.destroy();
  };
}
