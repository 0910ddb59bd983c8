/** Time and size limits for one remote repository. */
export interface GitLimits {
  readonly connectTimeoutMs: number;
  /** The longest wait for a response to start, and between two of its chunks. */
  readonly idleTimeoutMs: number;
  /** The time limit for listing refs, or for a push. */
  readonly shortTimeoutMs: number;
  /** The time limit for a clone or a fetch. */
  readonly packTimeoutMs: number;
  readonly refsBytesMax: number;
  readonly cloneBytesMax: number;
  /**
   * The size limit of an incremental fetch. A larger fetch, as after a rewritten branch, is
   * replaced by a new shallow clone.
   */
  readonly fetchBytesMax: number;
}

export const DEFAULT_GIT_LIMITS: GitLimits = {
  connectTimeoutMs: 10_000,
  idleTimeoutMs: 60_000,
  shortTimeoutMs: 60_000,
  packTimeoutMs: 600_000,
  refsBytesMax: 32 * 1024 * 1024,
  cloneBytesMax: 512 * 1024 * 1024,
  fetchBytesMax: 64 * 1024 * 1024,
};
