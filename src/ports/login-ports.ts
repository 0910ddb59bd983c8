import type { Permission } from "../core/config/install/rbac.ts";

/** A user, as in the `userInfo` of a TokenReview. */
export interface UserIdentity {
  readonly username: string;
  readonly groups: readonly string[];
  readonly uid?: string | undefined;
  readonly extra?: Readonly<Record<string, readonly string[]>> | undefined;
  /** Why the OpenID provider's groups are missing. */
  readonly warning?: string | undefined;
}

/** Asks the API server about other users. Methods throw `ClusterError` if it gives no answer. */
export interface AccessReviews {
  /** `undefined` if the token is invalid, or has none of the audiences. */
  reviewToken(token: string, audiences: readonly string[]): Promise<UserIdentity | undefined>;
  isAllowed(identity: UserIdentity, permission: Permission): Promise<boolean>;
}

/** A token whose issuer can say later whether it has been revoked. */
export interface RevocableToken {
  readonly issuer: "cluster" | "provider";
  readonly text: string;
  /** When it expires, in epoch milliseconds. */
  readonly endsAtMs: number;
}

export interface VerifiedLogin {
  readonly identity: UserIdentity;
  /** When its token expires, in epoch milliseconds. */
  readonly endsAtMs: number;
  /** Unset for an OpenID provider that cannot be asked about its tokens. */
  readonly token?: RevocableToken | undefined;
}

/** The authorization code flow of an OpenID provider. Methods throw `SourceError`. */
export interface IdentityProvider {
  /** Where to send the browser, and a secret that only this browser may keep until it returns. */
  begin(): Promise<{ readonly url: string; readonly secret: string }>;
  finish(query: URLSearchParams, secret: string): Promise<VerifiedLogin>;
  /** Whether the provider now refuses an access token that it has accepted. */
  isRevoked(token: string): Promise<boolean>;
}
