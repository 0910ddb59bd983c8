import { createHash, createHmac } from "node:crypto";
import { resolve } from "node:path";
import { checkReceiverUrl } from "../../core/config/values/network.ts";
import { SourceError } from "../../core/model/base/errors.ts";
import {
  isWanted,
  type Notification,
  type ReceiverConfig,
} from "../../core/report/documents/notification.ts";
import type { ClockPort } from "../../ports/clock-port.ts";
import type { LogPort } from "../../ports/log-port.ts";
import type { NotificationMetrics } from "../../ports/metrics-port.ts";
import type { NotificationPort } from "../../ports/notification-port.ts";
import { type RecordingOptions, requireVariable, TokenFile } from "../files/secrets.ts";
import { HttpClient } from "../http/client.ts";
import type { NetworkSettings } from "../http/connections.ts";
import type { HttpResponse } from "../http/response.ts";
import { type Delivery, FORMATS } from "./formats.ts";

const QUEUE_LENGTH_MAX = 100;
const REQUEST_TIMEOUT_MS = 10_000;
const RETRY_DELAYS_MS = [1_000, 4_000, 15_000, 60_000];
const RETRY_AFTER_MS_MAX = 60_000;
const CLOSE_TIMEOUT_MS = 2_000;

interface ReceiverOptions extends NetworkSettings, RecordingOptions {
  /** Names the receiver in the log, since its URL may be a secret. */
  readonly name: string;
  readonly cluster: string;
  readonly configFolder: string;
  /** The environment variables. */
  readonly variables: Readonly<Record<string, string | undefined>>;
  readonly clock: ClockPort;
  readonly log: LogPort;
  readonly metrics: NotificationMetrics;
}

interface QueuedDelivery {
  readonly delivery: Delivery;
  /** Resolves the promise that `send` returned. */
  readonly resolveSend: (isAccepted: boolean) => void;
}

interface Failure {
  readonly reason: string;
  /** The least time to wait before a retry. Unset if a retry would not help. */
  readonly retryAfterMs?: number;
}

/** Posts notifications to one URL, in order and in the background. */
export class Receiver implements NotificationPort {
  readonly stacks: NotificationPort["stacks"];
  readonly #config: ReceiverConfig;
  readonly #options: ReceiverOptions;
  readonly #client: HttpClient;
  readonly #queue: QueuedDelivery[] = [];
  #drainPromise: Promise<void> | undefined;
  #endRetryWait: (() => void) | undefined;
  #isClosed = false;

  constructor(config: ReceiverConfig, options: ReceiverOptions) {
    this.stacks = config.stacks;
    this.#config = config;
    this.#options = options;
    const { httpsProxy, noProxy } = options;
    this.#client = new HttpClient({ httpsProxy, noProxy, connectTimeoutMs: REQUEST_TIMEOUT_MS });
  }

