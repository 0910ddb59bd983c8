import { LRUCache } from "lru-cache";
import { ForgeError, SourceError } from "../../core/model/base/errors.ts";
import { withoutTrailing } from "../../core/model/base/text.ts";
import { type Json, parseJson } from "../../core/model/object/json.ts";
import { HttpClient } from "../http/client.ts";
import { CaFileError, type Certificates, type NetworkSettings } from "../http/connections.ts";
import { translateNetworkError } from "../http/network-errors.ts";
import type { HttpResponse } from "../http/response.ts";
import { forgeErrorText, type ResponseSummary, translateForgeError } from "./errors.ts";

export const DEFAULT_FORGE_LIMITS = {
  connectTimeoutMs: 10_000,
  /** The longest wait for the headers, and between two chunks of the body. */
  idleTimeoutMs: 20_000,
  /** The time limit for one request, including its redirects. */
  timeoutMs: 30_000,
  // Large enough for any one GitLab merge request: its description has up to 1,048,576 characters,
  // and JSON takes six bytes for an escaped character.
  // See https://docs.gitlab.com/api/merge_requests/
  responseBytesMax: 8 * 1024 * 1024,
};

/** How to reach the API of one forge. */
export interface ForgeAccess extends NetworkSettings {
  /** The base URL, without a trailing slash. */
  readonly api: string;
  /** The repository's name, for messages. */
  readonly repository: string;
  /** The configuration key of these settings, for error messages: `reports.pullRequest`. */
  readonly section: string;
  /** Returns the current token. It is called before each request. */
  readonly readToken: () => Promise<string>;
  /** The headers that carry the token and name the API's version. */
  readonly headersOf: (token: string) => Readonly<Record<string, string>>;
  /** The path of a PEM file with CA certificates. */
  readonly caFile: string | undefined;
  readonly certificates?: Certificates;
  readonly limits: Readonly<typeof DEFAULT_FORGE_LIMITS>;
  /** Returns the time in epoch milliseconds. */
  readonly now: () => number;
  /** Checked just before any request but a GET is sent. */
  readonly mayWrite?: (() => boolean) | undefined;
}

export interface ForgeRequest {
  readonly method: "GET" | "POST" | "PATCH" | "PUT";
  /** Relative to the API's base URL, with a leading slash. */
  readonly path: string;
  readonly body?: object;
  /** Whether to cache the response by its ETag, and revalidate it on the next request. */
  readonly isConditional?: boolean;
}

/** A response with any status. */
export interface ForgeResponse extends ResponseSummary {
  /** `undefined` if the body is not JSON. */
  readonly json: Json | undefined;
  /**
   * Whether the forge returned 304, so that this is the cached response. Its headers may be
   * outdated.
   */
  readonly isNotModified: boolean;
}

/** A response that is cached for conditional requests. */
interface CachedResponse {
  readonly headers: ResponseSummary["headers"];
  readonly text: string;
}

/** A response exceeded the size limit. The caller may retry with a smaller page. */
export class ResponseTooLargeError extends ForgeError {}

/** The maximum total length of the responses that are cached for conditional requests. */
const CACHED_LENGTH_MAX = 16 * 1024 * 1024;

const REDIRECTS_MAX = 3;

/** Printable ASCII, which is safe in a header. */
export const VALID_TOKEN = /^[\x21-\x7e]{1,4096}$/;

/**
 * A client for the JSON API of one forge. Its methods throw `ForgeError`, with the code
 * `bad-answer` for an invalid response.
 */
