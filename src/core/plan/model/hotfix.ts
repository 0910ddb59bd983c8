/** The hot-fixes of a stack, as the planner sees them. */
export interface HotfixView {
  /** The state of each object's hot-fix. `ended`: the object's edits are still to be reverted. */
  readonly objects: ReadonlyMap<string, "active" | "ended">;
  /** The `at` time of each handled `AnnotatedRequest`, by `fingerprint`. */
  readonly requests: ReadonlyMap<string, string>;
}

/** A request to start, extend or end a hot-fix. */
export interface HotfixRequest {
  readonly id: string;
  /** `undefined` ends the hot-fix. */
  readonly end: { readonly afterMs: number } | { readonly atMs: number } | undefined;
  readonly reason: string;
}

/** A request in the annotation of a live object. */
export interface AnnotatedRequest extends HotfixRequest {
  /** Identifies the object and the annotation's text. */
  readonly fingerprint: string;
  /** When the annotation's field manager last wrote (RFC 3339). Empty if unknown. */
  readonly at: string;
  /**
   * How the annotation was written. `typed`: by `kubectl annotate`, `edit` or `patch`. `undo`: by
   * `kubectl rollout undo`.
   */
  readonly origin: "typed" | "undo" | "unknown";
}
