import { setTimeout as delay } from "node:timers/promises";
import { Agent, request } from "undici";
import {
  isJsonObject,
  type Json,
  type JsonObject,
  listAt,
  textAt,
} from "../../../src/core/model/object/json.ts";

/** The address of an API server and the credentials for it. */
export interface KubeAddress {
  readonly url: string;
  /** PEM text. */
  readonly ca: string;
  readonly token: string;
}

/** Identifies an object. Cluster-scoped kinds have no `namespace`. */
export interface ObjectAddress {
  readonly apiVersion: string;
  readonly kind: string;
  readonly namespace?: string;
  readonly name: string;
}

export interface WriteOptions {
  /** The server defaults it to the client's user agent. */
  readonly fieldManager?: string;
  readonly force?: boolean;
  readonly isDryRun?: boolean;
  readonly subresource?: string;
}

export interface KubeResponse {
  readonly status: number;
  readonly body: JsonObject;
}

export interface KubeRequest {
  readonly method: "GET" | "POST" | "PUT" | "PATCH" | "DELETE";
  /** Includes the query string. */
  readonly path: string;
  readonly body?: Json | undefined;
  readonly contentType?: string | undefined;
  readonly accept?: string;
}

/** An error response to a test's own request. */
export class KubeError extends Error {
  override readonly name = "KubeError";
  readonly status: number;
  readonly body: JsonObject;

  constructor(requestLabel: string, response: KubeResponse) {
    super(`${requestLabel}: ${response.status} ${textAt(response.body, "message") ?? ""}`);
    this.status = response.status;
    this.body = response.body;
  }
}

const THROTTLED_TRIES_MAX = 20;
const THROTTLED_WAIT_MS = 250;

const PATCH_TYPES = {
  apply: "application/apply-patch+yaml",
  json: "application/json-patch+json",
  merge: "application/merge-patch+json",
  strategic: "application/strategic-merge-patch+json",
} as const;

/**
 * A minimal JSON client for the API server. It shares no request code with the product, so tests
 * can use it to check the product. Methods throw `KubeError` for a status of 400 or above.
 */
export class KubeClient {
  readonly address: KubeAddress;
  readonly #userAgent: string;
  readonly #dispatcher: Agent;
  readonly #resourcesByApiVersion = new Map<string, Promise<readonly Json[]>>();

  constructor(address: KubeAddress, userAgent = "test-actor/1") {
    this.address = address;
    this.#userAgent = userAgent;
    this.#dispatcher = new Agent({ connect: { ca: address.ca }, connections: 8 });
  }

  async get(target: ObjectAddress): Promise<JsonObject> {
    return this.#send({ method: "GET", path: await this.pathOf(target) });
  }

  /** Like `get`, but returns `undefined` for a missing object. */
  async find(target: ObjectAddress): Promise<JsonObject | undefined> {
    const response = await this.request({ method: "GET", path: await this.pathOf(target) });
    if (response.status === 404) return undefined;
    return bodyOf("GET", response);
  }

  async list(
    kind: Omit<ObjectAddress, "name">,
    labelSelector = "",
  ): Promise<readonly JsonObject[]> {
    const path = await this.pathOf({ ...kind, name: "" });
    const query = labelSelector === "" ? "" : `?labelSelector=${encodeURIComponent(labelSelector)}`;
    const body = await this.#send({ method: "GET", path: `${path}${query}` });
    return listAt(body, "items").filter(isJsonObject);
  }

  async create(object: JsonObject, options: WriteOptions = {}): Promise<JsonObject> {
    const path = await this.pathOf({ ...objectAddressOf(object), name: "" });
    return this.#send({ method: "POST", path: path + queryOf(options), body: object });
  }

  /** Sends a PUT, as `kubectl replace` or a controller does. */
  async update(object: JsonObject, options: WriteOptions = {}): Promise<JsonObject> {
    const path = await this.pathOf(objectAddressOf(object), options.subresource);
    return this.#send({ method: "PUT", path: path + queryOf(options), body: object });
  }

  async apply(
    object: JsonObject,
    options: WriteOptions & { fieldManager: string },
  ): Promise<JsonObject> {
    return this.patch(objectAddressOf(object), { apply: object }, options);
  }

