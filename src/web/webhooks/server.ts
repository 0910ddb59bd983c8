import { createHmac } from "node:crypto";
import type { IncomingMessage, ServerResponse } from "node:http";
import type { ListenAddress } from "../../core/config/agent-config.ts";
import { AgentError } from "../../core/model/base/errors.ts";
import { maskCredentials } from "../../core/model/base/masking.ts";
import { escapeInvisibleCharacters } from "../../core/model/base/text.ts";
import {
  isJsonObject,
  type Json,
  listAt,
  parseJson,
  textAt,
} from "../../core/model/object/json.ts";
import type { LogFields, LogPort } from "../../ports/log-port.ts";
import type { WebhookMetrics, WebhookOutcome } from "../../ports/metrics-port.ts";
import { type RunningServer, startListener } from "../http/listener.ts";
import { textResponse, type WebResponse, writeHead } from "../http/response.ts";
import { hasValidSignature, readWebhookSignatures } from "./signature.ts";

export interface WebhookOptions {
  /**
   * Reads the secret. It is called for each webhook, so that the secret can be rotated.
   *
   * @throws {AgentError} If there is no secret.
   */
  readonly readSecret: () => Promise<string>;
  /**
   * Triggers a fetch in the stacks that use these repositories, or in all stacks if no URL is
   * given.
   * @param ref The ref that was pushed, if the payload names one.
   * @returns The number of stacks.
   */
  readonly triggerFetch: (repositories: readonly string[], ref?: string) => number;
  readonly metrics: WebhookMetrics;
  readonly log: LogPort;
  /** Returns the time in epoch milliseconds. */
  readonly now: () => number;
}

const PATH = "/hooks/git";
/** The size limit of a body. GitHub sends up to 25 MB. */
const BODY_BYTES_MAX = 25 * 1024 * 1024;
/** The largest body that is parsed. A larger one is only verified, and triggers all stacks. */
const PARSED_BYTES_MAX = 1024 * 1024;
/** The connection limit. It is low, because each connection may buffer a body. */
const CONNECTIONS_MAX = 64;
/**
 * The time limit for a request. Forges send the body immediately, and wait ten seconds for the
 * response.
 */
const REQUEST_MS = 5_000;
/**
 * How long, and up to how many bytes, the body of a rejected request is drained, so that the client
 * receives the response.
 */
const DRAIN_MS = 500;
const DRAIN_BYTES_MAX = 32 * 1024 * 1024;
const LOGGED_URL_LENGTH_MAX = 200;

/** The outcome of a request, with fields for the log. */
interface WebhookResult {
  readonly outcome: WebhookOutcome;
  readonly fields?: LogFields;
}

/**
 * Serves `POST /hooks/git` at `agent.hooks`. Throws `ListenError`.
 *
 * The payload only selects which stacks query their repository and forge. Nothing else in it is
 * used, so a replayed webhook can cause no more than a rate-limited fetch.
 */
export async function startWebhookServer(
  listen: ListenAddress,
  options: WebhookOptions,
): Promise<RunningServer> {
  const logOutcome = createWebhookLog(options.log, options.now);
  const server = await startListener({
    listen,
    key: "agent.hooks.listen",
    connectionsMax: CONNECTIONS_MAX,
    requestMs: REQUEST_MS,
    respond: async (request, response) => {
      const { outcome, fields = {} } = await handleWebhook(request, options);
      options.metrics.webhookHandled(outcome);
      // A listener on both families sees an IPv4 client as `::ffff:<address>`.
      const from = request.socket.remoteAddress?.replace(/^::ffff:/, "") ?? "";
      logOutcome(outcome, { ...fields, from });
      send(request, response, RESPONSES[outcome]);
    },
  });
  // Log a missing secret at startup, rather than at the first push.
  const secretOrFailure = await readSecretOrFailure(options);
  if (typeof secretOrFailure !== "string") {
    logOutcome(secretOrFailure.outcome, secretOrFailure.fields ?? {});
  }
  return server;
}

/**
 * The response for each outcome. None reveals why a signature was rejected. The keys are public
 * metric labels: `rung` means accepted, and `cut` means an incomplete body.
 */
