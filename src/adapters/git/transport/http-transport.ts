import { dequal } from "dequal";
import type { HttpClient as GitHttpClient, GitHttpRequest, GitHttpResponse } from "isomorphic-git";
import { describeSecretUse } from "../../../core/config/secret-refs.ts";
import { SourceError } from "../../../core/model/base/errors.ts";
import { HttpClient } from "../../http/client.ts";
import {
  type AddressCheck,
  CaFileError,
  type Certificates,
  type NetworkSettings,
} from "../../http/connections.ts";
import { maskCredentials } from "../../http/credential-mask.ts";
import { translateNetworkError } from "../../http/network-errors.ts";
import type { HttpResponse } from "../../http/response.ts";
import type { ServerSecrets } from "../../http/server-secrets.ts";
import { findErrorPacket, formatServerMessage, serverError } from "./server-message.ts";
import { bodyFrom, bytesOf, type GitTransport, type RequestLimits } from "./transport.ts";

interface HttpAccess extends NetworkSettings {
  readonly url: string;
  readonly username: string | undefined;
  /** Called before each request. `undefined` if no token is available. */
  readonly readToken: (() => Promise<string>) | undefined;
  /** The name of the token's environment variable, for messages. */
  readonly tokenEnv: string | undefined;
  readonly secrets?: ServerSecrets;
  readonly checkRedirect?: (url: URL) => void;
  readonly checkAddresses?: AddressCheck;
  /** A PEM file that is trusted in addition to Node's root certificates. */
  readonly caFile: string | undefined;
  readonly connectTimeoutMs: number;
  /** The longest wait for the headers, and between two chunks of the body. */
  readonly idleTimeoutMs: number;
}

const ERROR_BYTES_MAX = 64 * 1024;
const REDIRECTS_MAX = 3;
const REDIRECT_STATUSES = new Set([301, 302, 307, 308]);
/** The user name to send with a token. GitHub, GitLab and Gitea accept any non-empty name. */
const DEFAULT_USERNAME = "x-access-token";

/**
 * Git's smart HTTP transport for one repository. Credentials go only to the configured origin.
 * Responses for isomorphic-git are buffered, because it loses the error of a stream that breaks midway.
 * Network and server errors become `SourceError`.
 */
export class HttpTransport implements GitTransport {
  readonly #access: HttpAccess;
  readonly #origin: string;
  #http: HttpClient;
  #certificates: Certificates | undefined;
  #isClosed = false;
  /**
   * The repository's URL if the last `GET /info/refs` was redirected. As with Git itself, the POST
   * requests that follow go there, and the next GET starts from the configured URL again.
   */
  #redirectedUrl: string | undefined;
  /** The credentials that were last sent, which `mask` removes from messages. */
  #valuesToMask: readonly string[] = [];

  constructor(access: HttpAccess) {
    this.#access = access;
    this.#http = new HttpClient(access);
    this.#origin = new URL(access.url).origin;
  }