  /** One patch of any type: `{ merge: … }`, `{ json: [ … ] }`, `{ strategic: … }`, `{ apply: … }`. */
  async patch(
    target: ObjectAddress,
    patch: { readonly [type in keyof typeof PATCH_TYPES]?: Json },
    options: WriteOptions = {},
  ): Promise<JsonObject> {
    const path = await this.pathOf(target, options.subresource);
    const [type, body] = onlyEntry(patch);
    return this.#send({
      method: "PATCH",
      path: path + queryOf(options),
      body,
      contentType: PATCH_TYPES[type],
    });
  }

  /** Deletes with background propagation by default. A missing object is not an error. */
  async delete(target: ObjectAddress, options: JsonObject = {}): Promise<void> {
    const response = await this.request({
      method: "DELETE",
      path: await this.pathOf(target),
      body: { propagationPolicy: "Background", ...options },
    });
    if (response.status !== 404) bodyOf("DELETE", response);
  }

  /**
   * Sends any request, and returns error responses instead of throwing. Retries on 429, which the
   * server returns for a kind that was just added.
   */
  async request(input: KubeRequest): Promise<KubeResponse> {
    for (let tries = 1; tries < THROTTLED_TRIES_MAX; tries += 1) {
      const response = await this.#requestOnce(input);
      if (response.status !== 429) return response;
      await delay(THROTTLED_WAIT_MS);
    }
    return this.#requestOnce(input);
  }

  async #requestOnce({ method, path, body, ...mediaTypes }: KubeRequest): Promise<KubeResponse> {
    const response = await request(this.address.url + path, {
      method,
      dispatcher: this.#dispatcher,
      headers: {
        authorization: `Bearer ${this.address.token}`,
        "user-agent": this.#userAgent,
        accept: mediaTypes.accept ?? "application/json",
        ...(body === undefined
          ? {}
          : { "content-type": mediaTypes.contentType ?? "application/json" }),
      },
      body: body === undefined ? null : JSON.stringify(body),
    });
    const text = await response.body.text();
    return { status: response.statusCode, body: parse(text) };
  }

  /** The path of an object, or of the collection when its name is empty. */
  async pathOf(target: ObjectAddress, subresource = ""): Promise<string> {
    const base = target.apiVersion.includes("/") ? "/apis" : "/api";
    const plural = await this.#pluralOf(target);
    const parts = [
      `${base}/${target.apiVersion}`,
      ...(target.namespace === undefined ? [] : ["namespaces", target.namespace]),
      plural,
      target.name,
      subresource,
    ];
    return parts.filter((part) => part !== "").join("/");
  }

  async close(): Promise<void> {
    await this.#dispatcher.close();
  }

  async #send(input: KubeRequest): Promise<JsonObject> {
    return bodyOf(`${input.method} ${input.path}`, await this.request(input));
  }

  async #pluralOf({ apiVersion, kind }: ObjectAddress): Promise<string> {
    const cached = pluralIn(await this.#resourcesOf(apiVersion), kind);
    if (cached !== undefined) return cached;
    // A CRD may have been added since discovery was cached.
    this.#resourcesByApiVersion.delete(apiVersion);
    const match = pluralIn(await this.#resourcesOf(apiVersion), kind);
    if (match === undefined) throw new Error(`the server knows no ${kind} in ${apiVersion}`);
    return match;
  }

  async #resourcesOf(apiVersion: string): Promise<readonly Json[]> {
    const cached = this.#resourcesByApiVersion.get(apiVersion);
    if (cached !== undefined) return cached;
    const base = apiVersion.includes("/") ? "/apis" : "/api";
    const pending = this.request({ method: "GET", path: `${base}/${apiVersion}` }).then(
      (response) => listAt(response.body, "resources"),
    );
    this.#resourcesByApiVersion.set(apiVersion, pending);
    // A request that met a restart of the server must not fail all later ones.
    pending.catch(() => this.#resourcesByApiVersion.delete(apiVersion));
    return pending;
  }
}

/** The address of an object. */
export function objectAddressOf(object: JsonObject): ObjectAddress {
  const namespace = textAt(object, "metadata", "namespace");
  return {
    apiVersion: textAt(object, "apiVersion") ?? "",
    kind: textAt(object, "kind") ?? "",
    name: textAt(object, "metadata", "name") ?? "",
    ...(namespace === undefined ? {} : { namespace }),
  };
}

function pluralIn(resources: readonly Json[], kind: string): string | undefined {
  const match = resources.find(
    (each) => textAt(each, "kind") === kind && !(textAt(each, "name") ?? "/").includes("/"),
  );
  return textAt(match, "name");
}

function queryOf({ fieldManager, force, isDryRun }: WriteOptions): string {
  const query = new URLSearchParams({
    ...(fieldManager === undefined ? {} : { fieldManager }),
    ...(force === undefined ? {} : { force: String(force) }),
    ...(isDryRun === true ? { dryRun: "All" } : {}),
  }).toString();
  return query === "" ? "" : `?${query}`;
}

function onlyEntry(
  patch: { readonly [type in keyof typeof PATCH_TYPES]?: Json },
): readonly [keyof typeof PATCH_TYPES, Json] {
  for (const type of ["apply", "json", "merge", "strategic"] as const) {
    const body = patch[type];
    if (body !== undefined) return [type, body];
  }
  throw new Error("an empty patch");
}

function bodyOf(requestLabel: string, response: KubeResponse): JsonObject {
  if (response.status >= 400) throw new KubeError(requestLabel, response);
  return response.body;
}

function parse(text: string): JsonObject {
  try {
    const value: unknown = JSON.parse(text);
    return isJsonObject(value) ? value : { value: text };
  } catch {
    // Health endpoints answer with plain text.
    return { message: text };
  }
}
