import { join, resolve } from "node:path";
import type { ClusterConfig } from "../../../core/config/agent-config.ts";
import { isLoopback } from "../../../core/config/values/network.ts";
import { ClusterError } from "../../../core/model/base/errors.ts";
import { withoutTrailing } from "../../../core/model/base/text.ts";
import { type JsonObject, listAt, objectAt, textAt } from "../../../core/model/object/json.ts";
import { bypassesProxy } from "../../http/proxy.ts";
import { type IssuedCredential, type PluginOptions, runExecPlugin } from "./exec-plugin.ts";
import {
  type KubeContext,
  type KubeconfigEntry,
  readCredentialFile,
  readKubeContext,
  readPodContext,
} from "./kubeconfig.ts";

export type CredentialSource =
  | { readonly kind: "in-cluster" }
  | {
      readonly kind: "kubeconfig";
      /** The files, merged as kubectl merges `$KUBECONFIG`: the first definition of a name wins. */
      readonly files: readonly string[];
      /** The context to use, or `undefined` for the current context. */
      readonly context: string | undefined;
    };

/** How to reach and authenticate to the API server. It holds secrets, so never log it. */
export interface Credentials {
  /** Origin and base path, without a trailing slash. */
  readonly server: string;
  /** The kubeconfig context that was used. */
  readonly context?: string | undefined;
  /** The default namespace of the context or pod. */
  readonly namespace?: string | undefined;
  /**
   * The expiry of credentials from an exec plugin, or `Infinity` if it gave none. They are cached
   * until they expire or are rejected.
   */
  readonly expiresAtMs?: number | undefined;
  readonly tls: TlsMaterial;
  /** Authorization and impersonation. */
  readonly headers: Readonly<Record<string, string | string[]>>;
  readonly proxyUrl: string | undefined;
}

interface TlsMaterial {
  readonly ca?: Buffer | string;
  readonly cert?: Buffer | string;
  readonly key?: Buffer | string;
  readonly servername?: string;
  readonly rejectUnauthorized?: boolean;
}

/**
 * Reads the server, TLS material and headers.
 *
 * @throws {ClusterError} `no-cluster` when a file, context or server is missing or wrong,
 * `unauthorized` when a plugin fails.
 * @see https://kubernetes.io/docs/reference/config-api/kubeconfig.v1/
 */
export async function loadCredentials(
  source: CredentialSource,
  options: PluginOptions = {},
): Promise<Credentials> {
  const env = options.host?.env ?? {};
  const context =
    source.kind === "in-cluster"
      ? await readPodContext(env)
      : await readKubeContext(source.files, source.context);
  const server = readServer(context);
  const { cluster, user } = context;
  const token = await readToken(user);
  const baseCredentials: Credentials = {
    server: withoutTrailing(server, "/"),
    context: context.name,
    namespace: context.namespace,
    tls: {},
    headers: { ...bearerHeader(token), ...impersonationHeaders(user.fields) },
    proxyUrl: textAt(cluster.fields, "proxy-url") || proxyFromEnvironment(new URL(server), env),
  };
  // Plain HTTP, as with `kubectl proxy`, uses no certificates, plugins or basic authentication.
  if (server.startsWith("http:")) return baseCredentials;
  const ca = await readPem(cluster, "certificate-authority");
  const configuredCertificate = {
    cert: await readPem(user, "client-certificate"),
    key: await readPem(user, "client-key"),
  };
  const pluginCredential = token === undefined ? await runPlugin(context, ca, options) : {};
  const { cert, key } =
    configuredCertificate.cert === undefined ? pluginCredential : configuredCertificate;
  const servername = textAt(cluster.fields, "tls-server-name");
  return {
    ...baseCredentials,
    expiresAtMs: pluginCredential.expiresAtMs,
    headers: {
      ...basicAuthHeader(user.fields),
      ...bearerHeader(pluginCredential.token),
      ...baseCredentials.headers,
    },
    // Unset options are left out, because Node's TLS treats an explicit `undefined` as a value.
    tls: {
      ...(ca === undefined ? {} : { ca }),
      ...(cert === undefined || key === undefined ? {} : { cert, key }),
      ...(servername === undefined ? {} : { servername }),
      ...(cluster.fields["insecure-skip-tls-verify"] === true && { rejectUnauthorized: false }),
    },
  };
}

