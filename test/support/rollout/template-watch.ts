import { createInterface } from "node:readline";
import { Agent, request } from "undici";
import {
  isJsonObject,
  type JsonObject,
  objectAt,
  textAt,
} from "../../../src/core/model/object/json.ts";
import { resourceVersionOf, uidOf } from "../../../src/core/model/object/live-object.ts";
import { realCluster } from "../cluster/real-cluster.ts";
import { eventually } from "../runner/eventually.ts";

/** Counts the pod templates that the workloads of a namespace have had, from a watch. */
export interface WatchedTemplates {
  /**
   * Counts a workload's templates. Returning to an earlier template counts again, as does
   * recreating the workload.
   */
  count(name: string): number;
  /** Waits until the watch has delivered this resourceVersion of the object. */
  untilDelivered(live: JsonObject): Promise<void>;
}

interface TemplateHistory {
  readonly count: number;
  readonly uidAndTemplate: string;
  readonly resourceVersion: bigint;
}

const PLURALS = ["daemonsets", "deployments", "statefulsets"] as const;

/**
 * Watches the workloads of a namespace. Call it before the first one is created, so that no
 * template is missed.
 */
export async function watchTemplates(
  namespace: string,
  registerCleanup: (cleanup: () => Promise<void>) => void,
): Promise<WatchedTemplates> {
  const { url, ca, token } = realCluster();
  const agent = new Agent({ connect: { ca } });
  registerCleanup(async () => agent.destroy());
  const histories = new Map<string, TemplateHistory>();
  await Promise.all(
    PLURALS.map(async (plural) => {
      const path = `/apis/apps/v1/namespaces/${namespace}/${plural}?watch=true`;
      const response = await request(`${url}${path}`, {
        dispatcher: agent,
        headers: { authorization: `Bearer ${token}` },
        headersTimeout: 0,
        bodyTimeout: 0,
      });
      createInterface({ input: response.body })
        .on("line", (line) => recordEvent(line, histories))
        // Closing the connection aborts the stream with an error.
        .on("error", () => {});
    }),
  );
  return {
    count: (name) => histories.get(name)?.count ?? 0,
    async untilDelivered(live) {
      const minResourceVersion = BigInt(resourceVersionOf(live));
      const name = textAt(live, "metadata", "name") ?? "";
      await eventually(
        `the watch shows ${name}`,
        () => (histories.get(name)?.resourceVersion ?? 0n) >= minResourceVersion,
      );
    },
  };
}

const EMPTY_HISTORY: TemplateHistory = { count: 0, uidAndTemplate: "", resourceVersion: 0n };

function recordEvent(line: string, histories: Map<string, TemplateHistory>): void {
  const event: unknown = JSON.parse(line);
  const object = isJsonObject(event) ? (objectAt(event, "object") ?? {}) : {};
  const name = textAt(object, "metadata", "name") ?? "";
  const before = histories.get(name) ?? EMPTY_HISTORY;
  const resourceVersion = BigInt(resourceVersionOf(object));
  const uidAndTemplate = `${uidOf(object)} ${JSON.stringify(objectAt(object, "spec", "template"))}`;
  // A delete event repeats the last template, and a recreated workload has another uid.
  const count = uidAndTemplate === before.uidAndTemplate ? before.count : before.count + 1;
  histories.set(name, { count, uidAndTemplate, resourceVersion });
}
