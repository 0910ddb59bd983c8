import { request } from "node:https";
import type { ClusterAddress } from "../../../simulator/src/api/credentials/kubeconfig.ts";
import type { HttpResult } from "../web/http-request.ts";

/** A request as a client may send it, well-formed or not. */
export interface RawRequest {
  readonly path: string;
  readonly method?: string;
  readonly headers?: Readonly<Record<string, string>>;
  readonly body?: string | Buffer;
  /** Defaults to the cluster's token. */
  readonly token?: string;
}

/** Sends one HTTPS request on a new connection, and resolves with the complete response. */
export async function requestCluster(
  cluster: ClusterAddress,
  input: RawRequest,
): Promise<HttpResult> {
  const { hostname, port } = new URL(cluster.url);
  return new Promise((resolve, reject) => {
    const outgoing = request(
      {
        host: hostname,
        port,
        ca: cluster.ca,
        path: input.path,
        method: input.method ?? "GET",
        agent: false,
        headers: {
          authorization: `Bearer ${input.token ?? cluster.token}`,
          "user-agent": "lockstep-test/1",
          ...input.headers,
        },
      },
      (response) => {
        const chunks: Buffer[] = [];
        response.on("data", (chunk: Buffer) => chunks.push(chunk));
        response.on("error", reject);
        response.on("end", () =>
          resolve({
            status: response.statusCode ?? 0,
            headers: response.headers,
            body: Buffer.concat(chunks).toString("utf8"),
          }),
        );
      },
    );
    outgoing.on("error", reject);
    outgoing.end(input.body);
  });
}
