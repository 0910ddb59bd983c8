/** When a retry can succeed: after a wait, after the user changes something, or never. */
type Retry = "after-wait" | "after-change" | "never";

/**
 * An expected failure of an external system, such as the API server or a Git remote. Bugs use
 * `invariant`, and invalid user input is returned as a value.
 */
export abstract class AgentError extends Error {
  /** Messages may change, but codes may not. `cli/explain/errors.ts` says what each means. */
  abstract readonly code: string;
  abstract readonly retry: Retry;
}

/**
 * A handler for `catch` that turns an error of this class into `undefined`, and throws any other again.
 * @param codes If there are any, only these are tolerated.
 */
export function tolerate<Failure extends AgentError>(
  type: abstract new (...parameters: never[]) => Failure,
  ...codes: readonly Failure["code"][]
): (error: unknown) => undefined {
  return (error) => {
    if (!(error instanceof type) || (codes.length > 0 && !codes.includes(error.code))) throw error;
  };
}

/** Whether a message of the API server says that an admission webhook did not answer. */
export function isWebhookFailure(message: string): boolean {
  return message.includes("failed calling webhook");
}

/** The codes of API server errors, each with its retry policy. */
const CLUSTER_RETRY = {
  /** 409 on uid or resourceVersion: another client wrote the object first. */
  conflict: "after-wait",
  /** 429, or 503 with Retry-After. */
  throttled: "after-wait",
  /** A connection or TLS failure, a timeout, or an unclassified 5xx. */
  unreachable: "after-wait",
  "unknown-kind": "after-wait",
  "missing-namespace": "after-wait",
  terminating: "after-wait",
  "webhook-failed": "after-wait",
  /** 401. It says nothing about the object, and a token may be renewed at any time. */
  unauthorized: "after-wait",
  /** The write was not sent, because this process does not hold the stack's Lease. */
  "no-lease": "after-wait",
  "no-cluster": "after-change",
  "cluster-too-old": "after-change",
  "no-such-stack": "after-change",
  "wrong-cluster": "after-change",
  "not-ours": "after-change",
  "damaged-state": "after-change",
  /** The API server refuses to store the state ConfigMap. The message quotes it. */
  "state-refused": "after-change",
  forbidden: "after-change",
  invalid: "after-change",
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
  /** The fields that failed validation, as the server names them: `webhooks[0].sideEffects`. */
  readonly fields: readonly string[];

  constructor(
    code: ClusterErrorCode,
    message: string,
    details: {
      readonly cause?: unknown;
      readonly retryAfterMs?: number | undefined;
      readonly isPolicyDenial?: true;
      readonly fields?: readonly string[];
    } = {},
  ) {
    super(message, { cause: details.cause });
    this.code = code;
    this.retry = CLUSTER_RETRY[code];
    this.retryAfterMs = details.retryAfterMs;
    this.isPolicyDenial = details.isPolicyDenial === true;
    this.fields = details.fields ?? [];
  }
}

/** The codes of `SourceError`, each with its retry policy. */
const SOURCE_RETRY = {
  unreachable: "after-wait",
  "timed-out": "after-wait",
  "not-found": "after-change",
  "no-such-branch": "after-change",
  "no-such-tag": "after-change",
  "host-key-rejected": "after-wait",
  "unverified-commit": "after-change",
  "cannot-verify": "after-wait",
  "program-missing": "after-wait",
  unauthorized: "after-change",
  forbidden: "after-change",
  "too-large": "after-change",
  unsupported: "after-change",
  "lost-commit": "after-change",
  "behind-cluster": "after-wait",
  "held-by-parent": "after-change",
  "lost-race": "after-wait",
  "push-refused": "after-change",
  "no-signature": "after-change",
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
  "bad-answer": "after-wait",
  unauthorized: "after-change",
  forbidden: "after-change",
  "not-found": "after-change",
  refused: "after-change",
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
  "port-forbidden": "after-change",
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

/**
 * An internal error that has stopped one stack. The message is fixed, because that of `cause` may
 * quote a secret. `stack` is the trace of `cause`.
 */
export class InternalError extends AgentError {
  override readonly name = "InternalError";
  readonly code = "internal-error";
  readonly retry = "after-wait";

  constructor(cause: unknown, mask = (text: string): string => text) {
    const advice = "Lockstep will retry. Please report it, with the stack trace in the agent's log";
    super(`an internal error has stopped the stack. ${advice}`, { cause });
    this.stack = mask(stackTraceOf(cause));
  }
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
