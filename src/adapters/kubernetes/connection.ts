import { maskCredentials } from "../../core/model/base/masking.ts";
import { textAt } from "../../core/model/object/json.ts";
import type { ClockPort } from "../../ports/clock-port.ts";
import type { ClusterPort } from "../../ports/cluster-port.ts";
import type { ClusterInspector } from "../../ports/inspector.ts";
import type { LeasePort } from "../../ports/lease-port.ts";
import type { LogPort } from "../../ports/log-port.ts";
import type { AccessReviews } from "../../ports/login-ports.ts";
import type { RecordingOptions } from "../files/secrets.ts";
import { KubernetesCluster } from "./cluster.ts";
import { CredentialCache } from "./credentials/cache.ts";
import {
  type ContextPins,
  type CredentialSource,
  type Credentials,
  loadCredentials,
} from "./credentials/credentials.ts";
import type { HostProcess } from "./credentials/exec-plugin.ts";
import { Discovery } from "./discovery/discovery.ts";
import { ServerVersion } from "./discovery/server-version.ts";
import { ApiClient } from "./http/client.ts";
import { KubernetesLease } from "./lease.ts";
import { reviewAccess } from "./resources/access-review.ts";
import { openAccessReviews } from "./user-reviews.ts";

export interface ConnectOptions extends RecordingOptions {
  readonly credentials: CredentialSource;
  /**
   * Remembers which context and API server each kubeconfig first selected. It outlives the
   * connection, so that a configuration reload stays on the same cluster.
   */
  readonly pinnedContexts?: ContextPins | undefined;
  /** Field manager (`agent.name`). */
  readonly manager: string;
  /** The agent's own namespace, where its Leases are. */
  readonly namespace: string;
  /** The Lease holder identity, unique across replicas and restarts. */
  readonly holder: string;
  /** `lockstep/<version>`. */
  readonly userAgent: string;
  readonly concurrency: number;
  /** Counts the stacks' namespaces. If there are many, informers share cluster-wide watches. */
  readonly countNamespaces?: () => number;
  /** This process's environment and stderr, for loading credentials. */
  readonly host?: HostProcess;
  readonly log: LogPort;
  readonly clock: ClockPort;
}

/**
 * Opens the cluster and Lease ports over shared connections. Sends no request. Closing the cluster
 * closes both.
 */
export function connectKubernetes(options: ConnectOptions): {
  readonly cluster: ClusterPort;
  /** Returns a cluster port that impersonates the service account, if one is given. */
  readonly clusterAs: ClusterInspector["clusterAs"];
  readonly lease: LeasePort;
  readonly reviews: AccessReviews;
  readonly inspector: ClusterInspector;
  /** The selected context and server, with credentials in the URL masked. @throws {ClusterError} */
  readonly findServerAndContext: ClusterInspector["findServerAndContext"];
  /** The unmasked URL of the API server. @throws {ClusterError} */
  readonly findServer: () => Promise<string>;
} {
  const { manager, namespace, holder, userAgent, concurrency, log, clock } = options;
  const { pinnedContexts, countNamespaces, credentials: source } = options;
  let hasLoggedServer = false;
  const credentials = new CredentialCache(async (signal) => {
    const pluginOptions = { log, signal, host: options.host };
    const loaded = await (pinnedContexts?.load(source, pluginOptions) ??
      loadCredentials(source, pluginOptions));
    options.recordCredentials?.(secretsOf(loaded));
    // Logged once, because a kubeconfig may select a cluster that the user does not expect.
    const { server, context } = loaded;
    if (!hasLoggedServer) log.info(`using the API server at ${server}`, context ? { context } : {});
    hasLoggedServer = true;
    return loaded;
  });
  const client: ApiClient = new ApiClient({
    credentials,
    userAgent,
    concurrency,
    beforeWrite: async () => version.beforeWrite(),
  });
  const version = new ServerVersion(client);
  const cluster = new KubernetesCluster({ client, manager, concurrency, log, countNamespaces });
  const connection: Pick<ClusterInspector, "cluster" | "clusterAs" | "findServerAndContext"> = {
    cluster,
    clusterAs: (account) =>
      account === undefined
        ? cluster
        : cluster.impersonating(`system:serviceaccount:${account.namespace}:${account.name}`),
    async findServerAndContext() {
      const current = await credentials.get();
      return {
        server: maskCredentials(current.server),
        context: current.context,
        namespace: current.namespace,
      };
    },
  };
  return {
    ...connection,
    inspector: createInspector(client, version, connection),
    lease: new KubernetesLease({ client: client.forLeases(), manager, namespace, holder, clock }),
    // Like the Leases, reviews get request slots of their own.
    reviews: openAccessReviews(client.forLeases()),
    findServer: async () => (await credentials.get()).server,
  };
}

/** The token or password, and the client key. */
function secretsOf({ headers, tls }: Credentials): readonly string[] {
  const [scheme, value = ""] = String(headers["authorization"] ?? "").split(" ");
  const login = scheme === "Basic" ? String(Buffer.from(value, "base64")) : "";
  return [value, login.replace(/^[^:]*:/, ""), String(tls.key ?? "")];
}

const USER_REVIEWS_PATH = "/apis/authentication.k8s.io/v1/selfsubjectreviews";

function createInspector(
  client: ApiClient,
  version: ServerVersion,
  connection: Pick<ClusterInspector, "cluster" | "clusterAs" | "findServerAndContext">,
): ClusterInspector {
  const discovery = new Discovery(client);
  return {
    ...connection,
    requireSupportedVersion: async () => version.requireSupported(),
    listResources: async () => (await discovery.all()).kinds,
    async findUser() {
      const body = { apiVersion: "authentication.k8s.io/v1", kind: "SelfSubjectReview" };
      const response = await client.send({ method: "POST", path: USER_REVIEWS_PATH, body });
      return textAt(response.body, "status", "userInfo", "username");
    },
    isAllowed: async (permission, user) =>
      reviewAccess(user === undefined ? client : client.impersonating(user), permission),
  };
}