  async send(notification: Notification): Promise<boolean> {
    if (!isWanted(notification, this.#config)) return false;
    const { cluster, clock } = this.#options;
    const time = notification.time ?? new Date(clock.now()).toISOString();
    const delivery = {
      id: idOf({ ...notification, time }, cluster),
      cluster,
      ...notification,
      time,
    };
    return new Promise((resolveSend) => {
      this.#queue.push({ delivery, resolveSend });
      const oldest = this.#queue.length > QUEUE_LENGTH_MAX ? this.#queue.shift() : undefined;
      if (oldest !== undefined) this.#recordOutcome(oldest, { reason: "the queue is full" });
      this.#drainPromise ??= this.#drain();
    });
  }

  async close(): Promise<void> {
    await new Promise<void>((done) => {
      const cancel = this.#options.clock.after(CLOSE_TIMEOUT_MS, done);
      void Promise.resolve(this.#drainPromise).finally(cancel).finally(done);
    });
    this.#isClosed = true;
    this.#endRetryWait?.();
    await this.#client.close();
    await this.#drainPromise;
  }

  async #drain(): Promise<void> {
    for (let next = this.#queue.shift(); next !== undefined; next = this.#queue.shift()) {
      this.#recordOutcome(next, await this.#deliver(next.delivery));
    }
    this.#drainPromise = undefined;
  }

  async #deliver(delivery: Delivery, retries = 0): Promise<Failure | undefined> {
    const failure = await this.#post(delivery).catch((error: unknown) => this.#toFailure(error));
    const delayMs = RETRY_DELAYS_MS[retries];
    if (failure?.retryAfterMs === undefined || delayMs === undefined) return failure;
    await this.#waitBeforeRetry(Math.max(delayMs, failure.retryAfterMs));
    return this.#isClosed ? failure : this.#deliver(delivery, retries + 1);
  }

  async #waitBeforeRetry(delayMs: number): Promise<void> {
    if (this.#isClosed) return;
    await new Promise<void>((done) => {
      this.#endRetryWait = done;
      this.#options.clock.after(delayMs, done);
    });
  }

  async #post(delivery: Delivery): Promise<Failure | undefined> {
    const { type, url, urlFile, urlEnv, secretFile, secretEnv } = this.#config;
    const checkedUrl = checkReceiverUrl(url ?? (await this.#readSecret(urlFile, urlEnv)));
    if (!checkedUrl.ok) return { reason: `its URL ${checkedUrl.what}` };
    const { bodyOf, isSigned } = FORMATS[type];
    const body = bodyOf(delivery);
    const signature =
      isSigned && signatureHeader(body, await this.#readSecret(secretFile, secretEnv));
    const response = await this.#client.send({
      url: new URL(checkedUrl.value),
      method: "POST",
      headers: { "content-type": "application/json", ...signature },
      body,
      signal: AbortSignal.timeout(REQUEST_TIMEOUT_MS),
    });
    await response.discard();
    return failureOf(response);
  }

  async #readSecret(file: string | undefined, variable = ""): Promise<string> {
    const { configFolder, variables, recordCredentials } = this.#options;
    if (file === undefined) return requireVariable(variable, variables[variable]);
    return new TokenFile(resolve(configFolder, file), recordCredentials, "the file").read();
  }

  /**
   * Turns an error into a failure. It uses only the code of a network error, because the message
   * may quote the URL.
   */
  #toFailure(error: unknown): Failure {
    if (error instanceof SourceError) return { reason: error.message };
    if (this.#isClosed) return { reason: "no response before shutdown" };
    if (!(error instanceof Error)) throw error;
    const code = "code" in error && typeof error.code === "string" ? error.code : error.name;
    return { reason: `the request failed (${code})`, retryAfterMs: 0 };
  }

  #recordOutcome(
    { delivery: { stack, event }, resolveSend }: QueuedDelivery,
    failure: Failure | undefined,
  ): void {
    resolveSend(failure === undefined);
    const { log, metrics, name } = this.#options;
    metrics.notified({ stack, outcome: failure === undefined ? "sent" : "dropped" });
    if (failure === undefined) return;
    log.warn(`dropped a notification: ${failure.reason}`, { stack, event, receiver: name });
  }
}

function failureOf({ status, headers }: HttpResponse): Failure | undefined {
  if (status < 300) return undefined;
  const reason = `the receiver returned HTTP ${status}`;
  if (status < 500 && status !== 408 && status !== 429) return { reason };
  const seconds = Number(headers["retry-after"]) || 0;
  return { reason, retryAfterMs: Math.min(seconds * 1000, RETRY_AFTER_MS_MAX) };
}

/**
 * A UUID derived from the notification's content, so that it stays the same if the next leader
 * sends the notification again.
 */
function idOf({ time, event, stack, summary, details }: Notification, cluster: string): string {
  const text = JSON.stringify([cluster, time, event, stack, summary, details]);
  const hex = createHash("sha256").update(text).digest("hex");
  // The digits 4 and 8 are the UUID's version and variant.
  return hex.replace(/^(.{8})(.{4}).(.{3}).(.{3})(.{12}).*/, "$1-$2-4$3-8$4-$5");
}

function signatureHeader(body: string, secret: string): Record<string, string> {
  const digest = createHmac("sha256", secret).update(body).digest("hex");
  return { "x-lockstep-signature-256": `sha256=${digest}` };
}

export function createReceivers(
  configs: readonly ReceiverConfig[],
  options: Omit<ReceiverOptions, "name">,
): readonly Receiver[] {
  return configs.map(
    (each, index) => new Receiver(each, { ...options, name: `notifications[${index}]` }),
  );
}
