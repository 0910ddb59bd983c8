import { randomInt, randomUUID } from "node:crypto";
import type { JsonObject } from "../../src/core/model/object/json.ts";
import { loadOrCreateCredentials } from "./api/credentials/credentials.ts";
import { type ClusterAddress, writeKubeconfig } from "./api/credentials/kubeconfig.ts";
import { startApiServer } from "./api/server.ts";
import { StatusError } from "./base/status-error.ts";
import { startControllers } from "./controllers/controller-manager.ts";
import { systemTimers } from "./controllers/runtime/timers.ts";
import { DEFAULT_TIMINGS, type Timings } from "./controllers/runtime/timings.ts";
import { executeWrite } from "./controllers/runtime/write-executor.ts";
import type { ClusterContext } from "./kinds/model/resource.ts";
import { watchServedResources } from "./kinds/served-resources.ts";
import { handleCall } from "./requests/dispatch.ts";
import { openStore } from "./store/memory-store.ts";
import type { ObjectStore } from "./store/object-store.ts";

interface EmbeddedClusterOptions {
  /**
   * The folder for the state, certificate and token. It is created if missing. `undefined` keeps
   * everything in memory.
   */
  readonly folder: string | undefined;
  /** A loopback address; port 0 lets the system choose. */
  readonly listen: { readonly host: string; readonly port: number };
  /** Path of the kubeconfig to write. */
  readonly kubeconfig?: string;
  /** How long simulated operations, such as a pod start, take. The default is `DEFAULT_TIMINGS`. */
  readonly timings?: Timings;
  /**
   * Which controllers run: only those inside kube-apiserver (`api-server`), or all of them
   * (`cluster`, the default).
   */
  readonly controllers?: "api-server" | "cluster";
  /**
   * Receives internal errors, after which the cluster keeps running. By default they are thrown as
   * uncaught exceptions.
   */
  readonly onInternalError?: (error: unknown) => void;
  /** Receives a log message for each repair of the state file at startup. */
  readonly report?: (message: string) => void;
}

/** A running embedded cluster. */
export interface EmbeddedCluster extends ClusterAddress {
  /** Stops watches and controllers, and flushes the state. It resolves within a second. */
  close(): Promise<void>;
}

/** The number of changes kept per collection, for watches and paginated lists. */
const HISTORY_MAX = 2000;
const NAME_ALPHABET = "bcdfghjklmnpqrstvwxz2456789";

/**
 * Starts a simulated Kubernetes cluster in this process, with an HTTPS API server and controllers.
 * @throws {EmbeddedError} If the folder or the port cannot be used.
 */
export async function startEmbeddedCluster(
  options: EmbeddedClusterOptions,
): Promise<EmbeddedCluster> {
  const { folder, report } = options;
  const store = openStore({
    folder,
    historyMax: HISTORY_MAX,
    ...(report === undefined ? {} : { report }),
  });
  try {
    return await startWithStore(store, options);
  } catch (error) {
    store.close();
    throw error;
  }
}

async function startWithStore(
  store: ObjectStore,
  options: EmbeddedClusterOptions,
): Promise<EmbeddedCluster> {
  const { folder, listen, kubeconfig, onInternalError = throwUncaught } = options;
  const context: ClusterContext = {
    store,
    servedResources: watchServedResources(store),
    now: () => Date.now(),
    randomString,
    newUid: () => randomUUID(),
  };
  const { certificate, token } = await loadOrCreateCredentials(folder, context.now());
  seedCluster(context);
  const server = await startApiServer({ context, listen, token, certificate, onInternalError });
  try {
    const clusterAddress = { url: urlOf(listen.host, server.port), token, ca: certificate.cert };
    if (kubeconfig !== undefined) writeKubeconfig(kubeconfig, clusterAddress);
    const controllers = startControllers({
      context,
      timers: systemTimers(),
      timings: options.timings ?? DEFAULT_TIMINGS,
      scope: options.controllers ?? "cluster",
      rootCa: certificate.cert,
      onInternalError,
    });
    return {
      ...clusterAddress,
      async close() {
        controllers.stop();
        await server.close();
        store.close();
      },
    };
  } catch (error) {
    await server.close();
    throw error;
  }
}

function urlOf(host: string, port: number): string {
  return `https://${host.includes(":") ? `[${host}]` : host}:${port}`;
}

/** Throws an uncaught exception, which crashes the process. */
function throwUncaught(error: unknown): void {
  setImmediate(() => {
    throw error;
  });
}

/**
 * A random string in the alphabet of Kubernetes' generated names, which has no vowels and so spells
 * no words.
 */
function randomString(length: number): string {
  return Array.from({ length }, () => NAME_ALPHABET[randomInt(NAME_ALPHABET.length)] ?? "").join(
    "",
  );
}

/** The field manager of the server's own objects. */
const USER_AGENT = "kube-apiserver";

const NAMESPACES = ["kube-system", "kube-public", "kube-node-lease", "default"];

const PRIORITY_CLASSES: readonly JsonObject[] = [
  priorityClass("system-node-critical", {
    value: 2_000_001_000,
    description: "Pods that keep their node going and have to stay on it.",
  }),
  priorityClass("system-cluster-critical", {
    value: 2_000_000_000,
    description: "Pods that the cluster needs, on whichever node.",
  }),
];

/**
 * The `kubernetes` Service. It has no endpoints, because an endpoint cannot have a loopback
 * address.
 */
const KUBERNETES_SERVICE: JsonObject = {
  apiVersion: "v1",
  kind: "Service",
  metadata: {
    name: "kubernetes",
    namespace: "default",
    labels: { component: "apiserver", provider: "kubernetes" },
  },
  spec: {
    clusterIP: "10.0.0.1",
    ports: [{ name: "https", port: 443, protocol: "TCP", targetPort: 6443 }],
    sessionAffinity: "None",
    type: "ClusterIP",
  },
};

/** Creates the built-in objects of a new cluster, unless they exist. */
function seedCluster(context: ClusterContext): void {
  for (const name of NAMESPACES) {
    createIfMissing({ apiVersion: "v1", kind: "Namespace", metadata: { name } }, context);
  }
  for (const each of PRIORITY_CLASSES) createIfMissing(each, context);
  createIfMissing(KUBERNETES_SERVICE, context);
}

function priorityClass(
  name: string,
  { value, description }: { readonly value: number; readonly description: string },
): JsonObject {
  return {
    apiVersion: "scheduling.k8s.io/v1",
    kind: "PriorityClass",
    metadata: { name },
    value,
    description,
  };
}

function createIfMissing(object: JsonObject, context: ClusterContext): void {
  try {
    executeWrite({ kind: "create", object }, USER_AGENT, { context, handleCall });
  } catch (error) {
    if (!(error instanceof StatusError) || error.code !== 409) throw error;
  }
}