const RESPONSES: Readonly<Record<WebhookOutcome, WebResponse>> = {
  rung: textResponse(202, "Sync triggered for the stacks that use this repository."),
  "no-stack": textResponse(202, "No stack uses this repository."),
  unsigned: textResponse(401, "Missing or invalid webhook signature."),
  forged: textResponse(401, "Missing or invalid webhook signature."),
  "too-large": textResponse(413, "The request body is larger than 25 MiB."),
  cut: textResponse(400, "The request body was incomplete or timed out."),
  "wrong-path": textResponse(404, `Not found. Send webhooks to POST ${PATH}.`),
  "wrong-method": {
    ...textResponse(405, "Method not allowed. Use POST."),
    headers: { Allow: "POST" },
  },
  "wrong-type": textResponse(
    415,
    "Unsupported content type. Send application/json, or a form with payload=.",
  ),
  "no-secret": textResponse(503, "The agent cannot read its webhook secret."),
};

async function handleWebhook(
  request: IncomingMessage,
  options: WebhookOptions,
): Promise<WebhookResult> {
  const { headers, method, url = "/" } = request;
  const contentType = headers["content-type"] ?? "";
  if (url.split("?")[0] !== PATH) return { outcome: "wrong-path" };
  if (method !== "POST") return { outcome: "wrong-method" };
  if (!isWebhookContentType(contentType)) return { outcome: "wrong-type" };
  const signatures = readWebhookSignatures(headers);
  // Reject unsigned requests before reading their body.
  if (signatures.length === 0) return { outcome: "unsigned" };
  const secret = await readSecretOrFailure(options);
  if (typeof secret !== "string") return secret;
  const hmac = createHmac("sha256", secret);
  const body = await readBody(request, {
    bytesMax: BODY_BYTES_MAX,
    keptBytesMax: PARSED_BYTES_MAX,
    onChunk: (chunk) => void hmac.update(chunk),
  });
  if (typeof body === "string") return { outcome: body };
  if (!hasValidSignature(signatures, { secret, hmac: hmac.digest() })) return { outcome: "forged" };
  return triggerStacks(body.toString("utf8"), contentType, options);
}

async function readSecretOrFailure({
  readSecret: read,
}: WebhookOptions): Promise<string | WebhookResult> {
  try {
    return await read();
  } catch (error) {
    if (!(error instanceof AgentError)) throw error;
    return { outcome: "no-secret", fields: { why: error.message, code: error.code } };
  }
}

function triggerStacks(body: string, contentType: string, options: WebhookOptions): WebhookResult {
  const repositories = findNamedRepositories(body, contentType);
  const ref = findPushedRef(parsePayload(body, contentType));
  if (options.triggerFetch(repositories, ref) > 0) return { outcome: "rung" };
  const [repository = ""] = repositories;
  const maskedRepository = escapeInvisibleCharacters(maskCredentials(repository)).slice(
    0,
    LOGGED_URL_LENGTH_MAX,
  );
  return { outcome: "no-stack", fields: { repository: maskedRepository } };
}

/**
 * Sends the response. An unread request body is drained briefly, because closing the connection
 * immediately could discard the response.
 */
function send(request: IncomingMessage, response: ServerResponse, reply: WebResponse): void {
  if (request.complete) {
    writeHead(response, reply);
    response.end(reply.body);
    return;
  }
  writeHead(response, { ...reply, headers: { ...reply.headers, Connection: "close" } });
  response.write(reply.body);
  const timer = setTimeout(() => response.end(), DRAIN_MS);
  response.on("close", () => clearTimeout(timer));
  let remainingBytes = DRAIN_BYTES_MAX;
  request.on("data", ({ length }: Buffer) => {
    remainingBytes -= length;
    if (remainingBytes < 0) response.end();
  });
  request.on("end", () => response.end());
  request.resume();
}

/** Each outcome is logged at most once in this interval. */
const LOG_INTERVAL_MS = 60_000;

const LOG_MESSAGES: Readonly<Record<Exclude<WebhookOutcome, "rung">, string>> = {
  "no-stack": "webhook ignored: no stack uses its repository; check source.url",
  unsigned: "webhook rejected: it has no signature; set the webhook secret on the forge",
  forged: "webhook rejected: its signature does not match the secret in agent.hooks",
  "too-large": "webhook rejected: its body is larger than 25 MiB",
  cut: "webhook rejected: its body was incomplete or timed out",
  "wrong-path": "webhook rejected: unknown path; send it to /hooks/git",
  "wrong-method": "webhook rejected: /hooks/git only accepts POST",
  "wrong-type":
    "webhook rejected: unsupported content type; choose JSON or form encoding on the forge",
  "no-secret": "rejecting all webhooks",
};

/**
 * Creates a rate-limited logger for rejected and ignored webhooks.
 *
 * @param now Epoch milliseconds.
 */
