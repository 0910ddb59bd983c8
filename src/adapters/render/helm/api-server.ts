import { randomUUID } from "node:crypto";
import { once } from "node:events";
import { createServer } from "node:http";
import { devNull } from "node:os";
import { ANY_API, type Capabilities } from "../../../core/manifests/render/api-use.ts";
import { dataEntriesOf, type LookupRequest } from "../../../core/manifests/render/lookup.ts";
import type { JsonObject } from "../../../core/model/object/json.ts";
import { isSecret } from "../../../core/model/object/kind-family.ts";
import { groupOf, versionOfApiVersion } from "../../../core/model/object/object-id.ts";
import type { LookupPort } from "../../../ports/renderer.ts";
import type { ClusterConnection } from "../build/builder.ts";
import { SIGNAL_KIND } from "../build/random-calls.ts";

/** How many base64 characters of a Secret's value are used to recognize it in the output. */
const SECRET_LENGTH_MAX = 8 * 1024;

/**
 * The media type of aggregated discovery, with which Helm needs two requests, not one for each API
 * version. Helm 3.13 asks for `v2beta1`, which has the same fields as `v2`.
 */
const AGGREGATED = /application\/json;g=apidiscovery\.k8s\.io;v=\w+;as=APIGroupDiscoveryList/;

const PLACEHOLDER = Buffer.from("placeholder").toString("base64");

/** Matches a request's path: the API version, then optionally a namespace, resource and name. */
const API_PATH =
  /^\/(?:api\/(v1)|apis\/([^/]+\/[^/]+))(?:(?:\/namespaces\/([^/]+))?\/([^/]+)(?:\/([^/]+))?)?$/;

interface Options {
  /** The flags that make Helm use this server. */
  readonly args: readonly string[];
  readonly capabilities: Capabilities;
  readonly lookups: LookupPort;
  /**
   * Whether a value occurs in the chart or its values files. Such a value is not masked if it comes
   * from one of the release's own Secrets.
   */
  readonly isInChart: (value: string) => boolean;
  /** Whether to serve placeholders instead of the data of Secrets. */
  readonly hidesSecrets: boolean;
}

/**
 * A read-only Kubernetes API on loopback, from which Helm gets its capabilities and the results of
 * `lookup`. Helm never receives the agent's credentials, and reads only what `lookups` returns.
 */
