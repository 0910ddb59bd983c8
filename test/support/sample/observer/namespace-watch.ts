import { createInterface } from "node:readline";
import { Agent, request } from "undici";
import { History } from "./history.ts";
import { parseObservation } from "./observation.ts";

/** The address of the API server and the credentials for it. */
export interface ServerAddress {
  readonly url: string;
  /** PEM text. */
  readonly ca: string;
  readonly token: string;
}

/** The running watches of one namespace. */
export interface WatchedNamespace {
  readonly history: History;
  /** Watch failures, which leave gaps in the history. */
  readonly violations: readonly string[];
  stop(): Promise<void>;
}

const COLLECTIONS = [
  "api/v1/*/pods",
  "apis/apps/v1/*/deployments",
  "apis/apps/v1/*/statefulsets",
  "apis/elasticsearch.k8s.elastic.co/v1/*/elasticsearches",
  "apis/kibana.k8s.elastic.co/v1/*/kibanas",
  "apis/apm.k8s.elastic.co/v1/*/apmservers",
] as const;

/**
 * Watches every kind that a scenario changes. The checks need every write, so an interrupted watch
 * is reported as a violation.
 *
 * @see https://kubernetes.io/docs/reference/using-api/api-concepts/#efficient-detection-of-changes
 */
export async function watchNamespace(
  address: ServerAddress,
  namespace: string,
): Promise<WatchedNamespace> {
  const agent = new Agent({ connect: { ca: address.ca } });
  const history = new History();
  const violations: string[] = [];
  let isStopped = false;
  function recordFault(collection: string, cause: unknown): void {
    if (!isStopped) violations.push(`the watch of ${collection} broke: ${String(cause)}`);
  }
  function onLine(collection: string, line: string): void {
    try {
      history.add(parseObservation(line, Date.now()));
    } catch (error) {
      recordFault(collection, error);
    }
  }
  await Promise.all(
    COLLECTIONS.map(async (collection) => {
      const path = collection.replace("*", `namespaces/${namespace}`);
      const response = await request(`${address.url}/${path}?watch=true`, {
        dispatcher: agent,
        headers: { authorization: `Bearer ${address.token}`, "user-agent": "observer/1" },
        headersTimeout: 0,
        bodyTimeout: 0,
      });
      if (response.statusCode !== 200) recordFault(collection, response.statusCode);
      createInterface({ input: response.body })
        .on("line", (line) => {
          onLine(collection, line);
        })
        .on("error", (error) => {
          recordFault(collection, error);
        })
        .on("close", () => {
          recordFault(collection, "it ended");
        });
    }),
  );
  return {
    history,
    violations,
    async stop() {
      isStopped = true;
      await agent.destroy();
    },
  };
}
