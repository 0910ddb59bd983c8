import { createPrivateKey } from "node:crypto";
import { ForgeError, SourceError } from "../../core/model/base/errors.ts";
import { type Json, numberAt, textAt } from "../../core/model/object/json.ts";
import { type RecordingOptions, TokenFile } from "../files/secrets.ts";
import { type ForgeAccess, ForgeClient, type ForgeRequest, VALID_TOKEN } from "./client.ts";
import { gitHubHeaders } from "./github.ts";

/**
 * How long a token is reused. Tokens are valid for an hour, but are renewed sooner in case one was
 * revoked or lacks a newly granted permission.
 */
const TOKEN_REUSE_MS = 600_000;

/** How long a failed request for a token is cached, unless GitHub names a time to retry. */
const FAILURE_CACHE_MS = 5_000;

const ADVICE_BY_STATUS: ReadonlyMap<number, string> = new Map([
  [401, "check source.githubApp.appId, the private key and the system clock"],
  [403, "check that its installation is not suspended"],
  [404, "install the app on the repository"],
]);

interface AppAccess extends Omit<ForgeAccess, "readToken" | "headersOf">, RecordingOptions {
  /** The app's number, or its client id. GitHub takes either as the issuer of a JWT. */
  readonly appId: number | string;
  /** If unset, the installation on the repository. */
  readonly installationId?: number | undefined;
  /** `origin` names the Secret that holds `pem`. Without `pem`, it is the path of a PEM file. */
  readonly privateKey: { readonly origin: string; readonly pem?: string };
}

/**
 * Provides the installation tokens of a GitHub App. They are requested through `ForgeClient`, so
 * that the configured proxy, CA and limits apply.
 */
export class GitHubApp {
  readonly #access: AppAccess;
  readonly #openClient: (access: ForgeAccess) => ForgeClient;
  #token: Promise<string> | undefined;
  #renewAtMs = 0;

  constructor(access: AppAccess, openClient = (config: ForgeAccess) => new ForgeClient(config)) {
    this.#openClient = openClient;
    this.#access = access;
  }

  /** @throws {ForgeError} */
  async readToken(): Promise<string> {
    const nowMs = this.#access.now();
    if (this.#token === undefined || nowMs >= this.#renewAtMs) {
      this.#renewAtMs = nowMs + TOKEN_REUSE_MS;
      this.#token = this.#requestToken();
    }
    return await this.#token;
  }

  /**
   * Like `readToken`, but with the errors that a Git transport expects.
   *
   * @throws {SourceError}
   */
  async readGitToken(): Promise<string> {
    try {
      return await this.readToken();
    } catch (error) {
      if (!(error instanceof ForgeError)) throw error;
      const code = error.retry === "after-wait" ? "unreachable" : "unauthorized";
      throw new SourceError(code, error.message, error);
    }
  }

  async #requestToken(): Promise<string> {
    const { api, repository, installationId, now, recordCredentials } = this.#access;
    const http = this.#openClient({
      ...this.#access,
      headersOf: gitHubHeaders,
      readToken: async () => await this.#signJwt(),
    });
    try {
      const id =
        installationId ??
        numberAt(await this.#request(http, "GET", `/repos/${repository}/installation`), "id");
      const path = `/app/installations/${id ?? 0}/access_tokens`;
      const token = textAt(await this.#request(http, "POST", path), "token");
      recordCredentials?.([token ?? ""]);
      if (token !== undefined && VALID_TOKEN.test(token)) return token;
      // `bad-answer` is the error code for an invalid response.
      throw new ForgeError("bad-answer", `${api}: the response has no installation token`);
    } catch (error) {
      const retryAtMs = error instanceof ForgeError ? error.retryAtMs : undefined;
      this.#renewAtMs = retryAtMs ?? now() + FAILURE_CACHE_MS;
      throw error;
    } finally {
      await http.close();
    }
  }

  async #request(http: ForgeClient, method: ForgeRequest["method"], path: string): Promise<Json> {
    const { api, repository, appId } = this.#access;
    const action = `authenticate GitHub App ${appId}`;
    const response = await http.send({ method, path });
    const advice = ADVICE_BY_STATUS.get(response.status);
    if (advice === undefined || http.errorOf(response, action).code === "rate-limited") {
      return http.jsonOrThrow(response, action);
    }
    throw new ForgeError(
      "unauthorized",
      `${api}: ${repository}: cannot ${action} (${response.status}: ${response.detail}): ${advice}`,
    );
  }

  async #signJwt(): Promise<string> {
    const { appId, now, recordCredentials } = this.#access;
    const { origin, pem: pemInSecret } = this.#access.privateKey;
    const { default: sign } = await import("universal-github-app-jwt");
    const pem =
      pemInSecret ??
      (await new TokenFile(origin, recordCredentials, "the GitHub App's private key").read());
    try {
      // GitHub issues PKCS #1 keys, and the library signs with PKCS #8.
      const privateKey = createPrivateKey(pem).export({ type: "pkcs8", format: "pem" });
      return (await sign({ id: appId, privateKey, now: Math.floor(now() / 1_000) })).token;
    } catch {
      const key =
        pemInSecret === undefined ? "source.githubApp.privateKeyFile" : "githubAppPrivateKey";
      throw new ForgeError(
        "unauthorized",
        `${origin} is not an RSA private key: set ${key} to the PEM file from the app's settings`,
      );
    }
  }
}
