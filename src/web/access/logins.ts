import { createHash } from "node:crypto";
import { LRUCache } from "lru-cache";
import type { AuthConfig } from "../../core/config/agent-config.ts";
import { SourceError } from "../../core/model/base/errors.ts";
import { sessionsSecretName } from "../../core/model/base/stack-object-name.ts";
import { numberAt, parseJson } from "../../core/model/object/json.ts";
import type { ClusterPort } from "../../ports/cluster-port.ts";
import type { LogPort } from "../../ports/log-port.ts";
import type {
  IdentityProvider,
  RevocableToken,
  UserIdentity,
  VerifiedLogin,
} from "../../ports/login-ports.ts";
import type { Request } from "../http/server.ts";
import { StackOwners } from "./concealment.ts";
import { randomKey, SessionStore } from "./sessions.ts";
import { UserView, type UserViewDeps } from "./user-view.ts";

const LIMITS = {
  /** How long the review of a Kubernetes token counts. */
  tokenMs: 15_000,
  /** How long an OpenID provider's answer about its token counts. */
  providerMs: 60_000,
  sessionMs: 12 * 3_600_000,
  /** For a token that does not say when it expires. */
  opaqueSessionMs: 3_600_000,
  /** How long the browser may take to bring a code to `lockstep login`. */
  codeMs: 60_000,
  users: 500,
} as const;

/** Marks the key of a command's session, which is sent as a bearer token. */
const COMMAND_PREFIX = "lockstep_";

export interface LoginOptions extends Pick<UserViewDeps, "reviews"> {
  readonly config: AuthConfig;
  readonly cluster: Pick<ClusterPort, "findKind" | "read" | "apply">;
  readonly agent: { readonly name: string; readonly namespace: string };
  readonly provider: IdentityProvider | undefined;
  readonly log: LogPort;
}

type PageFacts = Pick<UserViewDeps, "view" | "now"> & { readonly url?: string | undefined };

/** Finds out who sent a request, by its bearer token or its cookie. Methods throw `ClusterError`. */
export class Logins {
  readonly options: LoginOptions & PageFacts;
  readonly #sessions: SessionStore;
  readonly #owners = new StackOwners();
  /** By the token's hash. */
  readonly #tokens = new LRUCache<string, VerifiedLogin>({ max: LIMITS.users });
  /** By the token's hash. */
  readonly #revocations = new LRUCache<
    string,
    { readonly askedAtMs: number; readonly isRevoked: Promise<boolean> }
  >({ max: LIMITS.users });
  readonly #views = new LRUCache<string, UserView>({ max: LIMITS.users });

  constructor(options: LoginOptions & PageFacts) {
    this.options = options;
    const { name, namespace } = options.agent;
    const id = { group: "", kind: "Secret", namespace, name: sessionsSecretName(name) };
    const secret = { id, apiVersion: "v1" };
    const { audiences, oidc } = options.config;
    const settings = JSON.stringify([audiences, oidc]);
    this.#sessions = new SessionStore({ ...options, secret, settings });
  }

