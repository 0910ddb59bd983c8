import { createHash } from "node:crypto";
import { resolve } from "node:path";
import { LRUCache } from "lru-cache";
import * as openid from "openid-client";
import type { OidcConfig } from "../../core/config/agent-config.ts";
import { SourceError } from "../../core/model/base/errors.ts";
import type { IdentityProvider, UserIdentity } from "../../ports/login-ports.ts";
import { openToken, type RecordingOptions, requireVariable } from "../files/secrets.ts";
import { HttpClient } from "../http/client.ts";
import type { NetworkSettings } from "../http/connections.ts";

const LIMITS = {
  timeoutMs: 10_000,
  responseBytes: 1024 * 1024,
  discoveryMs: 60_000,
  detailLength: 500,
  /** An access token is not asked about this close to its end, when its expiry could pass for a revocation. */
  clockSkewMs: 30_000,
} as const;

/**
 * The group of everyone who logs in with the provider. `system:authenticated` is never added: its
 * bindings were made for the cluster's users, and the provider may admit anyone with an account.
 */
const EVERYONE = "lockstep:authenticated";

interface Credentials {
  readonly secret: string | undefined;
  readonly prefersPost: boolean;
}

interface ProviderOptions extends NetworkSettings, RecordingOptions {
  readonly pageUrl: string;
  readonly configFolder: string;
  /** Reads an environment variable. */
  readonly read: (variable: string) => string | undefined;
}

/** Sends no request until the first login. */
export function openIdentityProvider(oidc: OidcConfig, options: ProviderOptions): IdentityProvider {
  const { clientSecretEnv: variable, clientSecretFile } = oidc;
  const redirectUrl = `${options.pageUrl}/login/callback`;
  const readFile = openToken(clientSecretFile, { ...options, token: undefined }, "the secret file");
  async function readSecret(): Promise<string | undefined> {
    return variable === undefined
      ? readFile?.()
      : requireVariable(variable, options.read(variable));
  }
  const caFile = oidc.caFile && resolve(options.configFolder, oidc.caFile);
  const client = new HttpClient({ ...options, caFile, connectTimeoutMs: LIMITS.timeoutMs });
  const discovered = new LRUCache<string, openid.Configuration, Credentials>({
    max: 2,
    ttl: LIMITS.discoveryMs,
    fetchMethod: async (_key, _stale, { context }) => discover(oidc, client, context),
  });
  async function connect(credentials: Credentials): Promise<openid.Configuration> {
    // The key has the client secret, so that a rotated one takes effect at once.
    return discovered.forceFetch(JSON.stringify(credentials), { context: credentials });
  }
  /** Whether to send the secret in the body, if the provider offers that. The last success decides. */
  let prefersPost = true;
  async function use<Result>(step: (credentials: Credentials) => Promise<Result>) {
    let secret: string | undefined;
    try {
      secret = (await readSecret()) || undefined;
      return await step({ secret, prefersPost });
    } catch (error) {
      if (!(error instanceof Error)) throw error;
      const message = `${oidc.issuer}: ${describeError(error)}`;
      throw new SourceError("unauthorized", secret ? message.replaceAll(secret, "***") : message);
    }
  }
  /** A provider lists the methods of all its clients, but may hold each client to one. */
  async function withEitherMethod<Result>(
    credentials: Credentials,
    step: (provider: openid.Configuration) => Promise<Result>,
  ): Promise<Result> {
    const provider = await connect(credentials);
    return step(provider).catch(async (first: unknown) => {
      const methods = provider.serverMetadata().token_endpoint_auth_methods_supported ?? [];
      const hasBoth = ["post", "basic"].every((each) => methods.includes(`client_secret_${each}`));
      if (!isInvalidClient(first) || !hasBoth || credentials.secret === undefined) throw first;
      const other = { ...credentials, prefersPost: !credentials.prefersPost };
      const result = await step(await connect(other)).catch((second: unknown) => {
        if (!isInvalidClient(second)) throw second;
        const answers = new Set([first, second].map(describeError));
        throw new Error(`${[...answers].join("; then ")}; check the client's ID and secret`);
      });
      prefersPost = other.prefersPost;
      return result;
    });
  }
  return {
    begin: async () => use(async (each) => beginFlow(await connect(each), oidc, redirectUrl)),
    finish: async (query, secret) =>
      use(async (credentials) => {
        const url = new URL(`${redirectUrl}?${query.toString()}`);
        return withEitherMethod(credentials, async (each) => finishFlow(each, oidc, url, secret));
      }),
    isRevoked: async (token) => use(async (each) => isRevoked(await connect(each), token)),
  };
}

