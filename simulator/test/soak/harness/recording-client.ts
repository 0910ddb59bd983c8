import { createInterface } from "node:readline";
import { setTimeout as delay } from "node:timers/promises";
import { Agent, request } from "undici";
import { z } from "zod";
import {
  isJsonObject,
  type Json,
  type JsonObject,
  textAt,
} from "../../../../src/core/model/object/json.ts";
import type { KubeAddress } from "../../../../test/support/cluster/kube-client.ts";

/** One request and its response. A transcript is the list of exchanges of one scenario on one server. */
export interface Exchange {
  readonly request: string;
  readonly status: number;
  readonly body: Json;
  readonly warnings: readonly string[];
}

export interface ClientRequest {
  readonly method: "GET" | "POST" | "PUT" | "PATCH" | "DELETE";
  /** Relative to the server's address. `$ns` is replaced by the scenario's namespace. */
  readonly path: string;
  readonly body?: Json | undefined;
  /** A raw body, sent instead of `body`. */
  readonly text?: string | undefined;
  readonly contentType?: string | undefined;
  readonly accept?: string | undefined;
}

const POLL_TRIES_MAX = 200;
const POLL_INTERVAL_MS = 25;

/** Connections per server. All scenarios share them, because TLS handshakes are slow. */
const CONNECTIONS_MAX = 16;
const AGENTS = new Map<string, Agent>();

const PATCH_TYPES = {
  apply: "application/apply-patch+yaml",
  json: "application/json-patch+json",
  merge: "application/merge-patch+json",
  strategic: "application/strategic-merge-patch+json",
} as const;

export type PatchType = keyof typeof PATCH_TYPES;

/** Plurals that do not follow from adding an "s". */
const PLURALS: ReadonlyMap<string, string> = new Map([
  ["Endpoints", "endpoints"],
  ["Ingress", "ingresses"],
  ["NetworkPolicy", "networkpolicies"],
  ["PriorityClass", "priorityclasses"],
  ["StorageClass", "storageclasses"],
  ["IngressClass", "ingressclasses"],
]);

const CLUSTER_SCOPED: ReadonlySet<string> = new Set([
  "Namespace",
  "Node",
  "PersistentVolume",
  "ClusterRole",
  "ClusterRoleBinding",
  "CustomResourceDefinition",
  "PriorityClass",
  "StorageClass",
  "IngressClass",
]);

/** The API path of an object: `/apis/apps/v1/namespaces/$ns/deployments/web`. */
function pathOf(
  object: JsonObject,
  parts: { readonly name?: string; readonly subresource?: string } = {},
): string {
  const apiVersion = textAt(object, "apiVersion") ?? "";
  const kind = textAt(object, "kind") ?? "";
  const name = parts.name ?? textAt(object, "metadata", "name") ?? "";
  const plural = PLURALS.get(kind) ?? `${kind.toLowerCase()}s`;
  return [
    `${apiVersion.includes("/") ? "/apis" : "/api"}/${apiVersion}`,
    ...(CLUSTER_SCOPED.has(kind) ? [] : ["namespaces/$ns"]),
    plural,
    name,
    parts.subresource ?? "",
  ]
    .filter((part) => part !== "")
    .join("/");
}

/** The query parameters of a write. */
export interface Query {
  readonly [parameter: string]: string | undefined;
}

/**
 * Sends a scenario's requests to the simulator or to a real API server, and records the responses in
 * `exchanges`, so that the two can be compared.
 */
export class RecordingClient {
  readonly #address: KubeAddress;
  readonly #namespace: string;
  readonly exchanges: Exchange[] = [];

  constructor(address: KubeAddress, namespace: string) {
    this.#address = address;
    this.#namespace = namespace;
  }

  /** Sends a request and records it. @returns the body. */
  async send(input: ClientRequest): Promise<JsonObject> {
    const response = await this.#request(input);
    const body = parse(await response.body.text());
    const line = `${input.method} ${input.path}`;
    const warnings = [response.headers["warning"] ?? []].flat();
    this.exchanges.push({ request: line, status: response.statusCode, body, warnings });
    return isJsonObject(body) ? body : {};
  }

  async get(object: JsonObject, query: Query = {}, subresource = ""): Promise<JsonObject> {
    return this.send({ method: "GET", path: pathOf(object, { subresource }) + queryString(query) });
  }

  async create(object: JsonObject, query: Query = {}): Promise<JsonObject> {
    const path = pathOf(object, { name: "" }) + queryString(query);
    return this.send({ method: "POST", path, body: object });
  }

  async update(object: JsonObject, query: Query = {}, subresource = ""): Promise<JsonObject> {
    const path = pathOf(object, { subresource }) + queryString(query);
    return this.send({ method: "PUT", path, body: object });
  }

  async apply(object: JsonObject, query: Query, subresource = ""): Promise<JsonObject> {
    return this.patch(object, { apply: object }, { ...query, subresource });
  }

  async patch(
    object: JsonObject,
    patch: { readonly [type in PatchType]?: Json },
    { subresource = "", ...query }: Query = {},
  ): Promise<JsonObject> {
    const [type, body] = onlyEntry(patch);
    const path = pathOf(object, { subresource }) + queryString(query);
    return this.send({ method: "PATCH", path, body, contentType: PATCH_TYPES[type] });
  }