export class HelmApiServer implements ClusterConnection {
  readonly args: readonly string[];
  readonly secrets = new Set<string>();
  readonly askedApis = new Set<string>();
  /** Whether Helm has read a Secret that does not belong to the chart's own release. */
  hasForeignSecrets = false;
  hasSeenStandIn = false;
  env: ClusterConnection["env"] = {};
  error: Error | undefined;
  readonly #options: Options;
  readonly #kindsByVersion: ReadonlyMap<string, readonly string[]>;
  /**
   * A random path prefix that keeps out other local processes. A bearer token would not work,
   * because Helm does not send one over plain HTTP.
   */
  readonly #randomPathPrefix = `/${randomUUID()}`;
  readonly #server = createServer(({ method, url = "", headers }, response) => {
    const [path = ""] = url.split("?");
    const isAllowed = method === "GET" && path.startsWith(`${this.#randomPathPrefix}/`);
    function send(status: number, body?: JsonObject): void {
      const [type = "application/json"] = AGGREGATED.exec(headers.accept ?? "") ?? [];
      response.writeHead(status, { "content-type": type }).end(JSON.stringify(body));
    }
    if (!isAllowed) return send(403);
    this.#respond(path.slice(this.#randomPathPrefix.length)).then(
      (body) => send(body === undefined ? 404 : 200, body),
      (error: Error) => {
        this.error ??= error;
        send(403);
      },
    );
  });

  static async start(options: Options): Promise<HelmApiServer> {
    const api = new HelmApiServer(options);
    await once(api.#server.listen(0, "127.0.0.1"), "listening");
    const address = api.#server.address();
    const port = typeof address === "object" ? address?.port : undefined;
    const url = `http://127.0.0.1:${port}${api.#randomPathPrefix}`;
    api.env = {
      HELM_KUBEAPISERVER: url,
      // Helm would write and sync a file for each API version. It ignores a cache that fails.
      KUBECACHEDIR: devNull,
      // Helm would throttle its requests.
      HELM_BURST_LIMIT: "10000",
      HELM_QPS: "10000",
      // With this driver Helm reads no release records, and does not compare its output with the
      // cluster. See `loadReleasesInMemory` in Helm's source.
      HELM_DRIVER: "memory",
      HELM_MEMORY_DRIVER_DATA: devNull,
    };
    return api;
  }

  private constructor(options: Options) {
    this.args = options.args;
    this.#options = options;
    this.#kindsByVersion = indexKinds(options.capabilities.apiVersions);
  }

  async close(): Promise<void> {
    const closed = once(this.#server.close(), "close");
    this.#server.closeAllConnections();
    await closed;
  }

  /** The body of the response to a GET, or `undefined` for "not found". */
  async #respond(path: string): Promise<JsonObject | undefined> {
    if (path === "/version") return versionResponse(this.#options.capabilities.kubeVersion);
    if (path === "/api" || path === "/apis") {
      return groupListResponse(this.#kindsByVersion, path === "/api");
    }
    const [, coreVersion, apiVersion = coreVersion ?? "", namespace = "", resource, name = ""] =
      API_PATH.exec(path) ?? [];
    const isSignal = apiVersion === SIGNAL_KIND.apiVersion;
    const kinds = isSignal ? [SIGNAL_KIND.kind] : this.#askForKinds(apiVersion);
    if (resource === undefined) return kinds && resourceListResponse(apiVersion, kinds);
    const kind = kinds?.find((each) => each.toLowerCase() === resource);
    if (kind === undefined) return undefined;
    if (isSignal) return this.#receiveSignal(name);
    const request = {
      apiVersion,
      kind,
      namespace: decodeURIComponent(namespace),
      name: decodeURIComponent(name),
    };
    return this.#lookUp(request);
  }

  /** A `lookup` begins with this request, and its result depends on the answer. */
  #askForKinds(apiVersion: string): readonly string[] | undefined {
    if (apiVersion !== "") this.askedApis.add(`${apiVersion}/${ANY_API}`);
    return this.#kindsByVersion.get(apiVersion);
  }

  async #lookUp(request: LookupRequest): Promise<JsonObject | undefined> {
    const { apiVersion, kind, name } = request;
    const objects = await this.#options.lookups.read(request);
    const items = objects.map((each) => (isSecret(each) ? this.#serveSecret(each) : each));
    return name === "" ? { apiVersion, kind: `${kind}List`, metadata: {}, items } : items[0];
  }

  /** See `signal`. */
  #receiveSignal(name: string): JsonObject | undefined {
    this.hasSeenStandIn ||= name === "called";
    return name === "uncalled" && !this.hasSeenStandIn ? SIGNAL_KIND : undefined;
  }

  /** Returns the Secret as Helm may see it, and records the values to mask in `secrets`. */
  #serveSecret(secret: JsonObject): JsonObject {
    const entries = dataEntriesOf(secret);
    const { hidesSecrets, lookups, isInChart } = this.#options;
    if (hidesSecrets) {
      return { ...secret, data: Object.fromEntries(entries.map(([key]) => [key, PLACEHOLDER])) };
    }
    const belongsToRelease = lookups.isOwn(secret);
    this.hasForeignSecrets ||= !belongsToRelease;
    for (const [, value] of entries) {
      // Binary data stays in base64, because it does not survive decoding as text.
      const encoded = value.slice(0, SECRET_LENGTH_MAX);
      const text = Buffer.from(encoded, "base64").toString();
      if (!belongsToRelease || !isInChart(text)) {
        this.secrets.add(text.includes("\uFFFD") ? encoded : text);
      }
    }
    return secret;
  }
}

/** The kinds of each API version, from names such as `apps/v1` and `apps/v1/Deployment`. */
function indexKinds(names: readonly string[]): ReadonlyMap<string, readonly string[]> {
  const kindsByVersion = new Map<string, readonly string[]>();
  for (const name of names) {
    const [, apiVersion = name, kind = []] = /^(.+)\/([A-Z][^/]*)$/.exec(name) ?? [];
    kindsByVersion.set(apiVersion, (kindsByVersion.get(apiVersion) ?? []).concat(kind));
  }
  return kindsByVersion;
}

function versionResponse(gitVersion: string): JsonObject {
  const [, major = "", minor = ""] = /(\d+)\.(\d+)/.exec(gitVersion) ?? [];
  return { gitVersion, major, minor };
}

/** Aggregated discovery, of either the core group or all others. */
function groupListResponse(
  kindsByVersion: ReadonlyMap<string, readonly string[]>,
  isCore: boolean,
): JsonObject {
  const items = [...Map.groupBy([...kindsByVersion], ([apiVersion]) => groupOf(apiVersion))]
    .filter(([name]) => (name === "") === isCore)
    .map(([name, versions]) => ({
      metadata: { name },
      versions: versions.map(([apiVersion, kinds]) => ({
        version: versionOfApiVersion(apiVersion),
        resources: kinds.map((kind) => ({
          resource: kind.toLowerCase(),
          responseKind: { kind },
          scope: "Namespaced",
        })),
      })),
    }));
  return { kind: "APIGroupDiscoveryList", items };
}

/**
 * Serves each kind as a namespaced resource that is named after the kind. The path of Helm's
 * request then contains exactly the kind, namespace and name that were passed to `lookup`.
 */
function resourceListResponse(groupVersion: string, kinds: readonly string[]): JsonObject {
  const resources = kinds.map((kind) => ({ kind, name: kind.toLowerCase(), namespaced: true }));
  return { kind: "APIResourceList", apiVersion: "v1", groupVersion, resources };
}
