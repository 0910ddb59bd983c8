import { readFile } from "node:fs/promises";
import { type Dispatcher, request } from "undici";
import { ForgeError, SourceError } from "../../core/base/errors.ts";
import { type Json, parseJson } from "../../core/object/json.ts";
import { createHttpsAgent, type NetworkSettings } from "../http/https-agent.ts";
import { translateNetworkError } from "../http/network-errors.ts";
import { readChunks, singleHeaders } from "../http/response.ts";
import { type AnswerHead, quoteForge, translateForgeRefusal } from "./errors.ts";

/** What one exchange may take. Bytes and milliseconds. */
export interface ForgeHttpLimits {
  readonly connectTimeoutMs: number;
  /** The longest silence before and inside an answer. */
  readonly silenceTimeoutMs: number;
  /** One question with its redirects. */
  readonly timeoutMs: number;
  readonly answerBytesMax: number;
}

/** How to reach the API of one forge. */
export interface ForgeAccess extends NetworkSettings {
  /** Without a slash at its end. */
  readonly api: string;
  /** For messages. */
  readonly repository: string;
  /** Read before each request. */
  readonly readToken: () => Promise<string>;
  /** The headers that carry the token and name the API's version. */
  readonly headersOf: (token: string) => Readonly<Record<string, string>>;
  /** PEM file. */
  readonly caFile: string | undefined;
  readonly limits: ForgeHttpLimits;
  /** Epoch milliseconds. */
  readonly now: () => number;
}

export interface ForgeQuestion {
  readonly method: "GET" | "POST" | "PATCH" | "PUT";
  /** Below the API's base, with a slash before it. */
  readonly path: string;
  readonly body?: Json;
  /** What it is for, in words that follow "may not": `open a pull request`. */
  readonly action: string;
}

/** Any answer, refusals too. */
interface ForgeAnswer extends AnswerHead {
  /** `undefined`: no JSON. */
  readonly json: Json | undefined;
}

const REDIRECTS_MAX = 3;

/** What an HTTP header can carry. */
const TOKEN = /^[\x21-\x7e]{1,4096}$/;

/** JSON over HTTPS to one forge: time-outs, a size cap, own CA, proxy, few redirects inside of the API. Throws `ForgeError` only. */
export class ForgeHttp {
  readonly #access: ForgeAccess;
  #opening: Promise<Dispatcher> | undefined;
  #isClosed = false;

  constructor(access: ForgeAccess) {
    this.#access = access;
  }

  /** The JSON of a 2xx answer. */
  async ask(question: ForgeQuestion): Promise<Json> {
    return this.expect(await this.send(question), question);
  }

  /** The JSON of an answer that has to be a 2xx. */
  expect(answer: ForgeAnswer, question: ForgeQuestion): Json {
    if (answer.status < 200 || answer.status >= 300) throw this.refusalOf(answer, question);
    if (answer.json === undefined) {
      throw new ForgeError(
        "bad-answer",
        `${this.#access.api}: the response (${answer.status}) is not JSON: set reports.pullRequest.api to the base URL of the forge's API`,
      );
    }
    return answer.json;
  }

  refusalOf(answer: ForgeAnswer, { action }: ForgeQuestion): ForgeError {
    const { api, repository, now } = this.#access;
    return translateForgeRefusal(answer, { api, repository, action, nowMs: now() });
  }

  /** Any answer; redirects inside of the API are followed. */
  async send(question: ForgeQuestion): Promise<ForgeAnswer> {
    const { api, limits } = this.#access;
    try {
      const token = await this.#readToken();
      const signal = AbortSignal.timeout(limits.timeoutMs);
      let url = parseUrl(`${api}${question.path}`);
      for (let hops = 0; ; hops += 1) {
        const answer = await this.#exchange(url, question, { token, signal });
        const next = chooseRedirect(answer, question.method, url, api);
        if (next === undefined || hops === REDIRECTS_MAX) return answer;
        url = next;
      }
    } catch (error) {
      throw this.#translate(error);
    }
  }

  async close(): Promise<void> {
    this.#isClosed = true;
    const opened = await this.#opening?.catch(() => undefined);
    await opened?.destroy();
  }

