import type { Dispatcher } from "undici";
import {
  type ConnectionSettings,
  createDispatcher,
  findPinnedAddresses,
  isCertificateError,
  type PinnedAddress,
  readCa,
} from "./connections.ts";
import { HttpResponse } from "./response.ts";

type RequestHeaders = Readonly<Record<string, string | undefined>>;

interface HttpRequest {
  readonly url: URL;
  /** A path to send unchanged, in place of the path and query of `url`. Redirects do not use it. */
  readonly rawPath?: string;
  readonly method: "GET" | "HEAD" | "POST" | "PATCH" | "PUT";
  /**
   * The headers, or a function that is called for the first URL and for each redirect, so that
   * credentials can depend on the target.
   */
  readonly headers: RequestHeaders | ((url: URL) => Promise<RequestHeaders>);
  readonly body?: Buffer | string | undefined;
  /** Aborts the request, its redirects and the reading of its body. */
  readonly signal: AbortSignal;
  /** The longest wait for the headers, and between two chunks of the body. */
  readonly idleTimeoutMs?: number;
  /**
   * Called for every response. To follow a redirect, it must consume the response's body and return
   * the target URL. The request is then repeated there with the same method and body. The callback
   * must also limit the number of redirects. By default, none is followed.
   */
  readonly followRedirect?: (
    response: HttpResponse,
    redirectCount: number,
  ) => Promise<URL | undefined>;
}

export class ClientClosedError extends Error {
  override readonly name = "ClientClosedError";

  constructor() {
    super("the connection is closed");
  }
}

/**
 * The HTTP client for everything except the Kubernetes API: Git, forges, downloads, notifications
 * and external targets. It connects on first use. Credentials, limits, the redirect policy and
 * error messages are up to each caller.
 */
export class HttpClient {
  readonly #settings: ConnectionSettings;
  /**
   * The addresses that `checkAddresses` has allowed for each origin. Connections use them instead of
   * a second DNS lookup.
   */
  readonly #addressesByOrigin = new Map<string, readonly PinnedAddress[]>();
  readonly #foundCas = new Map<string, string>();
  readonly #openDispatchers = new Set<Dispatcher>();
  #current: { readonly trustKey: string; readonly dispatcher: Dispatcher } | undefined;
  #isClosed = false;

  constructor(settings: ConnectionSettings) {
    this.#settings = settings;
  }

  /**
   * Returns the response whatever its status.
   *
   * @throws {CaFileError | ClientClosedError} and the network errors of undici and Node, untranslated.
   */
  async send(request: HttpRequest): Promise<HttpResponse> {
    let response = await this.#sendTo(request, request.url, request.rawPath);
    for (let redirectCount = 0; ; redirectCount += 1) {
      const target = await request.followRedirect?.(response, redirectCount);
      if (target === undefined) return response;
      response = await this.#sendTo(request, target);
    }
  }

  /** Aborts the requests in flight and rejects later ones. */
  async close(): Promise<void> {
    this.#isClosed = true;
    await Promise.all([...this.#openDispatchers].map(async (each) => each.destroy()));
  }

  /** A failed handshake has sent nothing, so any request may be repeated with another CA. */
  async #sendTo(request: HttpRequest, url: URL, path?: string): Promise<HttpResponse> {
    const earlierCa = this.#foundCas.get(url.origin);
    try {
      return await this.#sendOnce(request, url, path);
    } catch (error) {
      const ca = isCertificateError(error) ? await this.#settings.findCa?.(url) : undefined;
      if (ca === undefined || ca === earlierCa) throw error;
      this.#foundCas.set(url.origin, ca);
      return this.#sendOnce(request, url, path);
    }
  }

  async #sendOnce(
    { method, headers, body, signal, idleTimeoutMs }: HttpRequest,
    url: URL,
    path = url.pathname + url.search,
  ): Promise<HttpResponse> {
    const addresses = await findPinnedAddresses(this.#settings, url);
    if (addresses !== undefined) this.#addressesByOrigin.set(url.origin, addresses);
    const requestHeaders = typeof headers === "function" ? await headers(url) : headers;
    // Nothing may be awaited between these two, or another request could close the dispatcher.
    const dispatcher = this.#openDispatcher();
    const response = await dispatcher.request({
      origin: url.origin,
      path,
      method,
      headers: { "user-agent": "lockstep", ...requestHeaders },
      body: body ?? null,
      headersTimeout: idleTimeoutMs ?? null,
      bodyTimeout: idleTimeoutMs ?? null,
      signal,
    });
    return new HttpResponse(url, response);
  }

  /** Reads the CA file for each request, so that a rotated one takes effect. */
  #openDispatcher(): Dispatcher {
    const { caFile } = this.#settings;
    const ca = caFile === undefined ? undefined : readCa(caFile);
    if (this.#isClosed) throw new ClientClosedError();
    const previous = this.#current;
    const trustKey = [ca, ...this.#foundCas].join("\0");
    if (previous?.trustKey === trustKey) return previous.dispatcher;
    const dispatcher = createDispatcher(
      this.#settings,
      this.#addressesByOrigin,
      ca,
      this.#foundCas,
    );
    this.#current = { trustKey, dispatcher };
    this.#openDispatchers.add(dispatcher);
    // The requests in flight may finish.
    previous?.dispatcher.close(() => this.#openDispatchers.delete(previous.dispatcher));
    return dispatcher;
  }
}
