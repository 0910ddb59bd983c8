import { createInterface } from "node:readline";
import { Agent, request } from "undici";
import { isJsonObject, type JsonObject, textAt } from "../../../src/core/model/object/json.ts";
import { resourceVersionOf } from "../../../src/core/model/object/live-object.ts";
import type { KubeAddress } from "../cluster/kube-client.ts";

/** The version changes that a watch delivered, in the order in which the server wrote them. */
export interface WatchedVersions {
  /** Distinct lines such as `Kibana wants 9.1.0` and `Kibana runs 9.1.0`. */
  changes(): readonly string[];
  stop(): Promise<void>;
}

interface VersionEvent {
  readonly resourceVersion: number;
  readonly text: string;
}

/** Watches kinds whose objects have `spec.version` and `status.version`, from now on. */
export async function watchVersions(
  address: KubeAddress,
  paths: readonly string[],
): Promise<WatchedVersions> {
  const agent = new Agent({ connect: { ca: address.ca } });
  const events: VersionEvent[] = [];
  await Promise.all(
    paths.map(async (path) => {
      const response = await request(`${address.url}${path}?watch=true`, {
        dispatcher: agent,
        headers: { authorization: `Bearer ${address.token}` },
        headersTimeout: 0,
        bodyTimeout: 0,
      });
      createInterface({ input: response.body })
        .on("line", (line) => {
          events.push(...parseVersionEvents(line));
        })
        // Closing the connection aborts the stream with an error.
        .on("error", () => {});
    }),
  );
  return {
    changes: () => {
      const texts = events
        .toSorted((a, b) => a.resourceVersion - b.resourceVersion)
        .map(({ text }) => text);
      return [...new Set(texts)];
    },
    stop: async () => agent.destroy(),
  };
}

function parseVersionEvents(line: string): readonly VersionEvent[] {
  const event: unknown = JSON.parse(line);
  const object: JsonObject =
    isJsonObject(event) && isJsonObject(event["object"]) ? event["object"] : {};
  const kind = textAt(object, "kind") ?? "";
  // With a single etcd, resourceVersions increase across all kinds.
  const resourceVersion = Number(resourceVersionOf(object));
  return [
    { resourceVersion, text: `${kind} wants ${textAt(object, "spec", "version") ?? "none"}` },
    { resourceVersion, text: `${kind} runs ${textAt(object, "status", "version") ?? "none"}` },
  ];
}
