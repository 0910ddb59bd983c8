import { describeSecretUse } from "../../../core/config/secret-refs.ts";
import { isLoopback } from "../../../core/config/values/network.ts";
import { RenderError } from "../../../core/manifests/render/error.ts";
import { withSecretErrors } from "../../../core/manifests/render/secret-errors.ts";
import { SourceError } from "../../../core/model/base/errors.ts";
import { errorCode } from "../../files/errors.ts";
import { HttpClient } from "../../http/client.ts";
import { CaFileError, isCertificateError, type NetworkSettings } from "../../http/connections.ts";
import { timeoutSignal } from "../../http/timeout-signal.ts";
import type { RemoteAccess } from "./access.ts";
import { UNLISTED_ADVICE } from "./login-limit.ts";

const REDIRECTS_MAX = 5;
const BODY_MIB_MAX = 128;
const CONNECT_TIMEOUT_MS = 10_000;

interface Network extends NetworkSettings {
  readonly timeoutMs: number;
}

export interface Download {
  readonly url: URL;
  /** The file and line that reference the download. */
  readonly where: string;
  /** The allowed URLs whose redirects and links led here. */
  readonly via?: readonly URL[];
  readonly method?: "GET" | "HEAD";
  readonly accept?: string | undefined;
  /**
   * Whether the server is an OCI registry. Credentials are then sent only after an anonymous
   * request was denied, because some registries reject credentials that they did not ask for.
   */
  readonly isRegistry?: boolean;
  /** A registry's token. It replaces the configured credentials, for one origin only. */
  readonly token?: { readonly origin: string; readonly authorization: string } | undefined;
  /**
   * Set for a request to a token service: the URL of the registry that asked for the token. The
   * request is sent with that registry's Secret.
   */
  readonly tokenRequestedBy?: URL | undefined;
  readonly signal?: AbortSignal;
  /** Receives the body of a response with status 200 as it arrives. `body` is then empty. */
  readonly onChunk?: (chunk: Buffer) => void;
}

export interface DownloadResponse {
  readonly url: URL;
  readonly via: readonly URL[];
  readonly status: number;
  readonly headers: Readonly<Record<string, string | string[] | undefined>>;
  readonly body: Buffer;
  /** A description of the server's credentials Secret, for error messages. */
  readonly secretDescription?: string | undefined;
  /** Set if `LoginLimit` kept the host's credentials from the request. */
  readonly isLoginWithheld?: boolean;
}

export interface IndexResponses {
  get(download: Download, http: Downloader): Promise<DownloadResponse>;
}

/**
 * Sends GET and HEAD requests. Every redirect must lead to an allowed host, which receives only its
 * own credentials.
 */
export class Downloader {
  readonly #access: RemoteAccess;
  readonly #network: Network;
  readonly #indexes: IndexResponses | undefined;

  constructor(access: RemoteAccess, network: Network, indexes?: IndexResponses) {
    this.#indexes = indexes;
    this.#access = access;
    this.#network = network;
  }

  async read(download: Download): Promise<Buffer> {
    return bodyOf(await this.get(download), download.where);
  }

  /** Like `get`, for the `index.yaml` of a chart repository. */
  async getIndex(download: Download): Promise<DownloadResponse> {
    return this.#indexes?.get(download, this) ?? this.get(download);
  }

  async get(download: Download): Promise<DownloadResponse> {
    let { url, via = [] } = download;
    for (let hops = 0; hops <= REDIRECTS_MAX; hops += 1) {
      this.#access.check(url, download.where, via);
      const tokenRequestedBy =
        url.origin === download.url.origin ? download.tokenRequestedBy : undefined;
      const response = await this.#sendAuthorized({ ...download, url, via, tokenRequestedBy });
      const { location } = response.headers;
      if (Math.floor(response.status / 100) !== 3 || typeof location !== "string") return response;
      via = [...via, url];
      url = resolveLink(location, url, download.where);
    }
    throw downloadError(download, `more than ${REDIRECTS_MAX} redirects`);
  }

