/**
 * The branch of a pull request. It is one commit on the source branch's tip, rebuilt when the
 * proposal or that tip changes. Every method throws `SourceError`.
 */
export interface OfferBranchPort {
  /** The tip on the remote, or `undefined` if the branch does not exist. */
  findTip(): Promise<OfferTip | undefined>;
  /**
   * Creates the commit and moves the branch to it, unless it is up to date. The push succeeds only
   * if the branch is still at `expected`.
   */
  rebuild(change: OfferChange): Promise<RebuiltOffer>;
  close(): Promise<void>;
}

export interface OfferTip {
  readonly commit: string;
  /**
   * Whether the configured author committed it. If not, a user has taken over the branch, unless we
   * recorded pushing this commit.
   */
  readonly isOurs: boolean;
}

export interface OfferChange {
  /** The parent commit, which is the source branch's tip. */
  readonly base: string;
  /** Text by path from the repository's root. */
  readonly files: ReadonlyMap<string, string>;
  readonly message: string;
  /** The branch's expected tip, or `undefined` if it must not exist. */
  readonly expected: string | undefined;
}

/**
 * `empty`: the base already has these files. `lost`: one of the two branches has moved, so the
 * caller must retry.
 */
export type RebuiltOffer =
  | { readonly kind: "pushed" | "same"; readonly commit: string }
  | { readonly kind: "empty" | "lost" };
