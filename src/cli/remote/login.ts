import { withDeadline } from "../../agent/runtime/timers.ts";
import { ServerError } from "../../core/model/base/errors.ts";
import { durationText } from "../../core/model/base/text.ts";
import { timeText } from "../../core/model/base/time.ts";
import { textAt } from "../../core/model/object/json.ts";
import { showDocument } from "../output/document.ts";
import { EXIT_CODES } from "../output/exit-code.ts";
import { printable } from "../terminal/line.ts";
import type { RemoteRun } from "./agent.ts";

/** Gets a session of the page from the user's browser, and stores it. @throws {ServerError} */
export async function logIn({ agent, command, context }: RemoteRun<"login">): Promise<number> {
  const { client, url } = agent;
  // A wrong address or CA should fail now, and not after the user has logged in.
  await agent.send("POST", "/login/cli/token", { body: {}, token: "" });
  const callback = await client.awaitBrowser(command.port);
  const { port, state, verifier } = callback;
  const query = new URLSearchParams({
    port: String(port),
    state,
    challenge: context.sha256(verifier),
  });
  const link = `${url}/login/cli?${query.toString()}`;
  context.stderr.write(`Log in with a browser on this machine:\n  ${link}\n`);
  if (command.opensBrowser) client.openBrowser(link);
  const limit = { timeoutMs: command.timeoutMs, signal: context.signal };
  const code = await withDeadline(client.clock, limit, async () => callback.code);
  callback.close();
  if (code === undefined) {
    const when = context.signal.aborted ? "" : ` within ${durationText(command.timeoutMs)}`;
    throw new ServerError("not-logged-in", `the browser did not finish the login${when}`);
  }
  const body = { code, verifier };
  const answer = await agent.send("POST", "/login/cli/token", { body, token: "" });
  const [token, user = "", until = ""] = ["token", "user", "until"].map((key) =>
    textAt(answer, key),
  );
  if (token === undefined) throw new ServerError("bad-answer", `${url} sent no token`);
  await client.saveLogin(token);
  if (client.hasTokenVariable) context.log.warn("LOCKSTEP_TOKEN is set, and is used instead");
  const text = `logged in to ${url} as ${user}, until ${timeText(until)}`;
  showDocument(command, { server: url, user, until }, context, () => `${printable(text)}\n`);
  return EXIT_CODES.success;
}

/** Removes the stored login, even if the server cannot end its session. @throws {ServerError} */
export async function logOut({ agent, command, context }: RemoteRun<"logout">): Promise<number> {
  const { client, url } = agent;
  const token = await client.readLogin();
  await client.removeLogin();
  if (token !== undefined) {
    await agent.send("POST", "/logout", { token }).catch((error: unknown) => {
      if (!(error instanceof ServerError)) throw error;
      const message = `the login is removed here, but its session lasts until it expires: ${error.message}`;
      throw new ServerError("session-not-ended", message);
    });
  }
  const text = token === undefined ? `not logged in to ${url}\n` : `logged out of ${url}\n`;
  showDocument(command, { server: url, wasLoggedIn: token !== undefined }, context, () => text);
  return EXIT_CODES.success;
}
