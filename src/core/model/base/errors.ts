/** When a retry can succeed: after a wait, after the user changes something, or never. */
type Retry = "after-wait" | "after-change" | "never";

/**
 * An expected failure of an external system, such as the API server or a Git remote. Bugs use
 * `invariant`, and invalid user input is returned as a value.
 */
export abstract class AgentError extends Error {
  /** A stable code for logs, metrics and tests. Messages may change, but codes may not. */
  abstract readonly code: string;
  abstract readonly retry: Retry;
}

/**
 * A handler for `catch` that turns an error of this class into `undefined`, and throws any other again.
 * @param codes If there are any, only these are tolerated.
 */
export function tolerate<Failure extends AgentError>(
  type: new (...parameters: never[]) => Failure,
  ...codes: readonly Failure["code"][]
): (error: unknown) => undefined {
  return (error) => {
    if (!(error instanceof type) || (codes.length > 0 && !codes.includes(error.code))) throw error;
  };
}

/** The codes of API server errors, each with its retry policy. */
const CLUSTER_RETRY = {
  /** 409 on uid or resourceVersion: another client wrote the object first. */
  conflict: "after-wait",
  /** 429, or 503 with Retry-After. */
  throttled: "after-wait",
  /** A connection or TLS failure, a timeout, or an unclassified 5xx. */
  unreachable: "after-wait",
  /** The kind is not served, or not yet. */
  "unknown-kind": "after-wait",
  "missing-namespace": "after-wait",
  /** The namespace or the object is being deleted. */
  terminating: "after-wait",
  /** An admission webhook did not answer. */
  "webhook-failed": "after-wait",
  /** 401. It says nothing about the object, and a token may be renewed at any time. */
  unauthorized: "after-wait",
  /** The kubeconfig, context or server is missing. */
  "no-cluster": "after-change",
  /** Lockstep cannot work safely on this version of Kubernetes. */
  "cluster-too-old": "after-change",
  /** A command needs a stack that was never synced to this cluster. */
  "no-such-stack": "after-change",
  /** A name that the stack needs, such as for its state or a hook, is already in use. */
  "not-ours": "after-change",
  /** A key of the state ConfigMap cannot be parsed, and ignoring it could do harm. */
  "damaged-state": "after-change",
  forbidden: "after-change",
  /** Unknown field, wrong type, duplicate key, failed validation, denied by admission. */
  invalid: "after-change",
  /** A field that cannot be changed once it is set. */
  immutable: "after-change",
  "too-large": "after-change",
  /** 403 with "exceeded quota". */
  quota: "after-wait",
} as const satisfies Record<string, Retry>;

export type ClusterErrorCode = keyof typeof CLUSTER_RETRY;

/**
 * An error from the API server. `message` is one sentence, and starts with the object's id if there
 * is one.
 */
export class ClusterError extends AgentError {
  override readonly name = "ClusterError";
  readonly code: ClusterErrorCode;
  readonly retry: Retry;
  /** The server's Retry-After, in milliseconds. */
  readonly retryAfterMs: number | undefined;
  /** The stack's access policy forbids the read, so no request was sent. */
  readonly isPolicyDenial: boolean;

  constructor(
    code: ClusterErrorCode,
    message: string,
    details: {
      readonly cause?: unknown;
      readonly retryAfterMs?: number | undefined;
      readonly isPolicyDenial?: true;
    } = {},
  ) {
    super(message, { cause: details.cause });
    this.code = code;
    this.retry = CLUSTER_RETRY[code];
    this.retryAfterMs = details.retryAfterMs;
    this.isPolicyDenial = details.isPolicyDenial === true;
  }
}

