import { readFile } from "node:fs/promises";
import type { GitHttpRequest, GitHttpResponse, HttpClient } from "isomorphic-git";
import { type Dispatcher, request } from "undici";
import { SourceError } from "../../../core/base/errors.ts";
import { maskCredentials } from "../../http/credential-mask.ts";
import { createHttpsAgent, type NetworkSettings } from "../../http/https-agent.ts";
import { translateNetworkError } from "../../http/network-errors.ts";
import { readChunks, singleHeaders } from "../../http/response.ts";
import { findErrorPacket, quoteServer, serverError } from "./server-message.ts";
import { bodyFrom, bytesOf, type ExchangeBudget, type Transport } from "./transport.ts";

/** How to reach one repository. Proxies are values of `HTTPS_PROXY` and `NO_PROXY`, read by main. */
interface HttpAccess extends NetworkSettings {
  readonly url: string;
  readonly username: string | undefined;
  /** Read before each request; `undefined` for anonymous access. */
  readonly readToken: (() => Promise<string>) | undefined;
  /** The variable that should hold the token, for messages. */
  readonly tokenEnv: string | undefined;
  readonly checkRedirect?: (url: URL) => void;
  /** PEM file, trusted beside the usual roots. */
  readonly caFile: string | undefined;
  readonly connectTimeoutMs: number;
  /** The longest silence before and inside an answer. */
  readonly silenceTimeoutMs: number;
}

const ERROR_BYTES_MAX = 64 * 1024;
const REDIRECTS_MAX = 3;
const REDIRECT_STATUS = new Set([301, 302, 307, 308]);
/** As other Git clients do: any non-empty name goes with a token at GitHub, GitLab and Gitea. */
const DEFAULT_USERNAME = "x-access-token";

interface Exchange {
  readonly url: URL;
  readonly method: "GET" | "POST";
  readonly headers: Record<string, string>;
  readonly body: Buffer | undefined;
  readonly signal: AbortSignal;
}

/**
 * The HTTP side of isomorphic-git for one repository: time-outs, a size cap, own CA, proxy, few redirects.
 * Credentials go only to the origin that the config names. An answer is read to its end before it is handed on, because
 * the library loses errors of a stream that breaks half way. Throws `SourceError` for all that the network or server says.
 */
export class UndiciHttp implements Transport {
  readonly #access: HttpAccess;
  readonly #origin: string;
  #dispatcher: Dispatcher | undefined;
  /** Where the server moved the repository to: later POSTs go there, as git itself does. */
  #movedTo: string | undefined;
  #secrets: readonly string[] = [];
  #isClosed = false;

  constructor(access: HttpAccess) {
    this.#access = access;
    this.#origin = new URL(access.url).origin;
  }

  /** A client whose every exchange keeps within the budget. */
  client(budget: ExchangeBudget): HttpClient {
    return { request: async (asked) => await this.#request(asked, budget) };
  }

  /** The text without the credentials in use. */
  mask(text: string): string {
    return maskCredentials(text, this.#secrets);
  }

  async close(): Promise<void> {
    this.#isClosed = true;
    await this.#dispatcher?.destroy();
  }

  async #request(asked: GitHttpRequest, budget: ExchangeBudget): Promise<GitHttpResponse> {
    const exchange: Exchange = {
      url: new URL(this.#moved(asked.url)),
      method: asked.method === "POST" ? "POST" : "GET",
      headers: { ...asked.headers, "user-agent": "git/2.0 (lockstep)" },
      body: asked.body === undefined ? undefined : await bytesOf(asked.body),
      signal: AbortSignal.timeout(budget.timeoutMs),
    };
    try {
      return await this.#follow(exchange, budget, REDIRECTS_MAX);
    } catch (error) {
      throw translateNetworkError(error, this.#access.url, this.#access.httpsProxy) ?? error;
    }
  }

  #moved(url: string): string {
    const base = this.#access.url;
    const isOurs = this.#movedTo !== undefined && url.startsWith(`${base}/`);
    return isOurs ? `${this.#movedTo}${url.slice(base.length)}` : url;
  }

  async #follow(
    exchange: Exchange,
    budget: ExchangeBudget,
    hopsLeft: number,
  ): Promise<GitHttpResponse> {
    const response = await this.#send(exchange);
    const { location } = response.headers;
    if (REDIRECT_STATUS.has(response.statusCode) && typeof location === "string") {
      await response.body.dump();
      const url = this.#checkRedirect(exchange, location, hopsLeft);
      return await this.#follow({ ...exchange, url }, budget, hopsLeft - 1);
    }
    if (response.statusCode !== 200) {
      throw statusError(response.statusCode, await this.#readErrorText(response), this.#access);
    }
    const chunks = await readChunks(response.body, budget.responseBytesMax);
    if (chunks === undefined) {
      const message = `${this.#access.url}: the response is larger than ${budget.responseBytesMax} bytes`;
      throw new SourceError("too-large", message);
    }
    const said = findErrorPacket(chunks);
    if (said !== undefined) {
      throw serverError(this.#access.url, this.mask(said), exchange.method === "GET");
    }
    this.#rememberMove(exchange);
    return {
      url: exchange.url.href,
      method: exchange.method,
      headers: singleHeaders(response.headers),
      body: bodyFrom(chunks),
      statusCode: response.statusCode,
      statusMessage: "",
    };
  }

  async #send(exchange: Exchange): Promise<Dispatcher.ResponseData> {
    if (this.#isClosed) {
      throw new SourceError("unreachable", `${this.#access.url}: the connection is closed`);
    }
    this.#dispatcher ??= await this.#connect();
    const isOurOrigin = exchange.url.origin === this.#origin;
    const authorization = isOurOrigin ? await this.#authorization() : {};
    return await request(exchange.url, {
      method: exchange.method,
      headers: { ...exchange.headers, ...authorization },
      body: exchange.body ?? null,
      dispatcher: this.#dispatcher,
      headersTimeout: this.#access.silenceTimeoutMs,
      bodyTimeout: this.#access.silenceTimeoutMs,
      signal: exchange.signal,
    });
  }

  async #connect(): Promise<Dispatcher> {
    const { caFile, ...access } = this.#access;
    return createHttpsAgent({
      ...access,
      ca: caFile === undefined ? undefined : await readCa(caFile),
    });
  }

  async #authorization(): Promise<Record<string, string>> {
    const token = await this.#access.readToken?.();
    if (token === undefined) return {};
    const userAndToken = `${this.#access.username ?? DEFAULT_USERNAME}:${token}`;
    this.#secrets = [token, userAndToken];
    return { authorization: `Basic ${Buffer.from(userAndToken, "utf8").toString("base64")}` };
  }

