import { connect } from "node:net";
import { join } from "node:path";
import { setTimeout as delay } from "node:timers/promises";
import { readServerUrl } from "./api/credentials/kubeconfig.ts";
import { EmbeddedError } from "./base/embedded-error.ts";
import { DEFAULT_TIMINGS, type Timings } from "./controllers/runtime/timings.ts";
import { startEmbeddedCluster } from "./embedded-cluster.ts";

/** The embedded cluster of a work directory (`agent.workDir`), run by this process or by another. */
export interface EmbeddedClusterHandle {
  readonly kubeconfig: string;
  /** Whether this process runs the cluster, as opposed to using the cluster of another process. */
  readonly isStartedHere: boolean;
  /** Stops the cluster if this process runs it. */
  close(): Promise<void>;
}

interface EmbeddedOptions {
  /** The state is in `<workDir>/cluster`, and the kubeconfig is `<workDir>/kubeconfig`. */
  readonly workDir: string;
  readonly listen: { readonly host: string; readonly port: number };
  readonly podStartMs: number;
  readonly onInternalError: (error: unknown) => void;
  /** Receives one sentence for each repair of the stored state made at startup. */
  readonly report: (message: string) => void;
}

/** The shortest backoff, which keeps failures from being retried in a busy loop. */
const BACK_OFF_MIN_MS = 200;

/**
 * If another process has locked the cluster's folder, how long to wait until its server accepts
 * connections.
 */
const JOIN_MS_MAX = 10_000;
const JOIN_POLL_MS = 100;

/**
 * Starts the embedded cluster of a work directory. If another process already runs it, returns the
 * kubeconfig of that cluster instead, so that an agent and CLI commands share one. It waits briefly if
 * that process is starting or stopping.
 * @throws {EmbeddedError} If the cluster can be neither started nor reached.
 */
export async function startOrJoinCluster(options: EmbeddedOptions): Promise<EmbeddedClusterHandle> {
  const kubeconfig = join(options.workDir, "kubeconfig");
  for (const deadline = Date.now() + JOIN_MS_MAX; ;) {
    try {
      return await startInThisProcess(options, kubeconfig);
    } catch (error) {
      const isLockedByOther = error instanceof EmbeddedError && error.code === "in-use";
      if (!isLockedByOther) throw error;
      if (await isListening(kubeconfig)) {
        return { kubeconfig, isStartedHere: false, close: async () => {} };
      }
      if (Date.now() > deadline) throw error;
    }
    await delay(JOIN_POLL_MS);
  }
}

async function startInThisProcess(
  options: EmbeddedOptions,
  kubeconfig: string,
): Promise<EmbeddedClusterHandle> {
  const { workDir, listen, podStartMs, onInternalError, report } = options;
  const cluster = await startEmbeddedCluster({
    folder: join(workDir, "cluster"),
    listen,
    kubeconfig,
    timings: scaleTimings(podStartMs),
    onInternalError,
    report,
  });
  return { kubeconfig, isStartedHere: true, close: async () => cluster.close() };
}

/**
 * Whether the kubeconfig's server accepts connections. The file may be left over from an earlier
 * run.
 */
async function isListening(kubeconfig: string): Promise<boolean> {
  const url = readServerUrl(kubeconfig);
  if (url === undefined) return false;
  return new Promise((resolve) => {
    const host = url.hostname.replace(/^\[|\]$/g, "");
    const socket = connect({ host, port: Number(url.port) }, () => {
      resolve(true);
      socket.destroy();
    });
    socket.on("error", () => {
      resolve(false);
    });
  });
}

/**
 * Scales the durations of all simulated operations in proportion to the time that a pod takes to start.
 */
function scaleTimings(podStartMs: number): Timings {
  const factor = podStartMs / DEFAULT_TIMINGS.podStartMs;
  return {
    podStartMs,
    podStopMs: DEFAULT_TIMINGS.podStopMs * factor,
    jobRunMs: DEFAULT_TIMINGS.jobRunMs * factor,
    backOffMs: Math.max(BACK_OFF_MIN_MS, DEFAULT_TIMINGS.backOffMs * Math.min(1, factor)),
    provisionMs: DEFAULT_TIMINGS.provisionMs * factor,
  };
}
