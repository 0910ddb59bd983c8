import { once } from "node:events";
import { createServer, type IncomingHttpHeaders, type ServerResponse } from "node:http";
import { text } from "node:stream/consumers";
import { onTestFinished } from "vitest";

/** Records requests on loopback for one test. `respond` also gets the number of requests so far. */
export async function startReceiver(
  respond: (response: ServerResponse, count: number) => unknown = (response) => response.end(),
) {
  const requests: { body: string; headers: IncomingHttpHeaders }[] = [];
  const server = createServer((request, response) => {
    text(request).then(
      (body) => respond(response, requests.push({ body, headers: request.headers })),
      () => response.destroy(),
    );
  }).listen(0, "127.0.0.1");
  await once(server, "listening");
  onTestFinished(() => {
    server.closeAllConnections();
    server.close();
  });
  return { url: `http://127.0.0.1:${server.address().port}/hook/s3cret-path`, requests };
}