function createWebhookLog(
  log: LogPort,
  now: () => number,
): (outcome: WebhookOutcome, fields: LogFields) => void {
  const lastLogged = new Map<WebhookOutcome, { readonly atMs: number; suppressedCount: number }>();
  return (outcome, fields) => {
    if (outcome === "rung") return;
    const lastLog = lastLogged.get(outcome);
    if (lastLog !== undefined && now() < lastLog.atMs + LOG_INTERVAL_MS) {
      lastLog.suppressedCount += 1;
      return;
    }
    lastLogged.set(outcome, { atMs: now(), suppressedCount: 0 });
    const suppressedField =
      lastLog === undefined || lastLog.suppressedCount === 0
        ? {}
        : { moreSinceTheLast: lastLog.suppressedCount };
    log.warn(LOG_MESSAGES[outcome], { ...fields, ...suppressedField });
  };
}

/** The payload fields in which GitHub, Gitea, Forgejo and GitLab put the repository's URLs. */
const REPOSITORY_SECTIONS = ["repository", "project"] as const;
const URL_KEYS = [
  "clone_url",
  "ssh_url",
  "git_url",
  "html_url",
  "git_http_url",
  "git_ssh_url",
  "web_url",
  "homepage",
] as const;

/**
 * The repository URLs in a webhook's body, which is JSON or a form with `payload=`. Empty if there
 * are none, or the body does not parse.
 */
export function findNamedRepositories(body: string, contentType: string): readonly string[] {
  const payload = parsePayload(body, contentType);
  if (!isJsonObject(payload)) return [];
  return REPOSITORY_SECTIONS.flatMap((name) => {
    const section = payload[name];
    return isJsonObject(section) ? URL_KEYS.map((key) => section[key]) : [];
  }).filter((url) => typeof url === "string");
}

/** The ref of a push. Bitbucket Data Center and Azure DevOps send a list, which counts if it has one entry. */
function findPushedRef(payload: Json | undefined): string | undefined {
  const listedRefs = [
    ...listAt(payload, "changes").map((each) => textAt(each, "ref", "id")),
    ...listAt(payload, "resource", "refUpdates").map((each) => textAt(each, "name")),
  ];
  return textAt(payload, "ref") ?? (listedRefs.length === 1 ? listedRefs[0] : undefined);
}

function parsePayload(body: string, contentType: string): Json | undefined {
  return parseJson(isForm(contentType) ? (new URLSearchParams(body).get("payload") ?? "") : body);
}

/** Whether the content type is one that forges use for webhooks: JSON or a form. */
function isWebhookContentType(contentType: string): boolean {
  return isForm(contentType) || /^application\/json\s*(?:;|$)/i.test(contentType);
}

function isForm(contentType: string): boolean {
  return /^application\/x-www-form-urlencoded\s*(?:;|$)/i.test(contentType);
}

const INITIAL_BUFFER_BYTES = 16 * 1024;

interface BodyOptions {
  readonly bytesMax: number;
  /** A longer body is only passed to `onChunk`, and returned as empty. */
  readonly keptBytesMax: number;
  readonly onChunk: (chunk: Buffer) => void;
}

/** Reads a request's body, up to `bytesMax`. Returns `cut` if it is incomplete or times out. */
async function readBody(
  request: IncomingMessage,
  { bytesMax, keptBytesMax, onChunk }: BodyOptions,
): Promise<Buffer | "too-large" | "cut"> {
  if (Number(request.headers["content-length"] ?? 0) > bytesMax) return "too-large";
  // A single growing buffer keeps memory bounded, even if the body arrives in one-byte chunks.
  let body: Buffer = Buffer.alloc(INITIAL_BUFFER_BYTES);
  let size = 0;
  return new Promise((resolve) => {
    function onData(chunk: Buffer): void {
      const newSize = size + chunk.length;
      if (newSize > bytesMax) {
        request.off("data", onData);
        request.pause();
        resolve("too-large");
        return;
      }
      onChunk(chunk);
      if (newSize <= keptBytesMax) {
        if (newSize > body.length) {
          body = Buffer.concat([body], Math.min(keptBytesMax, Math.max(newSize, body.length * 2)));
        }
        chunk.copy(body, size);
      }
      size = newSize;
    }
    request.on("data", onData);
    request.on("end", () => resolve(body.subarray(0, size > keptBytesMax ? 0 : size)));
    request.on("error", () => resolve("cut"));
    request.on("close", () => resolve("cut"));
  });
}
