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

const LIMITS = { timeoutMs: 10_000, responseBytes: 1024 * 1024, discoveryMs: 60_000 } as const;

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
  const discovered = new LRUCache<string, openid.Configuration>({
    max: 1,
    ttl: LIMITS.discoveryMs,
    // The key is the client secret, so that a rotated one takes effect at once.
    fetchMethod: async (secret) => discover(oidc, client, secret || undefined),
  });
  async function use<Result>(step: (provider: openid.Configuration) => Promise<Result>) {
    try {
      return await step(await discovered.forceFetch((await readSecret()) ?? ""));
    } catch (error) {
      if (!(error instanceof Error)) throw error;
      // The cause is left out, because it may hold the tokens.
      const code = "error" in error ? ` (${String(error.error)})` : "";
      const cause = error.cause instanceof Error ? `: ${error.cause.message}` : "";
      throw new SourceError("unauthorized", `${oidc.issuer}: ${error.message}${code}${cause}`);
    }
  }
  return {
    begin: async () =>
      use(async (provider) => {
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
      }),
    finish: async (query, secret) =>
      use(async (provider) => {
        const url = new URL(`${redirectUrl}?${query.toString()}`);
        const tokens = await openid.authorizationCodeGrant(provider, url, {
          pkceCodeVerifier: secret,
          expectedState: derive("state", secret),
          expectedNonce: derive("nonce", secret),
        });
        const claims = tokens.claims();
        if (claims === undefined) throw new Error("the response has no ID token");
        // Some providers keep the claims of a scope out of the ID token.
        const needsUserInfo =
          !(oidc.usernameClaim in claims && oidc.groupsClaim in claims) &&
          provider.serverMetadata().userinfo_endpoint !== undefined;
        const userInfo = needsUserInfo
          ? await openid.fetchUserInfo(provider, tokens.access_token, claims.sub)
          : {};
        return {
          identity: identityOf({ ...userInfo, ...claims }, oidc),
          endsAtMs: claims.exp * 1000,
        };
      }),
  };
}

function derive(purpose: string, secret: string): string {
  return createHash("sha256").update(`${purpose} ${secret}`).digest("base64url");
}

async function discover(
  { issuer, clientId }: OidcConfig,
  client: HttpClient,
  secret: string | undefined,
): Promise<openid.Configuration> {
  function authenticate(
    ...[server, ...request]: Parameters<openid.ClientAuth>
  ): ReturnType<openid.ClientAuth> {
    const takesPost = server.token_endpoint_auth_methods_supported?.includes("client_secret_post");
    const method = takesPost === true ? openid.ClientSecretPost : openid.ClientSecretBasic;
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
      return new Response(content, { status, headers: response.joinedHeaders() });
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
  return { username, groups: groups.filter((group) => !group.startsWith("system:")) };
}