/**
 * The proxy for a server. As in client-go, the server's scheme selects the variable, and loopback
 * is never proxied.
 */
function proxyFromEnvironment(server: URL, env: Readonly<NodeJS.ProcessEnv>): string | undefined {
  const [proxy, noProxy = ""] = [
    server.protocol === "https:" ? "HTTPS_PROXY" : "HTTP_PROXY",
    "NO_PROXY",
  ].map((name) => env[name] || env[name.toLowerCase()]);
  return isLoopback(server.hostname) || bypassesProxy(server, noProxy) ? undefined : proxy;
}

function readServer({ cluster: { fields }, where }: KubeContext): string {
  const server = textAt(fields, "server") ?? "";
  if (/^https?:\/\/[^/]/.test(server) && URL.canParse(server)) return server;
  throw new ClusterError(
    "no-cluster",
    `${where}: invalid API server URL ("${server}"); correct clusters[].cluster.server in it`,
  );
}

async function runPlugin(
  context: KubeContext,
  ca: string | undefined,
  options: PluginOptions,
): Promise<IssuedCredential> {
  const { fields } = context.user;
  try {
    if (objectAt(fields, "exec") !== undefined) return await runExecPlugin(context, ca, options);
    const authProvider = objectAt(fields, "auth-provider");
    return authProvider ? await runAuthProvider(readServer(context), authProvider) : {};
  } catch (cause) {
    const reason =
      cause instanceof Error ? cause.message.trim().split("\n", 1)[0] : "unknown error";
    const message = `${context.where}: cannot obtain credentials: ${reason}`;
    throw new ClusterError("unauthorized", message, { cause });
  }
}

/** The providers that kubectl 1.26 removed. The client library ignores them, and would send no token. */
const EXEC_PLUGIN_BY_PROVIDER = new Map([
  ["azure", "kubelogin"],
  ["gcp", "gke-gcloud-auth-plugin"],
]);

/**
 * Gets a token from a legacy `auth-provider` entry, such as OIDC. The whole client library is slow
 * to load and is needed only here, so it is imported on demand.
 */
async function runAuthProvider(
  server: string,
  authProvider: JsonObject,
): Promise<IssuedCredential> {
  const provider = textAt(authProvider, "name") ?? "";
  const plugin = EXEC_PLUGIN_BY_PROVIDER.get(provider);
  if (plugin !== undefined) {
    throw new Error(
      `the auth-provider ${provider} is not supported; use the exec plugin ${plugin}`,
    );
  }
  const { KubeConfig } = await import("@kubernetes/client-node");
  const config = new KubeConfig();
  const name = "chosen";
  config.loadFromClusterAndUser({ name, server, skipTLSVerify: false }, { name, authProvider });
  const headers: Record<string, string> = {};
  await config.applyToHTTPSOptions({ headers });
  return { token: headers["Authorization"]?.replace(/^Bearer /, "") };
}

async function readToken({ fields, folder }: KubeconfigEntry): Promise<string | undefined> {
  const token = textAt(fields, "token") || undefined;
  const path = textAt(fields, "tokenFile") ?? textAt(fields, "token-file") ?? "";
  if (token !== undefined || path === "") return token;
  return readCredentialFile(
    "token file",
    resolve(folder, path),
    "correct users[].user.tokenFile in the kubeconfig",
  );
}

async function readPem(
  { fields, folder }: KubeconfigEntry,
  field: string,
): Promise<string | undefined> {
  const [data = "", path = ""] = [textAt(fields, `${field}-data`), textAt(fields, field)];
  if (data !== "") return Buffer.from(data, "base64").toString();
  if (path === "") return undefined;
  return readCredentialFile(field, resolve(folder, path), "correct the path in the kubeconfig");
}