/** The codes of `SourceError`, each with its retry policy. */
const SOURCE_RETRY = {
  unreachable: "after-wait",
  "timed-out": "after-wait",
  "not-found": "after-change",
  "no-such-branch": "after-change",
  "no-such-tag": "after-change",
  /** The SSH server's host key is unknown, changed or revoked. */
  "host-key-rejected": "after-wait",
  /** `source.verify` is set, and the commit has no valid signature by a trusted key. */
  "unverified-commit": "after-change",
  /** The signature could not be checked, so the commit is neither trusted nor rejected. */
  "cannot-verify": "after-wait",
  /** ssh, ssh-keygen or gpgv is not installed. */
  "program-missing": "after-wait",
  unauthorized: "after-change",
  forbidden: "after-change",
  /** A response or a file exceeds a size limit. */
  "too-large": "after-change",
  /** The repository uses an unsupported feature, such as SHA-256 object names. */
  unsupported: "after-change",
  /** The source does not have the commit, or no longer has it. */
  "lost-commit": "after-change",
  /**
   * The branch's newest commit may be older than the commit that the cluster records: a mirror lags, or the
   * branch was force-pushed.
   */
  "behind-cluster": "after-wait",
  /** A child stack waits for a commit that its parent has not read, rejects or may not apply. */
  "held-by-parent": "after-change",
  /** Every push attempt was rejected, because another client had pushed first. */
  "lost-race": "after-wait",
  /** A hook or a protection rule refused the push. */
  "push-refused": "after-change",
  /** The key that signs Lockstep's commits cannot be used. */
  "no-signature": "after-change",
  /** The agent's work folder or a temporary folder cannot be written. */
  "no-work-folder": "after-change",
} as const satisfies Record<string, Retry>;

export type SourceErrorCode = keyof typeof SOURCE_RETRY;

/**
 * An error from a Git repository or another input of a stack, such as a registry, a folder or a
 * Secret. `message` is one sentence without credentials.
 */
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

/** A file of the stack's own repository cannot be fetched for now, although its commit was. */
export class UnfetchedFileError extends SourceError {}

/** The codes of forge API errors, each with its retry policy. */
const FORGE_RETRY = {
  /** A connection failure, an untrusted certificate or a 5xx. */
  unreachable: "after-wait",
  "timed-out": "after-wait",
  /** Requests are rate limited until `retryAtMs`. */
  "rate-limited": "after-wait",
  /** The response is too large, is not JSON, lacks fields, or redirects to another host. */
  "bad-answer": "after-wait",
  /** The token is missing or invalid. */
  unauthorized: "after-change",
  /** The token lacks a permission. */
  forbidden: "after-change",
  /** No such repository, branch, commit or pull request, or the token may not see it. */
  "not-found": "after-change",
  /** The forge rejected a valid request. */
  refused: "after-change",
  /** The content exceeds a size limit, so the request was not sent. */
  "too-large": "after-change",
} as const satisfies Record<string, Retry>;

export type ForgeErrorCode = keyof typeof FORGE_RETRY;

/**
 * An error from a forge. `message` is one sentence with the user's next step, without credentials.
 */
export class ForgeError extends AgentError {
  override readonly name = "ForgeError";
  readonly code: ForgeErrorCode;
  readonly retry: Retry;
  /** The earliest time for a retry, in epoch milliseconds. */
  readonly retryAtMs: number | undefined;
  readonly httpStatus: number | undefined;

  constructor(
    code: ForgeErrorCode,
    message: string,
    details: {
      readonly cause?: unknown;
      readonly retryAtMs?: number | undefined;
      readonly httpStatus?: number;
    } = {},
  ) {
    super(message, { cause: details.cause });
    this.code = code;
    this.retry = FORGE_RETRY[code];
    this.retryAtMs = details.retryAtMs;
    this.httpStatus = details.httpStatus;
  }
}

/** The codes of errors when opening a listening socket, each with its retry policy. */
const LISTEN_RETRY = {
  "port-in-use": "after-change",
  /** The process may not bind a port below 1024. */
  "port-forbidden": "after-change",
  /** The machine has no such address, or the name does not resolve. */
  "no-such-address": "after-change",
} as const satisfies Record<string, Retry>;

export type ListenErrorCode = keyof typeof LISTEN_RETRY;

/** A failure to listen on an address. `message` names the address and its configuration key. */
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

/**
 * The stack trace of an internal error. The error's other fields are left out, because they may
 * contain a cluster object, such as a Secret.
 */
export function stackTraceOf(error: unknown): string {
  return error instanceof Error ? (error.stack ?? error.message) : String(error);
}

/** A command's failure to use an agent's page. If the agent itself failed, `code` is that of its error. */
export class ServerError extends AgentError {
  override readonly name = "ServerError";
  readonly code: string;
  readonly retry: Retry;

  constructor(code: string, message: string) {
    super(message);
    this.code = code;
    this.retry = ["unreachable", "throttled"].includes(code) ? "after-wait" : "after-change";
  }
}