export class ForgeClient {
  /** The paths of pages that were too large recently, and are not worth downloading again. */
  readonly oversizedPages = new LRUCache<string, true>({ max: 1_000, ttl: 3_600_000 });
  readonly #cachedResponses = new LRUCache<string, CachedResponse>({
    max: 2_000,
    maxSize: CACHED_LENGTH_MAX,
    sizeCalculation: ({ text }) => text.length + 1,
  });
  readonly access: ForgeAccess;
  readonly #client: HttpClient;

  constructor(access: ForgeAccess) {
    this.access = access;
    this.#client = new HttpClient({ ...access, connectTimeoutMs: access.limits.connectTimeoutMs });
  }

  /** Like `jsonOrThrow` for a GET request. */
  async get(path: string, action: string, { isConditional = false } = {}): Promise<Json> {
    return this.jsonOrThrow(await this.send({ method: "GET", path, isConditional }), action);
  }

  /** Like `jsonOrThrow` for a request with a body. */
  async write(
    method: ForgeRequest["method"],
    path: string,
    body: object,
    action: string,
  ): Promise<Json> {
    return this.jsonOrThrow(await this.send({ method, path, body }), action);
  }

  /**
   * Returns the JSON of a 2xx response. Throws for any other.
   * @param action Completes "cannot …" in error messages: `open a pull request`.
   */
  jsonOrThrow(response: ForgeResponse, action: string): Json {
    if (response.status < 200 || response.status >= 300) throw this.errorOf(response, action);
    if (response.json === undefined) {
      throw new ForgeError(
        "bad-answer",
        `${this.access.api}: the response (${response.status}) is not JSON: set ${this.access.section}.api to the base URL of the forge's API`,
      );
    }
    return response.json;
  }

  errorOf(response: ForgeResponse, action: string): ForgeError {
    const { api, repository, section, now } = this.access;
    return translateForgeError(response, { api, repository, section, action, nowMs: now() });
  }

  /**
   * Sends a request and returns the response, whatever its status. Redirects are followed only
   * within the API. A 304 yields the cached response, and is exempt from GitHub's rate limit.
   *
   * @see https://docs.github.com/en/rest/using-the-rest-api/best-practices-for-using-the-rest-api#use-conditional-requests-if-appropriate
   */
  async send({ method, path, body, isConditional = false }: ForgeRequest): Promise<ForgeResponse> {
    const { api, limits, headersOf } = this.access;
    const cachedResponse = isConditional ? this.#cachedResponses.get(path) : undefined;
    const etag = cachedResponse?.headers["etag"];
    try {
      const token = await this.#readToken();
      this.#requireLease(method);
      const response = await this.#client.send({
        url: parseUrl(`${api}${path}`, this.access.section),
        method,
        headers: {
          accept: "application/json",
          ...headersOf(token),
          ...(etag === undefined ? {} : { "if-none-match": etag }),
          ...(body === undefined ? {} : { "content-type": "application/json" }),
        },
        body: body === undefined ? undefined : JSON.stringify(body),
        signal: AbortSignal.timeout(limits.timeoutMs),
        idleTimeoutMs: limits.idleTimeoutMs,
        followRedirect: async (redirect, redirectCount) => {
          const target =
            redirectCount < REDIRECTS_MAX ? chooseRedirect(redirect, method, api) : undefined;
          // Drain the redirect's body before following it.
          if (target !== undefined) await this.#readText(redirect);
          return target;
        },
      });
      const received = { headers: response.joinedHeaders(), text: await this.#readText(response) };
      const isNotModified = response.status === 304 && cachedResponse !== undefined;
      const { headers, text } = isNotModified ? cachedResponse : received;
      if (isConditional && response.status === 200 && headers["etag"] !== undefined) {
        this.#cachedResponses.set(path, received);
      }
      const json = text.trim() === "" ? null : parseJson(text);
      return {
        status: isNotModified ? 200 : response.status,
        headers,
        isNotModified,
        json,
        detail: forgeErrorText(json, [token]),
      };
    } catch (error) {
      throw this.#translateError(error);
    }
  }

  async close(): Promise<void> {
    await this.#client.close();
  }

  #requireLease(method: ForgeRequest["method"]): void {
    if (method === "GET" || this.access.mayWrite?.() !== false) return;
    throw new ForgeError("unreachable", "this process does not hold the stack's Lease");
  }

  async #readToken(): Promise<string> {
    const token = await this.access.readToken();
    if (VALID_TOKEN.test(token)) return token;
    throw new ForgeError(
      "unauthorized",
      `${this.access.api}: the token contains invalid characters: check ${this.access.section}.tokenFile or tokenEnv`,
    );
  }

  async #readText(response: HttpResponse): Promise<string> {
    const { responseBytesMax } = this.access.limits;
    const body = await response.read(responseBytesMax);
    if (body !== undefined) return body.toString("utf8");
    const message = `${this.access.api}: the response exceeds ${responseBytesMax} bytes`;
    // A smaller page can help only if the response is JSON. Anything else suggests a wrong URL.
    if (response.joinedHeaders()["content-type"]?.includes("json") ?? true) {
      throw new ResponseTooLargeError("bad-answer", message);
    }
    throw new ForgeError(
      "bad-answer",
      `${message}: check that ${this.access.section}.api is the base URL of the forge's API`,
    );
  }

  /** Turns network, CA file and credential errors into `ForgeError`. Others pass through. */
  #translateError(error: unknown): unknown {
    if (error instanceof ForgeError) return error;
    if (error instanceof CaFileError) {
      const message = `${error.message}: check ${this.access.section}.caFile`;
      return new ForgeError("unreachable", message, { cause: error.cause });
    }
    const networkError =
      error instanceof SourceError
        ? error
        : translateNetworkError(error, this.access.api, this.access.httpsProxy);
    if (networkError === undefined) return error;
    const { code, message } = networkError;
    const forgeCode = code === "timed-out" || code === "unauthorized" ? code : "unreachable";
    return new ForgeError(forgeCode, message, { cause: error });
  }
}

/**
 * Parses the API's URL, or throws `ForgeError`. The URL can still be invalid here, because
 * configuration validation lets some malformed IPv6 addresses through.
 */
function parseUrl(text: string, section: string): URL {
  if (URL.canParse(text)) return new URL(text);
  throw new ForgeError(
    "unreachable",
    `${section}.api is not a valid URL: set it to the base URL of the forge's API`,
  );
}

/**
 * The redirects that are followed for any method. 302 is followed only for GET, because most
 * clients follow a 302 by turning a POST into a GET.
 */
const ANY_METHOD_REDIRECTS = new Set([301, 307, 308]);

/**
 * The redirect's target if it is within the API, as for a renamed repository. The token must not go
 * to another origin, or to another path such as a login page.
 */
function chooseRedirect(response: HttpResponse, method: string, api: string): URL | undefined {
  const { status, url } = response;
  const isFollowed = ANY_METHOD_REDIRECTS.has(status) || (status === 302 && method === "GET");
  const location = response.joinedHeaders()["location"] ?? "";
  if (!isFollowed || location === "" || !URL.canParse(location, url.href)) return undefined;
  const target = new URL(location, url);
  return isInside(target, new URL(api)) ? target : undefined;
}

function isInside(target: URL, base: URL): boolean {
  const folder = `${withoutTrailing(base.pathname, "/")}/`;
  const hasNoCredentials = target.username === "" && target.password === "";
  return hasNoCredentials && target.origin === base.origin && target.pathname.startsWith(folder);
}
