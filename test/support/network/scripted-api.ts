import { once } from "node:events";
import { createServer, type IncomingMessage, type Server, type ServerResponse } from "node:http";
import { onTestFinished } from "vitest";
import { CredentialCache } from "../../../src/adapters/kubernetes/credentials/cache.ts";
import { ApiClient } from "../../../src/adapters/kubernetes/http/client.ts";

/**
 * A plain HTTP server with scripted responses, for behaviour that a real API server does not show
 * on demand.
 */
export interface ScriptedApi {
  readonly url: string;
  /** `METHOD path` of each request so far. */
  readonly requests: readonly string[];
  /** A client for this server. Both are closed when the test ends. */
  readonly client: ApiClient;
  /** How often credentials were loaded. */
  credentialLoadCount(): number;
  /** Refuses connections while `work` runs. */
  whileStopped(work: () => Promise<unknown>): Promise<void>;
}

export type RequestHandler = (request: IncomingMessage, response: ServerResponse) => void;

export async function startScriptedApi(handler: RequestHandler): Promise<ScriptedApi> {
  const requests: string[] = [];
  const server = createServer((request, response) => {
    requests.push(`${request.method} ${request.url}`);
    handler(request, response);
  }).listen(0, "127.0.0.1");
  await once(server, "listening");
  const url = `http://127.0.0.1:${portOf(server)}`;
  let credentialLoadCount = 0;
  const credentials = new CredentialCache(async () => {
    credentialLoadCount += 1;
    const headers = { authorization: `Bearer token-${credentialLoadCount}` };
    return { server: url, tls: {}, headers, proxyUrl: undefined };
  });
  const client = new ApiClient({ credentials, userAgent: "lockstep/test", concurrency: 4 });
  onTestFinished(async () => {
    await client.close();
    server.closeAllConnections();
    server.close();
  });
  async function whileStopped(work: () => Promise<unknown>): Promise<void> {
    const port = portOf(server);
    server.closeAllConnections();
    await once(server.close(), "close");
    await work();
    await once(server.listen(port, "127.0.0.1"), "listening");
  }
  return { url, requests, client, credentialLoadCount: () => credentialLoadCount, whileStopped };
}

export function sendJson(
  response: ServerResponse,
  { status = 200, body, headers = {} }: JsonResponse,
): void {
  response.writeHead(status, { "content-type": "application/json", ...headers });
  response.end(JSON.stringify(body));
}

export interface JsonResponse {
  readonly status?: number;
  readonly body: object;
  readonly headers?: Readonly<Record<string, string>>;
}

function portOf(server: Server): number {
  const address = server.address();
  if (address === null || typeof address === "string") throw new Error("no TCP port");
  return address.port;
}