  client(requestLimits: RequestLimits): GitHttpClient {
    return { request: async (request) => await this.#request(request, requestLimits) };
  }

  mask(text: string): string {
    return maskCredentials(text, this.#valuesToMask);
  }

  async close(): Promise<void> {
    this.#isClosed = true;
    await this.#http.close();
  }

  /** Replaces the client when the certificates in the Secret have changed. */
  async #updateCertificates(): Promise<void> {
    const certificates = await this.#access.secrets?.readCertificates(this.#origin);
    if (this.#isClosed || dequal(certificates, this.#certificates)) return;
    const previous = this.#http;
    this.#certificates = certificates;
    this.#http = new HttpClient({ ...this.#access, certificates });
    await previous.close();
  }

  async #request(request: GitHttpRequest, requestLimits: RequestLimits): Promise<GitHttpResponse> {
    const method = request.method === "POST" ? "POST" : "GET";
    if (method === "GET") this.#redirectedUrl = undefined;
    const url = new URL(this.#applyRedirect(request.url));
    const body = request.body === undefined ? undefined : await bytesOf(request.body);
    await this.#updateCertificates();
    try {
      const response = await this.#http.send({
        url,
        method,
        headers: async (target) => ({
          ...request.headers,
          "user-agent": "git/2.0 (lockstep)",
          ...(target.origin === this.#origin ? await this.#authorizationHeader() : {}),
        }),
        body,
        signal: AbortSignal.timeout(requestLimits.timeoutMs),
        idleTimeoutMs: this.#access.idleTimeoutMs,
        followRedirect: async (redirect, redirectCount) =>
          await this.#followRedirect(redirect, redirectCount),
      });
      return await this.#toGitResponse(response, method, requestLimits);
    } catch (error) {
      if (error instanceof CaFileError) {
        throw new SourceError("not-found", `${error.message}: check source.caFile`, error.cause);
      }
      if (error instanceof SourceError) throw error;
      throw translateNetworkError(error, this.#access.url, this.#access.httpsProxy) ?? error;
    }
  }

  #applyRedirect(url: string): string {
    const base = this.#access.url;
    const isMoved = this.#redirectedUrl !== undefined && url.startsWith(`${base}/`);
    return isMoved ? `${this.#redirectedUrl}${url.slice(base.length)}` : url;
  }

  async #toGitResponse(
    response: HttpResponse,
    method: "GET" | "POST",
    requestLimits: RequestLimits,
  ): Promise<GitHttpResponse> {
    if (response.status !== 200) {
      const serverText = await this.#readErrorText(response);
      const { origin } = response.url;
      if (origin === this.#origin) throw statusError(response.status, serverText, this.#access);
      const url = `${this.#access.url} redirects to ${origin}`;
      if (![401, 203].includes(response.status)) {
        throw statusError(response.status, serverText, { ...this.#access, url });
      }
      const message = `${url}: authentication required (HTTP ${response.status}); credentials are not sent across a redirect, so use the new URL`;
      throw new SourceError("unauthorized", message);
    }
    const chunks: Buffer[] = [];
    const { responseBytesMax, onChunk = (chunk: Buffer) => chunks.push(chunk) } = requestLimits;
    if (!(await response.stream(responseBytesMax, onChunk))) {
      const message = `${this.#access.url}: the response is larger than ${responseBytesMax} bytes`;
      throw new SourceError("too-large", message);
    }
    const serverText = findErrorPacket(chunks);
    if (serverText !== undefined) {
      throw serverError(this.#access.url, this.mask(serverText), method === "GET");
    }
    if (method === "GET") this.#recordRedirect(response.url);
    return {
      url: response.url.href,
      method,
      headers: response.joinedHeaders(),
      body: bodyFrom(chunks),
      statusCode: response.status,
      statusMessage: "",
    };
  }

  async #authorizationHeader(): Promise<Record<string, string>> {
    const { secrets } = this.#access;
    if (secrets?.credentialsSecret !== undefined) {
      const authorization = await secrets.readAuthorization();
      if (authorization === undefined) return {};
      const [, value = ""] = authorization.split(" ");
      // Mask the header's value, and the password that a Basic value encodes.
      this.#valuesToMask = [value, String(Buffer.from(value, "base64")).replace(/^[^:]*:/, "")];
      return { authorization };
    }
    const token = await this.#access.readToken?.();
    if (token === undefined) return {};
    const userAndToken = `${this.#access.username ?? DEFAULT_USERNAME}:${token}`;
    this.#valuesToMask = [token, userAndToken];
    return { authorization: `Basic ${Buffer.from(userAndToken, "utf8").toString("base64")}` };
  }

  async #followRedirect(response: HttpResponse, redirectCount: number): Promise<URL | undefined> {
    const { location } = response.headers;
    if (!REDIRECT_STATUSES.has(response.status) || typeof location !== "string") return undefined;
    await response.discard();
    const where = this.#access.url;
    if (redirectCount === REDIRECTS_MAX || !URL.canParse(location, response.url.href)) {
      throw new SourceError(
        "unreachable",
        `${where}: too many redirects, or a redirect to an invalid URL`,
      );
    }
    const target = new URL(location, response.url);
    if (target.protocol !== "https:" && target.protocol !== response.url.protocol) {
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
  async #readErrorText(response: HttpResponse): Promise<string> {
    const body = await response.read(ERROR_BYTES_MAX).catch(() => undefined);
    if (String(response.headers["content-type"]).includes("html")) return "";
    return formatServerMessage(this.mask(body?.toString("utf8") ?? ""));
  }

  /** Records the repository's new URL after a redirect of `/info/refs`. */
  #recordRedirect({ origin, pathname }: URL): void {
    const suffix = "/info/refs";
    if (!pathname.endsWith(suffix)) return;
    const base = `${origin}${pathname.slice(0, -suffix.length)}`;
    this.#redirectedUrl = base === this.#access.url ? undefined : base;
  }
}

function isAnonymous({ readToken, secrets }: HttpAccess): boolean {
  return (readToken ?? secrets?.credentialsSecret) === undefined;
}

function loginAdvice({ secrets }: HttpAccess): string {
  return secrets?.credentialsSecret === undefined
    ? "check the token and source.username (Bitbucket access tokens need x-token-auth)"
    : `check ${describeSecretUse(secrets.credentialsSecret)}`;
}

function statusError(status: number, serverText: string, access: HttpAccess): SourceError {
  function error(code: SourceError["code"], cause: string, advice?: string): SourceError {
    const message = `${access.url}: ${cause} (HTTP ${status}${serverText === "" ? "" : `: ${serverText}`})`;
    return new SourceError(code, advice === undefined ? message : `${message}; ${advice}`);
  }
  const unsetVariableAdvice =
    access.readToken === undefined && access.tokenEnv !== undefined
      ? `the environment variable ${access.tokenEnv} (source.tokenEnv) is unset or empty`
      : undefined;
  switch (status) {
    // Status 203 is treated like 401, because some servers send their sign-in page with it.
    case 401:
    case 203:
      return isAnonymous(access)
        ? error(
            "unauthorized",
            "authentication required",
            unsetVariableAdvice ?? "set source.tokenFile or source.tokenEnv",
          )
        : error("unauthorized", "authentication failed", loginAdvice(access));
    case 403:
      return error("forbidden", "access denied", unsetVariableAdvice);
    case 404:
    case 410:
      return error(
        "not-found",
        "repository not found",
        unsetVariableAdvice ?? "check source.url and that the credentials can read it",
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