  async #readToken(): Promise<string> {
    const token = await this.#access.readToken();
    if (TOKEN.test(token)) return token;
    throw new ForgeError(
      "unauthorized",
      `${this.#access.api}: the token contains invalid characters: check reports.pullRequest.tokenFile or tokenEnv`,
    );
  }

  async #exchange(
    url: URL,
    { method, body }: ForgeQuestion,
    { token, signal }: { readonly token: string; readonly signal: AbortSignal },
  ): Promise<ForgeAnswer> {
    const { limits, headersOf } = this.#access;
    const response = await request(url, {
      method,
      headers: {
        accept: "application/json",
        "user-agent": "lockstep",
        ...headersOf(token),
        ...(body === undefined ? {} : { "content-type": "application/json" }),
      },
      body: body === undefined ? null : JSON.stringify(body),
      dispatcher: await this.#dispatcher(),
      headersTimeout: limits.silenceTimeoutMs,
      bodyTimeout: limits.silenceTimeoutMs,
      signal,
    });
    const text = await this.#readText(response.body);
    const json = text.trim() === "" ? null : parseJson(text);
    return {
      status: response.statusCode,
      headers: singleHeaders(response.headers),
      json,
      said: quoteForge(json, [token]),
    };
  }

  async #dispatcher(): Promise<Dispatcher> {
    if (this.#isClosed) {
      throw new ForgeError("unreachable", `${this.#access.api}: the connection is closed`);
    }
    this.#opening ??= this.#open();
    return await this.#opening;
  }

  async #open(): Promise<Dispatcher> {
    const { caFile, ...access } = this.#access;
    try {
      const ca = caFile === undefined ? undefined : await readFile(caFile, "utf8");
      return createHttpsAgent({
        ...access,
        ca,
        connectTimeoutMs: access.limits.connectTimeoutMs,
      });
    } catch (error) {
      // The file may be there the next time.
      this.#opening = undefined;
      throw new ForgeError(
        "unreachable",
        `the CA file ${caFile} cannot be read: check reports.pullRequest.caFile`,
        { cause: error },
      );
    }
  }

  async #readText(body: AsyncIterable<Buffer>): Promise<string> {
    const { answerBytesMax } = this.#access.limits;
    const chunks = await readChunks(body, answerBytesMax);
    if (chunks !== undefined) return Buffer.concat(chunks).toString("utf8");
    throw new ForgeError(
      "bad-answer",
      `${this.#access.api}: the response exceeds ${answerBytesMax} bytes: check that reports.pullRequest.api is the base URL of the forge's API`,
    );
  }

  /** What network and token file say; anything else is a defect and goes on as it is. */
  #translate(error: unknown): unknown {
    if (error instanceof ForgeError) return error;
    const refusal =
      error instanceof SourceError
        ? error
        : translateNetworkError(error, this.#access.api, this.#access.httpsProxy);
    if (refusal === undefined) return error;
    const { code, message } = refusal;
    const known = code === "timed-out" || code === "unauthorized" ? code : "unreachable";
    return new ForgeError(known, message, { cause: error });
  }
}

/** The configuration's checks let some IPv6 addresses pass that are none. */
function parseUrl(text: string): URL {
  if (URL.canParse(text)) return new URL(text);
  throw new ForgeError(
    "unreachable",
    "reports.pullRequest.api is not a valid URL: set it to the base URL of the forge's API",
  );
}

/** 302 turns a POST into a GET in most clients, so it is followed for GET alone. */
const ALL_METHODS = new Set([301, 307, 308]);

/**
 * Where an answer redirects to, if the token may follow: inside of the API, as for a repository that was renamed. Neither
 * another origin nor another part of this one (a page to sign in) gets it.
 */
function chooseRedirect(
  { status, headers }: ForgeAnswer,
  method: string,
  url: URL,
  api: string,
): URL | undefined {
  const isFollowed = ALL_METHODS.has(status) || (status === 302 && method === "GET");
  const location = headers["location"] ?? "";
  if (!isFollowed || location === "" || !URL.canParse(location, url.href)) return undefined;
  const target = new URL(location, url);
  return isInside(target, new URL(api)) ? target : undefined;
}

function isInside(target: URL, base: URL): boolean {
  const folder = `${base.pathname.replace(/\/+$/, "")}/`;
  const isPlain = target.username === "" && target.password === "";
  return isPlain && target.origin === base.origin && target.pathname.startsWith(folder);
}