  #checkRedirect(exchange: Exchange, location: string, hopsLeft: number): URL {
    const where = this.#access.url;
    if (hopsLeft === 0 || !URL.canParse(location, exchange.url.href)) {
      throw new SourceError(
        "unreachable",
        `${where}: too many redirects, or a redirect to an invalid URL`,
      );
    }
    const target = new URL(location, exchange.url);
    if (target.protocol !== "https:" && target.protocol !== exchange.url.protocol) {
      throw new SourceError(
        "unreachable",
        `${where}: refusing a redirect from https: to ${target.protocol}`,
      );
    }
    target.username = "";
    target.password = "";
    this.#access.checkRedirect?.(target);
    return target;
  }

  /** The server's explanation, such as a single sign-on notice. Web pages are not quoted. */
  async #readErrorText({ body, headers }: Dispatcher.ResponseData): Promise<string> {
    const chunks = await readChunks(body, ERROR_BYTES_MAX).catch(() => undefined);
    if (String(headers["content-type"]).includes("html")) return "";
    return quoteServer(this.mask(Buffer.concat(chunks ?? []).toString("utf8")));
  }

  /** `<new>/info/refs?service=…` after a redirect tells the repository's new place. */
  #rememberMove(exchange: Exchange): void {
    const tail = "/info/refs";
    const { origin, pathname } = exchange.url;
    if (exchange.method !== "GET" || !pathname.endsWith(tail)) return;
    const base = `${origin}${pathname.slice(0, -tail.length)}`;
    this.#movedTo = base === this.#access.url ? undefined : base;
  }
}

function statusError(status: number, said: string, access: HttpAccess): SourceError {
  function error(code: SourceError["code"], cause: string, advice?: string): SourceError {
    const message = `${access.url}: ${cause} (HTTP ${status}${said === "" ? "" : `: ${said}`})`;
    return new SourceError(code, advice === undefined ? message : `${message}; ${advice}`);
  }
  const unset =
    access.readToken === undefined && access.tokenEnv !== undefined
      ? `the environment variable ${access.tokenEnv} (source.tokenEnv) is unset or empty`
      : undefined;
  switch (status) {
    case 401:
    case 203:
      return access.readToken === undefined
        ? error(
            "unauthorized",
            "authentication required",
            unset ?? "set source.tokenFile or source.tokenEnv",
          )
        : error(
            "unauthorized",
            "authentication failed",
            "check the token and source.username (Bitbucket access tokens need x-token-auth)",
          );
    case 403:
      return error("forbidden", "access denied", unset);
    case 404:
    case 410:
      return error(
        "not-found",
        "repository not found",
        unset ?? "check source.url and that the credentials can read it",
      );
    case 408:
    case 504:
      return error("timed-out", "the request timed out");
    case 413:
      return error("too-large", "the request is too large for the server");
    default:
      return error("unreachable", "the request failed");
  }
}

async function readCa(path: string): Promise<string> {
  try {
    return await readFile(path, "utf8");
  } catch (error) {
    throw new SourceError(
      "not-found",
      `the CA file ${path} cannot be read: check source.caFile`,
      error,
    );
  }
}
