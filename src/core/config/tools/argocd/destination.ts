import type { JsonObject } from "../../../model/object/json.ts";
import { nonEmptyAt } from "./values.ts";

/** How Argo CD names the cluster that it runs in. */
export const THIS_CLUSTER = {
  name: "in-cluster",
  server: "https://kubernetes.default.svc",
} as const;

const THIS_SERVER = /^https:\/\/kubernetes\.default\.svc(?:\.cluster\.local)?(?::443)?\/?$/;

/**
 * The name or URL of an Application's destination cluster; `undefined` if it is this one or unset.
 *
 * @param clusterName The `cluster.name` of the agent's configuration.
 */
export function findOtherCluster(
  application: JsonObject,
  clusterName: string | undefined,
): string | undefined {
  const server = nonEmptyAt(application, "spec", "destination", "server");
  if (server !== undefined) return THIS_SERVER.test(server) ? undefined : server;
  const name = nonEmptyAt(application, "spec", "destination", "name");
  return name === THIS_CLUSTER.name || name === clusterName ? undefined : name;
}
