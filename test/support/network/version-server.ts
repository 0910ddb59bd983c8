import { mkdtemp, readFile, rm } from "node:fs/promises";
import type { IncomingMessage, ServerResponse } from "node:http";
import { createServer } from "node:https";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { onTestFinished } from "vitest";
import type { JsonObject } from "../../../src/core/model/object/json.ts";
import { makeCertificate } from "./make-certificate.ts";

/** Handles one request. If it does nothing, the request hangs. */
type RequestHandler = (request: IncomingMessage, response: ServerResponse) => void;

/** A local HTTPS server that imitates a dependency outside the cluster and reports its version. */
export interface VersionServer {
  readonly port: number;
  /** The server's self-signed PEM certificate, for localhost and 127.0.0.1. */
  readonly ca: string;
  /** Path and credentials of each request: `/ Basic …`. */
  readonly requests: string[];
  handle: RequestHandler;
}

export async function startVersionServer(): Promise<VersionServer> {
  const folder = await mkdtemp(join(tmpdir(), "version-server-"));
  const { caFile, keyFile } = await makeCertificate(folder);
  const ca = await readFile(caFile, "utf8");
  const key = await readFile(keyFile, "utf8");
  await rm(folder, { recursive: true });
  const requests: string[] = [];
  const state: { handle: RequestHandler } = { handle: respondWithStatus(404) };
  const server = createServer({ cert: ca, key }, (request, response) => {
    requests.push(`${request.url} ${request.headers.authorization}`);
    state.handle(request, response);
  });
  // Ignores handshake errors, because the client reports an untrusted certificate itself.
  server.on("tlsClientError", () => undefined);
  await new Promise<void>((resolve) => {
    server.listen(0, "127.0.0.1", resolve);
  });
  onTestFinished(async () => {
    server.closeAllConnections();
    await new Promise<void>((resolve) => {
      server.close(() => resolve());
    });
  });
  const address = server.address();
  return {
    port: typeof address === "object" && address !== null ? address.port : 0,
    ca,
    requests,
    get handle() {
      return state.handle;
    },
    set handle(handle) {
      state.handle = handle;
    },
  };
}

/** The response of Elasticsearch's root endpoint. */
export function respondWithVersion(version: string): RequestHandler {
  return respondWithJson({ cluster_name: "outside", version: { number: version } });
}

export function respondWithJson(body: JsonObject): RequestHandler {
  return (_request, response) => {
    response.setHeader("content-type", "application/json");
    response.end(JSON.stringify(body));
  };
}

export function respondWithStatus(
  status: number,
  headers: Readonly<Record<string, string>> = {},
): RequestHandler {
  return (_request, response) => {
    response.writeHead(status, headers).end("{}");
  };
}

/** Encodes values as the base64 `data` of a Secret. */
export function secretData(keys: Readonly<Record<string, string>>): JsonObject {
  return Object.fromEntries(
    Object.entries(keys).map(([key, text]) => [key, Buffer.from(text, "utf8").toString("base64")]),
  );
}
