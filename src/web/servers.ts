import type { AgentConfig, ListenAddress } from "../core/config/agent-config.ts";
import { readPageAssets } from "./assets.ts";
import type { RunningServer } from "./http/listener.ts";
import { textResponse, type WebResponse } from "./http/response.ts";
import { startServer } from "./http/server.ts";
import { type PageOptions, startPageServer } from "./page-server.ts";
import { startWebhookServer, type WebhookOptions } from "./webhooks/server.ts";

interface ServerInputs
  extends Probes,
    Omit<WebhookOptions, "readSecret">,
    Omit<PageOptions, "answerReadiness" | "assets" | "now"> {
  readonly metrics: Probes["metrics"] & WebhookOptions["metrics"];
  /** Reads the webhook secret. `undefined` if webhooks are not configured. */
  readonly readSecret: (() => Promise<string>) | undefined;
}

/**
 * Starts the agent's probe, page and webhook servers. Throws `ListenError`.
 * @returns The stop function.
 */
export async function serveAgent(
  addresses: Pick<AgentConfig["agent"], "probes" | "page" | "pageUrl" | "hooks">,
  inputs: ServerInputs,
): Promise<() => Promise<void>> {
  const runningServers: RunningServer[] = [];
  async function stop(): Promise<void> {
    await Promise.all(runningServers.map(async (server) => server.close()));
  }
  try {
    runningServers.push(await startProbesServer(addresses.probes, inputs));
    const { readSecret } = inputs;
    const page = {
      ...inputs,
      url: addresses.pageUrl,
      assets: await readPageAssets(),
      answerReadiness: () => answerReadiness(inputs.isReady),
    };
    runningServers.push(await startPageServer(addresses.page, page));
    if (addresses.hooks !== undefined && readSecret !== undefined) {
      runningServers.push(
        await startWebhookServer(addresses.hooks.listen, { ...inputs, readSecret }),
      );
    }
    return stop;
  } catch (error) {
    await stop();
    throw error;
  }
}

interface Probes {
  /** Names the loops that have stopped making progress. */
  readonly findStuck: () => readonly string[];
  /** See `Replica.isReady`. */
  readonly isReady: () => boolean;
  readonly metrics: { readonly text: () => Promise<string>; readonly contentType: string };
}

/**
 * Serves `/healthz`, `/readyz` and `/metrics` at `agent.probes`. Throws `ListenError`.
 *
 * Unlike the page, it accepts any Host header, because the names that the kubelet and Prometheus
 * use are not known here. DNS rebinding could expose only metrics, and no objects.
 */
export async function startProbesServer(
  listen: ListenAddress,
  probes: Probes,
): Promise<RunningServer> {
  return startServer({
    listen,
    key: "agent.probes",
    handle: async ({ path }) => handleProbe(path, probes),
  });
}

async function handleProbe(
  path: string,
  { findStuck, isReady, metrics }: Probes,
): Promise<WebResponse> {
  switch (path) {
    case "/healthz": {
      const stuckLoops = findStuck();
      return stuckLoops.length === 0
        ? textResponse(200, "ok")
        : textResponse(503, `stuck: ${stuckLoops.join(", ")}`);
    }
    case "/readyz":
      return answerReadiness(isReady);
    case "/metrics":
      return { status: 200, contentType: metrics.contentType, body: await metrics.text() };
    default:
      return textResponse(404, "Not found. Available paths: /healthz, /readyz and /metrics.");
  }
}

function answerReadiness(isReady: Probes["isReady"]): WebResponse {
  return isReady() ? textResponse(200, "ok") : textResponse(503, "not ready");
}
