import { once } from "node:events";
import { readFile } from "node:fs/promises";
import { createServer, type IncomingMessage, type ServerResponse } from "node:http";
import { createServer as createTlsServer } from "node:https";
import { join } from "node:path";
import type { Duplex } from "node:stream";
import { buffer } from "node:stream/consumers";
import { request } from "undici";
import { run } from "../real/run.ts";

const HOST = "git.test";

/** The forge's address in every recording. Digests and commit ids depend on it, so it has no port. */
export const FORGE_URL = `https://${HOST}`;

export interface ForgeProxy extends Disposable {
  /** The variables with which an agent reaches the forge at `FORGE_URL`. */
  readonly env: Readonly<Record<string, string>>;
}

/** Starts an HTTPS proxy on loopback, whose tunnels all end at the server with this URL. */
export async function startForgeProxy(url: string, folder: string): Promise<ForgeProxy> {
  const [keyFile, caFile] = [join(folder, "forge-key.pem"), join(folder, "forge-ca.pem")];
  const create = `openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -days 3650 -subj /CN=${HOST} -addext subjectAltName=DNS:${HOST}`;
  await run([...create.split(" "), "-keyout", keyFile, "-out", caFile]);
  const certificate = { key: await readFile(keyFile), cert: await readFile(caFile) };
  const forge = createTlsServer(certificate, (incoming, response) => {
    forward(url, incoming, response).catch(() => response.destroy());
  });
  const tunnels = new Set<Duplex>();
  const proxy = createServer().on("connect", (_, socket: Duplex) => {
    tunnels.add(socket);
    socket.write("HTTP/1.1 200 OK\r\n\r\n");
    forge.emit("connection", socket);
  });
  await once(proxy.listen(0, "127.0.0.1"), "listening");
  const address = proxy.address();
  if (address === null || typeof address === "string") throw new Error("the proxy has no port");
  return {
    env: {
      HTTPS_PROXY: `http://127.0.0.1:${address.port}`,
      NO_PROXY: "127.0.0.1",
      NODE_EXTRA_CA_CERTS: caFile,
      GIT_SSL_CAINFO: caFile,
    },
    [Symbol.dispose]() {
      for (const socket of tunnels) socket.destroy();
      proxy.close();
    },
  };
}

const FORWARDED_HEADERS = ["authorization", "content-encoding", "content-type", "git-protocol"];

async function forward(url: string, incoming: IncomingMessage, response: ServerResponse) {
  const headers = Object.entries(incoming.headers).filter(([name]) =>
    FORWARDED_HEADERS.includes(name),
  );
  const answer = await request(`${url}${incoming.url}`, {
    method: incoming.method ?? "GET",
    headers: Object.fromEntries(headers),
    body: await buffer(incoming),
  });
  const body = await buffer(answer.body);
  const { "content-length": _, "transfer-encoding": __, ...answerHeaders } = answer.headers;
  response.writeHead(answer.statusCode, answerHeaders);
  // The agent stores the links to pull requests.
  const isApi = incoming.url?.startsWith("/api/") === true;
  response.end(isApi ? body.toString().replaceAll(url, FORGE_URL) : body);
}
