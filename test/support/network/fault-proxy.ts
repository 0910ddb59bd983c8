import { once } from "node:events";
import { readFile } from "node:fs/promises";
import type { IncomingMessage, ServerResponse } from "node:http";
import { Agent, createServer, request } from "node:https";
import { pipeline } from "node:stream/promises";
import type { KubeAddress } from "../cluster/kube-client.ts";
import { makeCertificate } from "./make-certificate.ts";

/**
 * A fault to inject. With `cut-response`, the API server executes the request. With every other
 * fault, the request never reaches the API server.
 */
export type Fault = "hang" | "throttle" | "fail" | "cut-request" | "cut-response";

export interface FaultProxy {
  readonly address: KubeAddress;
  /** The API server behind the proxy. */
  target: KubeAddress;
  /** Chooses the fault for a request. `undefined` forwards it unchanged. */
  choose: (request: IncomingMessage) => Fault | undefined;
  /** The faults injected so far, in order. */
  readonly injected: readonly Fault[];
  /** Closes all connections, including hung requests and watches. */
  cutConnections(): void;
  close(): void;
}

/** A TLS proxy on loopback in front of an API server. Its certificate is written to `folder`. */
export async function startFaultProxy(target: KubeAddress, folder: string): Promise<FaultProxy> {
  const { caFile, keyFile } = await makeCertificate(folder);
  const cert = await readFile(caFile, "utf8");
  const agent = new Agent({ keepAlive: true });
  const injected: Fault[] = [];
  const server = createServer({ cert, key: await readFile(keyFile) }, (incoming, outgoing) => {
    const fault = proxy.choose(incoming);
    if (fault !== undefined) injected.push(fault);
    if (fault === "throttle") outgoing.writeHead(429, { "retry-after": "1" }).end("slow down");
    else if (fault === "fail") outgoing.writeHead(503).end("no healthy upstream");
    else if (fault === "cut-request") outgoing.destroy();
    else if (fault !== "hang") forward(incoming, outgoing, fault === "cut-response");
  });

  function forward(
    incoming: IncomingMessage,
    outgoing: ServerResponse,
    cutsResponse: boolean,
  ): void {
    const { host: _, ...headers } = incoming.headers;
    const { url, ca, token } = proxy.target;
    headers.authorization = `Bearer ${token}`;
    const options = { agent, ca, headers, method: incoming.method, path: incoming.url };
    const upstream = request(url, options, (response) => {
      outgoing.writeHead(response.statusCode ?? 502, response.headers).flushHeaders();
      if (cutsResponse) {
        response.once("data", (chunk: Buffer) => {
          outgoing.write(chunk.subarray(0, chunk.length / 2), () => outgoing.destroy());
          response.destroy();
        });
      } else pipeline(response, outgoing).catch(() => undefined);
    });
    upstream.on("error", () => outgoing.destroy());
    incoming.pipe(upstream);
  }

  await once(server.listen(0, "127.0.0.1"), "listening");
  const { port } = server.address();
  const proxy: FaultProxy = {
    address: { url: `https://localhost:${port}`, ca: cert, token: target.token },
    choose: () => undefined,
    injected,
    target,
    cutConnections: () => server.closeAllConnections(),
    close() {
      server.close();
      server.closeAllConnections();
      agent.destroy();
    },
  };
  return proxy;
}
