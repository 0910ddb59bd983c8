import { spawn } from "node:child_process";
import { randomBytes } from "node:crypto";
import { once } from "node:events";
import { createServer } from "node:http";
import { ServerError } from "../../core/model/base/errors.ts";
import type { LoginCallback } from "../../ports/page-client.ts";
import { errorCode } from "../files/errors.ts";

const HEADERS = { "Content-Type": "text/plain; charset=utf-8", Connection: "close" };

/** The redirect to loopback of RFC 8252, section 7.3. @throws {ServerError} */
export async function awaitBrowser(port: number): Promise<LoginCallback> {
  const state = randomBytes(16).toString("base64url");
  const server = createServer();
  const code = new Promise<string>((resolve) => {
    server.on("request", ({ url = "" }, response) => {
      const query = new URLSearchParams(url.split("?")[1]);
      const received = query.get("state") === state ? query.get("code") : null;
      if (received === null) {
        response.writeHead(404, HEADERS).end("This is not the login that the command waits for.\n");
        return;
      }
      response.on("close", () => resolve(received));
      response.writeHead(200, HEADERS).end("You can close this tab, and return to the terminal.\n");
    });
  });
  server.maxConnections = 20;
  await once(server.listen(port, "127.0.0.1"), "listening").catch((error: unknown) => {
    const message = `cannot listen on 127.0.0.1:${port}: ${errorCode(error) ?? ""}; choose another --port`;
    throw new ServerError("cannot-listen", message);
  });
  const address = server.address();
  return {
    port: typeof address === "object" && address !== null ? address.port : port,
    state,
    verifier: randomBytes(32).toString("base64url"),
    code,
    close: () => server.close().closeAllConnections(),
  };
}

/** @param program The value of `BROWSER`. */
export function openBrowser(url: string, program: string | undefined): void {
  const opener = program || (process.platform === "darwin" ? "open" : "xdg-open");
  spawn(opener, [url], { stdio: "ignore", detached: true })
    .on("error", () => undefined)
    .unref();
}