async function beginFlow(
  provider: openid.Configuration,
  oidc: OidcConfig,
  redirectUrl: string,
): ReturnType<IdentityProvider["begin"]> {
  const secret = openid.randomPKCECodeVerifier();
  const url = openid.buildAuthorizationUrl(provider, {
    redirect_uri: redirectUrl,
    scope: [...new Set(["openid", ...oidc.scopes])].join(" "),
    code_challenge: await openid.calculatePKCECodeChallenge(secret),
    code_challenge_method: "S256",
    state: derive("state", secret),
    nonce: derive("nonce", secret),
  });
  return { url: url.href, secret };
}

async function finishFlow(
  provider: openid.Configuration,
  oidc: OidcConfig,
  url: URL,
  secret: string,
): ReturnType<IdentityProvider["finish"]> {
  const tokens = await openid.authorizationCodeGrant(provider, url, {
    pkceCodeVerifier: secret,
    expectedState: derive("state", secret),
    expectedNonce: derive("nonce", secret),
  });
  const claims = tokens.claims();
  if (claims === undefined) throw new Error("the response has no ID token");
  const endsAtMs = claims.exp * 1000;
  const endpoint = provider.serverMetadata().userinfo_endpoint;
  if (endpoint === undefined) return { identity: identityOf(claims, oidc), endsAtMs };
  const hasAllClaims = oidc.usernameClaim in claims && oidc.groupsClaim in claims;
  const { access_token: text, expires_in: seconds } = tokens;
  const tokenEndsAtMs = seconds === undefined ? endsAtMs : Date.now() + seconds * 1000;
  // Some providers keep the claims of a scope out of the ID token. Success also shows that a later
  // refusal of the access token means that it was revoked.
  return openid.fetchUserInfo(provider, text, claims.sub).then(
    (userInfo) => ({
      identity: identityOf(hasAllClaims ? claims : { ...userInfo, ...claims }, oidc),
      endsAtMs,
      token: { issuer: "provider", text, endsAtMs: tokenEndsAtMs - LIMITS.clockSkewMs },
    }),
    (error: unknown) => {
      if (!(error instanceof Error)) throw error;
      if (hasAllClaims) return { identity: identityOf(claims, oidc), endsAtMs };
      const failure = `the userinfo endpoint ${endpoint} failed: ${describeError(error)}`;
      if (!(oidc.usernameClaim in claims)) {
        throw new Error(`the ID token lacks the claim ${oidc.usernameClaim}, and ${failure}`);
      }
      // RBAC only grants, so a user without groups has no right too many.
      const warning = `the ID token lacks the claim ${oidc.groupsClaim}, and ${failure}`;
      return { identity: { warning, ...identityOf(claims, oidc) }, endsAtMs };
    },
  );
}

/** The userinfo endpoint answers 401 to a revoked token (RFC 6750, section 3.1). */
async function isRevoked(provider: openid.Configuration, token: string): Promise<boolean> {
  const url = new URL(provider.serverMetadata().userinfo_endpoint ?? "");
  const { status } = await openid
    .fetchProtectedResource(provider, token, url, "GET")
    .catch((error: unknown) => {
      if (error instanceof openid.WWWAuthenticateChallengeError) return error;
      throw error;
    });
  if (status !== 200 && status !== 401) throw new Error(`the userinfo endpoint answered ${status}`);
  return status === 401;
}

function isInvalidClient(error: unknown): error is openid.ResponseBodyError {
  return error instanceof openid.ResponseBodyError && error.error === "invalid_client";
}