  async delete(object: JsonObject, options?: JsonObject, query: Query = {}): Promise<JsonObject> {
    const path = pathOf(object) + queryString(query);
    return this.send({ method: "DELETE", path, body: options });
  }

  /**
   * Records the first `count` events of a watch. `meanwhile` runs after the watch has started, to cause
   * those events.
   */
  async watch(
    path: string,
    options: { readonly count: number; readonly meanwhile?: () => Promise<void> },
  ): Promise<void> {
    const response = await this.#request({ method: "GET", path });
    // The response is destroyed once it has enough events. The body and the line reader both report that
    // as an error, which is ignored.
    response.body.on("error", () => {});
    await options.meanwhile?.();
    const events: Json[] = [];
    const lines = createInterface({ input: response.body });
    lines.on("error", () => {});
    for await (const line of lines) {
      events.push(parse(line));
      if (events.length >= options.count) break;
    }
    response.body.destroy();
    const { statusCode: status } = response;
    this.exchanges.push({ request: `WATCH ${path}`, status, body: events, warnings: [] });
  }

  /**
   * Polls until the server responds with 200, without recording. A real server needs a moment for
   * some changes.
   */
  async untilServed(path: string): Promise<void> {
    await this.#pollUntil({ method: "GET", path }, ({ status }) => status === 200);
  }

  /** Polls until the response contains the text, without recording. */
  async untilBodyContains(path: string, text: string): Promise<void> {
    await this.#pollUntil({ method: "GET", path }, ({ body }) => body.includes(text));
  }

  /**
   * Repeats a dry-run create until it is rejected, without recording. A real server needs a moment
   * to load a new schema.
   */
  async untilRejected(object: JsonObject): Promise<void> {
    const path = `${pathOf(object, { name: "" })}?dryRun=All`;
    await this.#pollUntil({ method: "POST", path, body: object }, ({ status }) => status >= 400);
  }

  async untilGone(path: string): Promise<void> {
    await this.#pollUntil({ method: "GET", path }, ({ status }) => status === 404);
  }

  /** Sends concurrent requests without recording them. */
  async sendConcurrently(requests: readonly ClientRequest[]): Promise<void> {
    const responses = await Promise.all(requests.map(async (input) => this.#request(input)));
    await Promise.all(responses.map(async (response) => response.body.dump()));
  }

  /** Records a value derived from responses, instead of the responses themselves. */
  record(title: string, body: Json): void {
    this.exchanges.push({ request: title, status: 0, body, warnings: [] });
  }

  /** Sends a request that is not recorded. @returns the body. */
  async getUnrecorded(path: string, accept?: string): Promise<Json> {
    const response = await this.#request({ method: "GET", path, accept });
    return parse(await response.body.text());
  }

  async #pollUntil(
    input: ClientRequest,
    isDone: (response: { readonly status: number; readonly body: string }) => boolean,
  ): Promise<void> {
    for (let tries = 0; tries < POLL_TRIES_MAX; tries += 1) {
      const response = await this.#request(input);
      const body = await response.body.text();
      if (isDone({ status: response.statusCode, body })) return;
      await delay(POLL_INTERVAL_MS);
    }
    throw new Error(`${input.path} did not return the expected response in time`);
  }

  async #request(input: ClientRequest): ReturnType<typeof request> {
    const text = input.text ?? (input.body === undefined ? undefined : JSON.stringify(input.body));
    return request(this.#address.url + input.path.replaceAll("$ns", this.#namespace), {
      method: input.method,
      dispatcher: agentOf(this.#address),
      headers: {
        authorization: `Bearer ${this.#address.token}`,
        "user-agent": "scenario/1",
        accept: input.accept ?? "application/json",
        ...(text === undefined ? {} : { "content-type": input.contentType ?? "application/json" }),
      },
      body: text?.replaceAll("$ns", this.#namespace) ?? null,
    });
  }
}

function agentOf({ url, ca }: KubeAddress): Agent {
  const cached = AGENTS.get(url);
  // Over HTTP/2, Node.js joins the `Warning` headers of a response into one.
  const agent =
    cached ?? new Agent({ connect: { ca }, connections: CONNECTIONS_MAX, allowH2: false });
  if (cached === undefined) AGENTS.set(url, agent);
  return agent;
}

function queryString(parameters: Query): string {
  const query = new URLSearchParams();
  for (const [key, value] of Object.entries(parameters)) {
    if (value !== undefined) query.set(key, value);
  }
  const text = query.toString();
  return text === "" ? "" : `?${text}`;
}

function onlyEntry(patch: { readonly [type in PatchType]?: Json }): readonly [PatchType, Json] {
  for (const type of ["apply", "json", "merge", "strategic"] as const) {
    const body = patch[type];
    if (body !== undefined) return [type, body];
  }
  throw new Error("an empty patch");
}

/** Parses JSON, or returns the text if it is not JSON. */
function parse(text: string): Json {
  try {
    return z.json().parse(JSON.parse(text));
  } catch {
    return text;
  }
}
