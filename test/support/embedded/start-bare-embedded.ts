import {
  type EmbeddedCluster,
  startEmbeddedCluster,
} from "../../../simulator/src/embedded-cluster.ts";

/**
 * Starts an in-memory embedded API server with only the controllers that are built into
 * kube-apiserver.
 */
export async function startBareEmbedded(): Promise<EmbeddedCluster> {
  return startEmbeddedCluster({
    folder: undefined,
    listen: { host: "127.0.0.1", port: 0 },
    controllers: "api-server",
  });
}
