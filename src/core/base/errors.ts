/** When trying again can help: after a wait, after someone changes something, or not at all. */
type Retry = "after-wait" | "after-change" | "never";

/**
 * The world refused: network, API server, repository. Expected, reported, and
 * never a defect (see `invariant`) nor the user's text (see `Problem`).
 */
export abstract class AgentError extends Error {
  /** Stable: for logs, metrics and tests. Messages may change, codes may not. */
  abstract readonly code: string;
  abstract readonly retry: Retry;
}

/** What the API server refused, and when trying again can help. */
const CLUSTER_RETRY = {
  /** 409 on uid or resourceVersion: somebody wrote meanwhile. */
  conflict: "after-wait",
  /** 429, or 503 with Retry-After. */
  throttled: "after-wait",
  /** No answer: connection, time-out, TLS, 5xx without a name for it. */
  unreachable: "after-wait",
  /** No such kind is served (yet). */
  "unknown-kind": "after-wait",
  "missing-namespace": "after-wait",
  /** The namespace or the object is being deleted. */
  terminating: "after-wait",
  /** An admission webhook did not answer. */
  "webhook-failed": "after-wait",
  unauthorized: "after-change",
  /** No kubeconfig, context or server: which cluster is meant is not known. */
  "no-cluster": "after-change",
  /** A command needs a stack that was never synced to this cluster. */
  "no-such-stack": "after-change",
  /** Another tool's object where ours should be. */
  "not-ours": "after-change",
  forbidden: "after-change",
  /** Unknown field, wrong type, duplicate key, failed validation, denied by admission. */
  invalid: "after-change",
  /** A field that cannot be changed once it is set. */
  immutable: "after-change",
  "too-large": "after-change",
  /** Quota: 403 with "exceeded quota". */
  quota: "after-wait",
} as const satisfies Record<string, Retry>;

export type ClusterErrorCode = keyof typeof CLUSTER_RETRY;

/** The API server said no. `message` is one sentence that begins with the object's id when there is one. */
export class ClusterError extends AgentError {
  override readonly name = "ClusterError";
  readonly code: ClusterErrorCode;
  readonly retry: Retry;
  /** How long the server asked us to wait (Retry-After), in milliseconds. */
  readonly retryAfterMs: number | undefined;

  constructor(
    code: ClusterErrorCode,
    message: string,
    why: { readonly cause?: unknown; readonly retryAfterMs?: number | undefined } = {},
  ) {
    super(message, { cause: why.cause });
    this.code = code;
    this.retry = CLUSTER_RETRY[code];
    this.retryAfterMs = why.retryAfterMs;
  }
}

/** What the repository (as source or as ledger) refused, and when trying again can help. */
const SOURCE_RETRY = {
  unreachable: "after-wait",
  "timed-out": "after-wait",
  "not-found": "after-change",
  "no-such-branch": "after-change",
  "no-such-tag": "after-change",
  /** The SSH server's host key is unknown, changed or revoked. Nothing is known about the repository meanwhile. */
  "host-key-rejected": "after-wait",
  /** `source.verify` is set, and the commit has no valid signature by a trusted key. */
  "unverified-commit": "after-change",
  /** The signature could not be checked, so the commit is neither trusted nor rejected. */
  "cannot-verify": "after-wait",
  /** ssh, ssh-keygen or gpgv is not installed. */
  "program-missing": "after-wait",
  unauthorized: "after-change",
  forbidden: "after-change",
  /** The answer or a file is over a limit. */
  "too-large": "after-change",
  /** Something that we do not read: SHA-256 repository. */
  unsupported: "after-change",
  /** A commit that the remote no longer gives out. */
  "lost-commit": "after-change",
  /** The tip may be older than the commit that the cluster records: a mirror lags, or the branch was force-pushed. */
  "behind-cluster": "after-wait",
  /** Somebody else pushed first, more often than we try. */
  "lost-race": "after-wait",
  /** A hook or a protection rule refused the push. */
  "push-refused": "after-change",
  /** The key that signs our commits cannot be used. */
  "no-signature": "after-change",
  /** The agent's own folder for clones and exports cannot be written. */
  "no-work-folder": "after-change",
} as const satisfies Record<string, Retry>;

export type SourceErrorCode = keyof typeof SOURCE_RETRY;

/** The repository said no. `message` is one sentence without credentials. */
export class SourceError extends AgentError {
  override readonly name = "SourceError";
  readonly code: SourceErrorCode;
  readonly retry: Retry;

  constructor(code: SourceErrorCode, message: string, cause?: unknown) {
    super(message, { cause });
    this.code = code;
    this.retry = SOURCE_RETRY[code];
  }
}

/** What the forge refused, and when trying again can help. */
const FORGE_RETRY = {
  /** No connection, a certificate that is not trusted, a 5xx. */
  unreachable: "after-wait",
  "timed-out": "after-wait",
  /** The forge asks for patience until `retryAtMs`. */
  "rate-limited": "after-wait",
  /** An answer that is none of the forge's API: too long, no JSON, fields missing, a redirect to elsewhere. */
  "bad-answer": "after-wait",
  /** No token, or not one that the forge knows. */
  unauthorized: "after-change",
  /** The token may not do this. */
  forbidden: "after-change",
  /** No such repository, branch, commit or pull request, or the token may not see it. */
  "not-found": "after-change",
  /** The forge understood and said no. */
  refused: "after-change",
  /** A text over one of the port's limits; nothing was sent. */
  "too-large": "after-change",
} as const satisfies Record<string, Retry>;

export type ForgeErrorCode = keyof typeof FORGE_RETRY;

/** The forge said no. `message` is one sentence with the person's next step, without credentials. */
export class ForgeError extends AgentError {
  override readonly name = "ForgeError";
  readonly code: ForgeErrorCode;
  readonly retry: Retry;
  /** Epoch milliseconds before which the forge does not want to be asked again. */
  readonly retryAtMs: number | undefined;
  readonly httpStatus: number | undefined;

  constructor(
    code: ForgeErrorCode,
    message: string,
    why: {
      readonly cause?: unknown;
      readonly retryAtMs?: number | undefined;
      readonly httpStatus?: number;
    } = {},
  ) {
    super(message, { cause: why.cause });
    this.code = code;
    this.retry = FORGE_RETRY[code];
    this.retryAtMs = why.retryAtMs;
    this.httpStatus = why.httpStatus;
  }
}

/** Why an address cannot be listened on. */
const LISTEN_RETRY = {
  "port-in-use": "after-change",
  /** A port under 1024 without the right to it. */
  "port-forbidden": "after-change",
  /** The machine has no such address, or the name does not resolve. */
  "no-such-address": "after-change",
} as const satisfies Record<string, Retry>;

export type ListenErrorCode = keyof typeof LISTEN_RETRY;

/** The system did not let us listen. `message` names the address and the key of the config that sets it. */
export class ListenError extends AgentError {
  override readonly name = "ListenError";
  readonly code: ListenErrorCode;
  readonly retry: Retry;

  constructor(code: ListenErrorCode, message: string, cause?: unknown) {
    super(message, { cause });
    this.code = code;
    this.retry = LISTEN_RETRY[code];
  }
}
