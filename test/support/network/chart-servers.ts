import { once } from "node:events";
import { createServer, type RequestListener } from "node:http";
import { onTestFinished } from "vitest";
import { sha256Hex } from "../../../src/adapters/digest/digests.ts";

export const BASIC_AUTH = `Basic ${btoa("robot:open-sesame")}`;
const MANIFEST_TYPE = "application/vnd.oci.image.manifest.v1+json";

interface TestServer {
  readonly host: string;
  /** The Authorization header of each request. */
  readonly authorizations: readonly unknown[];
}

/** Starts an HTTP server on loopback for the current test. */
export async function serve(listener: RequestListener): Promise<TestServer> {
  const authorizations: unknown[] = [];
  const server = createServer(listener).on("request", ({ headers }) =>
    authorizations.push(headers.authorization),
  );
  await once(server.listen(0, "127.0.0.1"), "listening");
  onTestFinished(() => server.close().closeAllConnections());
  const address = server.address();
  return { host: `127.0.0.1:${typeof address === "string" ? 0 : address?.port}`, authorizations };
}

/** An OCI registry without authentication, which has this archive under every name and tag. */
export function registryOf(archive: Buffer, layerFields: object = {}): RequestListener {
  const config = Buffer.from('{"apiVersion":"v2","name":"db","version":"1.0.0"}');
  const manifest = Buffer.from(
    JSON.stringify({
      schemaVersion: 2,
      mediaType: MANIFEST_TYPE,
      config: describeBlob("config.v1+json", config),
      layers: [{ ...describeBlob("chart.content.v1.tar+gzip", archive), ...layerFields }],
    }),
  );
  return ({ url = "" }, response) => {
    if (url.includes("/manifests/")) {
      const digest = `sha256:${sha256Hex(manifest)}`;
      response.writeHead(200, { "content-type": MANIFEST_TYPE, "docker-content-digest": digest });
      response.end(manifest);
    } else response.end(url.endsWith(sha256Hex(config)) ? config : archive);
  };
}

function describeBlob(type: string, bytes: Buffer): object {
  const mediaType = `application/vnd.cncf.helm.${type}`;
  return { mediaType, digest: `sha256:${sha256Hex(bytes)}`, size: bytes.length };
}

/**
 * Puts a registry behind a token service at `/token`. The service requires `BASIC_AUTH`, and its
 * token works only if the client asked for the scope `db:pull`. Like ECR Public, the registry
 * itself rejects a password.
 */
export function withTokens(registry: RequestListener, challengeFields = ""): RequestListener {
  return (request, response) => {
    const { host, authorization } = request.headers;
    const { pathname, searchParams } = new URL(request.url ?? "", `http://${host}`);
    if (pathname === "/token") {
      const token = searchParams.get("scope")?.endsWith("db:pull") === true ? "pull" : "nothing";
      response.writeHead(authorization === BASIC_AUTH ? 200 : 401).end(JSON.stringify({ token }));
    } else if (authorization === BASIC_AUTH) response.writeHead(400).end();
    else if (authorization === "Bearer pull") registry(request, response);
    else {
      const challenge = `Bearer realm="http://${host}/token",service="s"${challengeFields}`;
      response.writeHead(401, { "www-authenticate": challenge }).end();
    }
  };
}

export function redirectTo(host: string): RequestListener {
  return ({ url }, response) => response.writeHead(307, { location: `http://${host}${url}` }).end();
}

/** A chart repository whose index has these entries for the chart `db`. */
export function repositoryOf(entries: readonly object[], archive?: Buffer): RequestListener {
  const index = JSON.stringify({ apiVersion: "v1", entries: { db: entries } });
  return ({ url }, response) => response.end(url === "/index.yaml" ? index : archive);
}
