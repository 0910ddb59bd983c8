import { once } from "node:events";
import { createServer, request } from "node:http";
import { pipeline } from "node:stream/promises";

/**
 * A proxy on loopback without affinity. Requests take turns among the replicas, and a page's first
 * event stream never reaches the replica that served the page. Static files take no turn, because their
 * number would decide which replica serves the next page.
 */
export async function startRoundRobin(replicaPorts: readonly number[], port = 0) {
  let turn = 0;
  let streamTurn = 0;
  const server = createServer((incoming, outgoing) => {
    const { url: path = "/", method, headers } = incoming;
    const isStream = path.startsWith("/events");
    if (isStream) streamTurn += 1;
    else if (!path.startsWith("/assets/")) turn += 1;
    if (headers.accept?.includes("text/html")) streamTurn = turn;
    const target = replicaPorts[(isStream ? streamTurn : turn) % replicaPorts.length];
    const options = { host: "127.0.0.1", port: target, path, method, headers, agent: false };
    const forwarded = request(options, (answer) => {
      outgoing.writeHead(answer.statusCode ?? 502, answer.rawHeaders).flushHeaders();
      pipeline(answer, outgoing).catch(() => undefined);
    });
    forwarded.on("error", () => outgoing.destroy());
    outgoing.on("close", () => forwarded.destroy());
    incoming.pipe(forwarded);
  });
  await once(server.listen(port, "127.0.0.1"), "listening");
  return {
    port: Number(server.address().port),
    close: (): void => {
      server.close();
      server.closeAllConnections();
    },
  };
}