/** The bearer token header. The token is trimmed, because a token file may end in a newline. */
function bearerHeader(token: string | undefined): Credentials["headers"] {
  return token === undefined ? {} : { authorization: `Bearer ${token.trim()}` };
}

function basicAuthHeader(user: JsonObject): Credentials["headers"] {
  const [name = "", password = ""] = [textAt(user, "username"), textAt(user, "password")];
  return name === ""
    ? {}
    : { authorization: `Basic ${Buffer.from(`${name}:${password}`).toString("base64")}` };
}

function impersonationHeaders(user: JsonObject): Credentials["headers"] {
  const headers: [string, string | string[]][] = [
    ["impersonate-user", textAt(user, "as") ?? ""],
    ["impersonate-uid", textAt(user, "as-uid") ?? ""],
    ["impersonate-group", listAt(user, "as-groups").map(String)],
  ];
  for (const key of Object.keys(objectAt(user, "as-user-extra") ?? {})) {
    headers.push([
      `impersonate-extra-${encodeURIComponent(key)}`,
      listAt(user, "as-user-extra", key).map(String),
    ]);
  }
  return Object.fromEntries(headers.filter(([, value]) => value.length > 0));
}

/** The inputs for locating a kubeconfig. */
export interface KubeconfigLocations {
  readonly configFolder: string;
  /** `$KUBECONFIG`: paths with `:` between them. */
  readonly environment: string | undefined;
  readonly home: string;
  /** The kubeconfig of the running embedded cluster. */
  readonly embedded: string | undefined;
}

/** Chooses the credential source for the configured cluster. */
export function chooseCredentials(
  cluster: ClusterConfig,
  locations: KubeconfigLocations,
): CredentialSource {
  const { context, kubeconfig } = cluster;
  switch (cluster.connect) {
    case "in-cluster":
      return { kind: "in-cluster" };
    case "embedded":
      return { kind: "kubeconfig", files: [locations.embedded ?? ""], context: undefined };
    case "kubeconfig":
      return {
        kind: "kubeconfig",
        files:
          kubeconfig === undefined
            ? defaultKubeconfigFiles(locations)
            : [resolve(locations.configFolder, kubeconfig)],
        context,
      };
  }
}

/** kubectl's default: `$KUBECONFIG`, else `~/.kube/config`. */
function defaultKubeconfigFiles({ environment, home }: KubeconfigLocations): readonly string[] {
  const paths = (environment ?? "").split(":").filter((each) => each !== "");
  return paths.length > 0 ? paths : [join(home, ".kube/config")];
}

/**
 * Keeps each kubeconfig's context and API server fixed after the first load. The file is read again
 * to renew credentials, and `kubectl config use-context` may have rewritten it by then.
 */
export class ContextPins {
  readonly #firstSelectionBySource = new Map<string, Pick<Credentials, "context" | "server">>();

  /** @throws {ClusterError} `no-cluster` when the context now names another server. */
  async load(source: CredentialSource, options?: PluginOptions): Promise<Credentials> {
    if (source.kind === "in-cluster") return await loadCredentials(source, options);
    const key = JSON.stringify([source.files, source.context]);
    const context = this.#firstSelectionBySource.get(key)?.context ?? source.context;
    const loaded = await loadCredentials({ ...source, context }, options);
    const first = this.#firstSelectionBySource.get(key) ?? {
      context: loaded.context,
      server: loaded.server,
    };
    this.#firstSelectionBySource.set(key, first);
    if (loaded.server === first.server) return loaded;
    throw new ClusterError(
      "no-cluster",
      `kubeconfig ${source.files.join(", ")}: context "${first.context}" now points to ${loaded.server}, but Lockstep started on ${first.server}; restore the kubeconfig, or restart Lockstep to switch clusters`,
    );
  }
}
