import { pause } from "../../agent/runtime/timers.ts";
import type { Action } from "../../core/config/access/verbs.ts";
import { ServerError } from "../../core/model/base/errors.ts";
import type { Parsed } from "../../core/model/base/problem.ts";
import { escapeInvisibleCharacters } from "../../core/model/base/text.ts";
import { isJsonObject, type JsonObject, textAt } from "../../core/model/object/json.ts";
import type { PageClient, PageRequest } from "../../ports/page-client.ts";
import type { ActionResult, CommandRequest } from "../../ports/stack-actions.ts";
import { COMMAND_PROTOCOL, type StackQueryName } from "../../ports/stack-queries.ts";
import type { Command } from "../arguments/command.ts";
import type { CommandResults } from "../commands/page-commands.ts";
import type { QueryAnswers } from "../commands/page-queries.ts";
import type { CommandContext } from "../context/command-context.ts";
import type { CommandRun } from "../invocation/invocation.ts";

const RETRY_MS = 1_000;

/** A command with `--server`. */
export type RemoteRun<Name extends Command["name"]> = CommandRun<Name> & {
  readonly agent: RemoteAgent;
};

type QueryParameters = Readonly<Record<string, string | number | boolean | undefined>>;

/** The agent behind a status page's API. No request relies on an earlier one's replica. Methods throw `ServerError`. */
export class RemoteAgent {
  readonly url: string;
  readonly client: PageClient;
  readonly #context: Pick<CommandContext, "log" | "signal">;
  #hasAnswered = false;

  constructor(url: string, client: PageClient, context: Pick<CommandContext, "log" | "signal">) {
    this.url = url;
    this.client = client;
    this.#context = context;
  }

  /** @returns the agent's JSON, unless it is an error that ends any command. */
  async send(
    method: PageRequest["method"],
    path: string,
    options: Partial<Pick<PageRequest, "body" | "signal" | "token">> = {},
  ): Promise<JsonObject> {
    const request = { method, path, signal: this.#context.signal, ...options };
    const { status, body } = await this.client.send(request);
    if (!isJsonObject(body) || (status >= 300 && status < 400)) throw this.#notOurs(status);
    const message = textAt(body, "message") ?? `HTTP ${status}`;
    const code = textAt(body, "code");
    if (code !== undefined) throw new ServerError(escapeInvisibleCharacters(code), message);
    if (status === 200 || "outcome" in body || "protocol" in body) {
      this.#hasAnswered = true;
      return body;
    }
    if (status === 401) throw this.#unauthorized();
    if (status === 403) throw new ServerError("forbidden", message);
    if (status === 400) throw new ServerError("bad-request", message);
    if (status === 404) throw new ServerError("not-found", message);
    throw this.#notOurs(status, message);
  }

  /** The problems are those of the user's selection. */
  async query<Name extends StackQueryName>(
    name: Name,
    { stack, ...parameters }: QueryParameters & { readonly stack: string | undefined },
    signal = this.#context.signal,
  ): Promise<Parsed<QueryAnswers[Name]>> {
    const search = new URLSearchParams();
    for (const [key, value] of Object.entries(parameters)) {
      if (value !== undefined) search.set(key, String(value));
    }
    const path = `${pathOf(stack)}/${name}?${search.toString()}`;
    return this.#documentOf(await this.send("GET", path, { signal }));
  }

  /** Asks about a stack that is known to exist. A replica that has just started may not know it yet. */
  async poll<Name extends StackQueryName>(
    name: Name,
    parameters: QueryParameters & { readonly stack: string },
    signal: AbortSignal,
  ): Promise<QueryAnswers[Name]> {
    const answer = await this.query(name, parameters, signal);
    if (answer.ok) return answer.value;
    throw new ServerError("unreachable", `${this.url} does not show the stack ${parameters.stack}`);
  }

  /** Repeats a read while the agent is away. @throws {ServerError} the last failure, once `signal` aborts. */
  async persist<Result>(signal: AbortSignal, read: () => Promise<Result>): Promise<Result> {
    let failure: ServerError | undefined;
    for (;;) {
      try {
        return await read();
      } catch (error) {
        if (signal.aborted) throw failure ?? error;
        if (!(error instanceof ServerError) || error.retry !== "after-wait") throw error;
        const { code, message } = error;
        if (message !== failure?.message) this.#context.log.warn(message, { code });
        failure = error;
      }
      await pause(this.client.clock, RETRY_MS, signal);
    }
  }

  /** It is never repeated, because the first request may have taken effect. */
  async act(stack: string, verb: Action, body: object): Promise<ActionResult> {
    const result = await this.send("POST", `${pathOf(stack)}/${verb}`, { body });
    if (textAt(result, "message") === undefined) throw this.#notOurs(200);
    // oxlint-disable-next-line typescript/no-unsafe-type-assertion -- the agent sends this type
    return result as unknown as ActionResult;
  }

  /** Acts as the command of the same name does. A refusal is a problem, and a message beside an answer is a warning. */
  async run<Verb extends keyof CommandResults>(
    stack: string,
    verb: Verb,
    body: Readonly<Record<string, unknown>> & { readonly command: CommandRequest },
  ): Promise<Parsed<CommandResults[Verb]>> {
    const { document, message } = await this.act(stack, verb, body);
    if (document !== undefined && message !== "") this.#context.log.warn(message, { stack });
    return document === undefined
      ? { ok: false, problems: [{ where: "", what: message, expected: "" }] }
      : this.#documentOf(document);
  }

  #documentOf<Value>(document: unknown): Parsed<Value> {
    if (!isJsonObject(document) || document["protocol"] !== COMMAND_PROTOCOL) {
      const message = `${this.url} does not understand this version of the command; use the agent's version`;
      throw new ServerError("bad-answer", message);
    }
    // oxlint-disable-next-line typescript/no-unsafe-type-assertion -- the protocol's number stands for the types
    return document as unknown as Parsed<Value>;
  }

  #unauthorized(): ServerError {
    const message = this.client.hasTokenVariable
      ? `${this.url} does not accept LOCKSTEP_TOKEN`
      : `not logged in, or the login has ended; run "lockstep login ${this.url}", or set LOCKSTEP_TOKEN`;
    return new ServerError("not-logged-in", message);
  }

  /** The error for a response that a proxy, another program or an agent in trouble has sent. */
  #notOurs(status: number, message = `HTTP ${status}`): ServerError {
    const { url } = this;
    // While an agent restarts, a proxy may have no route to it.
    if (status >= 500 || status === 429 || (status === 404 && this.#hasAnswered)) {
      return new ServerError("unreachable", `${url} is not available: ${message}`);
    }
    if (status === 405) {
      return new ServerError(
        "bad-answer",
        `${url} allows no login and no action without agent.auth`,
      );
    }
    const advice =
      status >= 300 && status < 400
        ? "redirects, and the token follows no redirect"
        : "is not the status page of an agent that supports --server";
    return new ServerError("bad-answer", `${url} ${advice}: ${message}; name its agent.pageUrl`);
  }
}

function pathOf(stack: string | undefined): string {
  // A URL would resolve the names `.` and `..`, which no stack has.
  const segment = encodeURIComponent(stack ?? "").replace(/^\.{0,2}$/, "-");
  return stack === undefined ? "/api" : `/api/stacks/${segment}`;
}
