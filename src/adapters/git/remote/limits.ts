export const DEFAULT_GIT_LIMITS = {
  connectTimeoutMs: 10_000,
  /** The longest wait for a response to start, and between two of its chunks. */
  idleTimeoutMs: 60_000,
  /** The time limit for listing refs, or for a push. */
  shortTimeoutMs: 60_000,
  /** The time limit for a clone or a fetch. */
  packTimeoutMs: 600_000,
  refsBytesMax: 32 * 1024 * 1024,
  /**
   * The size limit of an incremental fetch. A larger fetch, as after a rewritten branch, is
   * replaced by one of the commit alone.
   */
  fetchBytesMax: 64 * 1024 * 1024,
};

/** Time and size limits for one remote repository. */
export type GitLimits = Readonly<typeof DEFAULT_GIT_LIMITS>;