/** Takes only texts from the cause, because it may hold the tokens. */
function describeError(error: Error): string {
  const code = "error" in error ? ` (${String(error.error)})` : "";
  const status = error instanceof openid.WWWAuthenticateChallengeError ? ` (${error.status})` : "";
  const description = "error_description" in error ? error.error_description : undefined;
  const detail = error.cause instanceof Error ? error.cause.message : description;
  const text = typeof detail === "string" ? `: ${detail.replaceAll(/\s+/g, " ")}` : "";
  return `${error.message}${code}${status}${text.slice(0, LIMITS.detailLength)}`;
}

function derive(purpose: string, secret: string): string {
  return createHash("sha256").update(`${purpose} ${secret}`).digest("base64url");
}

async function discover(
  { issuer, clientId }: OidcConfig,
  client: HttpClient,
  { secret, prefersPost }: Credentials,
): Promise<openid.Configuration> {
  function authenticate(
    ...[server, ...request]: Parameters<openid.ClientAuth>
  ): ReturnType<openid.ClientAuth> {
    const takesPost = server.token_endpoint_auth_methods_supported?.includes("client_secret_post");
    const method =
      takesPost === true && prefersPost ? openid.ClientSecretPost : openid.ClientSecretBasic;
    return (secret === undefined ? openid.None() : method(secret))(server, ...request);
  }
  // The configuration allows `http:` only on loopback.
  const plainHttp = issuer.startsWith("http:") ? [openid.allowInsecureRequests] : [];
  return openid.discovery(new URL(issuer), clientId, undefined, authenticate, {
    execute: [openid.enableNonRepudiationChecks, ...plainHttp],
    async [openid.customFetch](url, { method, headers, body }) {
      const response = await client.send({
        url: new URL(url),
        method: method === "POST" ? "POST" : "GET",
        headers,
        body: body instanceof URLSearchParams ? body.toString() : undefined,
        signal: AbortSignal.timeout(LIMITS.timeoutMs),
      });
      const { status } = response;
      const content = await response.read(LIMITS.responseBytes);
      const answerHeaders = new Headers(response.joinedHeaders());
      // Given a challenge, the library ignores the body, in which the token endpoint says what is wrong.
      if (method === "POST") answerHeaders.delete("www-authenticate");
      return new Response(content, { status, headers: answerHeaders });
    },
  });
}

/** Maps claims as the API server's `--oidc-…` flags do. Kubernetes reserves the names with `system:`. */
export function identityOf(claims: Record<string, unknown>, oidc: OidcConfig): UserIdentity {
  const name = claims[oidc.usernameClaim];
  if (typeof name !== "string" || name === "") {
    throw new Error(`the claim ${oidc.usernameClaim} is missing; check agent.auth.oidc.scopes`);
  }
  if (oidc.usernameClaim === "email" && (claims["email_verified"] ?? true) !== true) {
    throw new Error("the email address is not verified");
  }
  const username = oidc.usernamePrefix + name;
  if (username.startsWith("system:")) throw new Error("a user name cannot start with system:");
  const groups = [claims[oidc.groupsClaim]]
    .flat()
    .flatMap((group) => (typeof group === "string" ? oidc.groupsPrefix + group : []));
  return {
    username,
    groups: [...groups.filter((group) => !group.startsWith("system:")), EVERYONE],
    ...(hasGroupsOverage(claims, oidc) && { warning: OVERAGE }),
  };
}

const OVERAGE =
  "the provider sent no groups, because the user is in too many (groups overage). In Entra ID, send only the groups that are assigned to the application, or use app roles with groupsClaim: roles";

/** Above 200 groups, Entra ID names a source for the claim instead of sending it. */
function hasGroupsOverage(claims: Record<string, unknown>, { groupsClaim }: OidcConfig): boolean {
  const sources = claims["_claim_names"];
  const isElsewhere = typeof sources === "object" && sources !== null && groupsClaim in sources;
  return isElsewhere && !(groupsClaim in claims);
}