  async #sendAuthorized(download: Download): Promise<DownloadResponse> {
    const { url, token, isRegistry } = download;
    if (token?.origin === url.origin) return this.#send(download, token.authorization);
    if (isRegistry !== true) return this.#sendWithLogin(download);
    const response = await this.#send(download, undefined);
    const mayNeedLogin = [401, 403, 404].includes(response.status);
    if (!mayNeedLogin || bearerChallengeOf(response) !== undefined) return response;
    return this.#sendWithLogin(download, response);
  }

  /** @param anonymousResponse The result if there are no credentials. */
  async #sendWithLogin(
    download: Download,
    anonymousResponse?: DownloadResponse,
  ): Promise<DownloadResponse> {
    const authorization = await this.#readAuthorization(download);
    if (authorization === undefined) {
      const response = anonymousResponse ?? (await this.#send(download, undefined));
      return { ...response, isLoginWithheld: this.#withholdsLogin(download) };
    }
    const response = await this.#send(download, authorization);
    if (response.status !== 401) return response;
    // A helper's token may have expired.
    const renewed = await this.#readAuthorization(download, authorization);
    return renewed === authorization ? response : this.#send(download, renewed);
  }

  /** A token service gets the Secret or the helper's login of the registry that named it. */
  async #readAuthorization(download: Download, rejected?: string): Promise<string | undefined> {
    const { url, where, tokenRequestedBy = url } = download;
    const secrets = this.#access.secretsFor(tokenRequestedBy);
    if (secrets?.credentialsSecret === undefined && this.#withholdsLogin(download)) {
      return undefined;
    }
    const authorization =
      secrets?.credentialsSecret === undefined
        ? ((await this.#access.readHelperLogin(tokenRequestedBy, rejected)) ??
          (await this.#configuredAuthorization(url)))
        : await withSecretErrors(where, secrets.readAuthorization());
    if (authorization !== undefined && url.protocol !== "https:" && !isLoopback(url.hostname)) {
      throw downloadError(download, "credentials are sent only over HTTPS");
    }
    return authorization;
  }

  #withholdsLogin({ url, isRegistry, tokenRequestedBy }: Download): boolean {
    return (
      isRegistry !== true && tokenRequestedBy === undefined && this.#access.withholdsLogin(url)
    );
  }

  async #configuredAuthorization(url: URL): Promise<string | undefined> {
    const token = await this.#access.tokenFor(url);
    if (token === undefined) return undefined;
    const username = this.#access.credentialsFor(url)?.username ?? "token";
    return `Basic ${Buffer.from(`${username}:${token}`).toString("base64")}`;
  }

  /**
   * Sends one request without following redirects. Each request has its own client and timeout,
   * because the CA file depends on the host.
   */
  async #send(download: Download, authorization: string | undefined): Promise<DownloadResponse> {
    const { url, via = [], where, accept, method = "GET" } = download;
    const caFile = this.#access.caFileFor(url);
    const secrets = this.#access.secretsFor(download.tokenRequestedBy ?? url);
    const certificates = await withSecretErrors(where, secrets?.readCertificates(url.origin));
    const client = new HttpClient({
      ...this.#network,
      caFile,
      certificates,
      connectTimeoutMs: CONNECT_TIMEOUT_MS,
      checkAddresses: async (target, route) => this.#access.checkAddresses(target, route),
    });
    const timeout = timeoutSignal(this.#network.timeoutMs);
    const signal = AbortSignal.any([timeout, download.signal ?? timeout]);
    try {
      const headers = { accept, authorization };
      const response = await client.send({ url, method, headers, signal });
      const chunks: Buffer[] = [];
      const onChunk = response.status === 200 ? download.onChunk : undefined;
      if (
        !(await response.stream(BODY_MIB_MAX * 2 ** 20, onChunk ?? ((each) => chunks.push(each))))
      ) {
        throw downloadError({ url, where }, `larger than ${BODY_MIB_MAX} MiB`);
      }
      const body = Buffer.concat(chunks);
      const { status, headers: responseHeaders } = response;
      const secretDescription =
        secrets?.credentialsSecret && describeSecretUse(secrets.credentialsSecret);
      return { url, via, status, headers: responseHeaders, body, secretDescription };
    } catch (error) {
      throw translateError(error, { url, where }, caFile, timeout);
    } finally {
      await client.close();
    }
  }
}

function translateError(
  error: unknown,
  { url, where }: Download,
  caFile: string | undefined,
  timeout: AbortSignal,
): Error {
  if (error instanceof RenderError) return error;
  if (error instanceof SourceError) {
    if (error.code === "forbidden") return downloadError({ url, where }, error.message);
    return new SourceError(error.code, `${where}: ${describeFailure(url, error.message)}`);
  }
  if (error instanceof CaFileError) {
    return downloadError({ url, where }, `cannot read the CA file ${caFile}`);
  }
  if (timeout.aborted) {
    return new SourceError("timed-out", `${where}: ${describeFailure(url, "timed out")}`);
  }
  const code = errorCode(error) ?? "no connection";
  const reason = isCertificateError(error)
    ? `the server's certificate is not trusted (${code}); set caFile to its CA certificate, in source.credentials for ${url.host}`
    : code;
  return new SourceError("unreachable", `${where}: ${describeFailure(url, reason)}`, error);
}

/** Resolves a link in a server's response. It must not lead from HTTPS to HTTP. */
export function resolveLink(link: string, url: URL, where: string): URL {
  const next = URL.canParse(link, url.href) ? new URL(link, url) : undefined;
  if (next !== undefined && [url.protocol, "https:"].includes(next.protocol)) return next;
  throw downloadError({ url, where }, "it points to an address that is not HTTPS");
}

/** The `WWW-Authenticate` header of a response that asks for a token. */
export function bearerChallengeOf({ status, headers }: DownloadResponse): string | undefined {
  const challenge = String(headers["www-authenticate"]);
  return status === 401 && /^bearer /i.test(challenge) ? challenge : undefined;
}

export function parseChallenge(challenge: string): Map<string, string> {
  return new Map(
    Array.from(
      challenge.matchAll(/\b(\w+)=(?:"([^"]*)"|([^\s,]*))/g),
      ([, key = "", quoted, bare = ""]) => [key.toLowerCase(), quoted ?? bare],
    ),
  );
}

export function bodyOf(response: DownloadResponse, where: string): Buffer {
  checkStatus(response, where);
  return response.body;
}

/** Throws unless the status is 200. */
export function checkStatus(response: DownloadResponse, where: string): void {
  const { url, status, secretDescription = "source.credentials" } = response;
  if (status === 200) return;
  if (status === 429 || status >= 500) {
    throw new SourceError("unreachable", `${where}: ${describeFailure(url, `HTTP ${status}`)}`);
  }
  if (response.isLoginWithheld === true) {
    const what = describeFailure(url, `HTTP ${status}`);
    throw new RenderError({ where, what, expected: UNLISTED_ADVICE }, { isTransient: true });
  }
  if (status !== 401 && status !== 403) throw downloadError({ url, where }, `HTTP ${status}`);
  const reason = `HTTP ${status}; check ${secretDescription} for ${url.host}`;
  throw downloadError({ url, where }, reason, "LoginRefused");
}

/**
 * The error for a failed download. It is transient, so the same commit is retried: the server may
 * respond differently later.
 */
export function downloadError(
  { url, where }: Download,
  reason: string,
  code?: "LoginRefused",
): RenderError {
  const expected = "a published version that the agent may read";
  const problem = { where, what: describeFailure(url, reason), expected, ...(code && { code }) };
  return new RenderError(problem, { isTransient: true });
}

/**
 * Describes a failed download. The URL's user and query are left out, because they can hold
 * credentials.
 */
function describeFailure(url: URL, reason: string): string {
  return `cannot download ${url.origin}${url.pathname}: ${reason}`;
}