  /** A request with an `Authorization` header never counts by its cookie. */
  async identify(request: Request): Promise<UserIdentity | undefined> {
    const key = this.#sessionKeyOf(request);
    if (key !== "") return (await this.#findValidSession(key))?.identity;
    if (request.headers.authorization === undefined) return undefined;
    return this.#identifyToken(bearerTokenOf(request));
  }

  /** The session of a browser. */
  async findSession(request: Request): Promise<VerifiedLogin | undefined> {
    const key = this.readCookie(request, "session");
    return key === "" ? undefined : this.#findValidSession(key);
  }

  /**
   * Stores a code for `lockstep login` as a short session, so that any replica can redeem it. Its key
   * has a space, which no cookie or token has.
   */
  async issueCode(login: VerifiedLogin, challenge: string): Promise<string> {
    const code = `${randomKey()}.${login.endsAtMs}`;
    const endsAtMs = Math.min(login.endsAtMs, this.options.now() + LIMITS.codeMs);
    await this.#sessions.begin({ ...login, endsAtMs }, `${code} ${challenge}`);
    return code;
  }

  /** Turns a code into a session that ends with the one that issued it. */
  async redeemCode(
    code: string,
    verifier: string,
  ): Promise<(Omit<VerifiedLogin, "token"> & { readonly token: string }) | undefined> {
    const key = `${code} ${createHash("sha256").update(verifier).digest("base64url")}`;
    const login = await this.#findValidSession(key);
    const token = COMMAND_PREFIX + randomKey();
    // The end is part of the key, so it cannot be changed.
    const endsAtMs = Number(code.slice(code.indexOf(".") + 1));
    if (login === undefined) return undefined;
    if (!(await this.#sessions.replace(key, token, { ...login, endsAtMs }))) return undefined;
    const { identity } = login;
    this.options.log.info("a user logged in a command", { user: identity.username });
    return { identity, endsAtMs, token };
  }

  viewOf(identity: UserIdentity): UserView {
    const key = keyOf(identity);
    const view =
      this.#views.get(key) ?? new UserView(identity, { ...this.options, owners: this.#owners });
    this.#views.set(key, view);
    return view;
  }

  async reviewToken(token: string): Promise<VerifiedLogin | undefined> {
    const { config, now, reviews } = this.options;
    const identity = token === "" ? undefined : await reviews.reviewToken(token, config.audiences);
    const claims = parseJson(Buffer.from(token.split(".")[1] ?? "", "base64url").toString("utf8"));
    const expiry = numberAt(claims, "exp");
    const endsAtMs = expiry === undefined ? now() + LIMITS.opaqueSessionMs : expiry * 1000;
    // The API server accepts a token for a minute after it has expired.
    if (identity === undefined || endsAtMs <= now()) return undefined;
    return { identity, endsAtMs, token: { issuer: "cluster", text: token, endsAtMs } };
  }

  /**
   * @param lengthMs Without it, the session ends with the login's token.
   * @returns the `Set-Cookie` header.
   */
  async beginSession(
    { identity, endsAtMs, token }: VerifiedLogin,
    lengthMs?: number,
  ): Promise<string> {
    const nowMs = this.options.now();
    const lifetimeMs = lengthMs ?? Math.min(endsAtMs - nowMs, LIMITS.sessionMs);
    const key = await this.#sessions.begin({ identity, endsAtMs: nowMs + lifetimeMs, token });
    // Forget the denials, so that a login shows every new right.
    this.#views.delete(keyOf(identity));
    const { username: user, warning } = identity;
    this.options.log.info("a user logged in", { user });
    if (warning !== undefined) this.options.log.warn(warning, { user });
    return this.cookie("session", key, lifetimeMs);
  }

  /** @returns the `Set-Cookie` header. */
  async endSession(request: Request): Promise<string> {
    const key = this.#sessionKeyOf(request);
    if (key !== "" && (await this.#sessions.find(key))) await this.#sessions.end(key);
    return this.cookie("session", "", 0);
  }

  cookie(name: string, value: string, lifetimeMs: number): string {
    const attributes = `Path=/; Max-Age=${Math.floor(lifetimeMs / 1000)}; HttpOnly; SameSite=Lax`;
    return `${this.#cookieName(name)}=${value}; ${attributes}${this.#isSecure ? "; Secure" : ""}`;
  }

  readCookie({ headers: { cookie = "" } }: Request, name: string): string {
    return (
      new RegExp(`(?:^|; *)${this.#cookieName(name)}=([\\w.-]+)(?:;|$)`).exec(cookie)?.[1] ?? ""
    );
  }

  /** A session counts only while the issuer of its token accepts that. */
  async #findValidSession(key: string): Promise<VerifiedLogin | undefined> {
    const session = await this.#sessions.find(key);
    if (session?.token === undefined) return session;
    if (session.token.issuer === "cluster") {
      const identity = await this.#identifyToken(session.token.text);
      return identity && { ...session, identity };
    }
    if (!(await this.#isRevokedByProvider(session.token))) return session;
    // Otherwise the session would count again once its token has expired.
    await this.#sessions.end(key);
    return undefined;
  }

  async #identifyToken(token: string): Promise<UserIdentity | undefined> {
    const hash = hashOf(token);
    const nowMs = this.options.now();
    const known = this.#tokens.get(hash);
    if (known !== undefined && known.endsAtMs > nowMs) return known.identity;
    const login = await this.reviewToken(token);
    if (login === undefined) return undefined;
    const { identity, endsAtMs } = login;
    this.#tokens.set(hash, { identity, endsAtMs: Math.min(endsAtMs, nowMs + LIMITS.tokenMs) });
    return identity;
  }

  /** An outage of the provider ends no session, and neither does the token's expiry, which `sessionLength` may outlast. */
  async #isRevokedByProvider({ text, endsAtMs }: RevocableToken): Promise<boolean> {
    const { log, now, provider } = this.options;
    if (provider === undefined || endsAtMs <= now()) return false;
    const known = this.#revocations.get(hashOf(text));
    if (known !== undefined && now() - known.askedAtMs < LIMITS.providerMs) return known.isRevoked;
    const isRevoked = provider.isRevoked(text).catch((error: unknown) => {
      if (!(error instanceof SourceError)) throw error;
      log.warn(`cannot check whether a login was revoked: ${error.message}`);
      return false;
    });
    this.#revocations.set(hashOf(text), { askedAtMs: now(), isRevoked });
    return isRevoked;
  }

  /** Empty if the request names no session. */
  #sessionKeyOf(request: Request): string {
    if (request.headers.authorization === undefined) return this.readCookie(request, "session");
    const token = bearerTokenOf(request);
    return token.startsWith(COMMAND_PREFIX) ? token : "";
  }

  get #isSecure(): boolean {
    return /^https:/i.test(this.options.url ?? "");
  }

  /** With `__Host-`, no other host of the domain can set the cookie. */
  #cookieName(name: string): string {
    return `${this.#isSecure ? "__Host-" : ""}lockstep-${name}`;
  }
}

function bearerTokenOf({ headers: { authorization = "" } }: Request): string {
  return /^Bearer +(\S+)$/i.exec(authorization)?.[1] ?? "";
}

function hashOf(token: string): string {
  return createHash("sha256").update(token).digest("base64");
}

function keyOf({ username, groups, uid, extra }: UserIdentity): string {
  return JSON.stringify([username, groups, uid, extra]);
}
