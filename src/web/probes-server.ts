import type { Listen } from "../core/config/agent-config.ts";
import type { RunningServer } from "./http/listener.ts";
import { type Answer, textAnswer } from "./http/response.ts";
import { startServer } from "./http/server.ts";

export interface Probes {
  /** Loops that have made no progress for longer than all their time-outs. */
  readonly findStuck: () => readonly string[];
  /** Ready: the config is read, the cluster answers, every stack had its first pass. */
  readonly isReady: () => boolean;
  readonly metrics: { readonly text: () => Promise<string>; readonly contentType: string };
}

/**
 * Serves `/healthz` (no loop is stuck), `/readyz` and `/metrics` at `agent.probes`. Throws `ListenError`.
 *
 * Unlike the page it answers under any Host: a kubelet asks by the pod's address, a Prometheus by a name that only its cluster
 * knows, and neither is known here. What a stranger's page could read by a name of its own pointing here are figures, no objects.
 */
export async function startProbesServer(listen: Listen, probes: Probes): Promise<RunningServer> {
  return startServer({
    listen,
    key: "agent.probes",
    answer: async ({ path }) => answerProbe(path, probes),
  });
}

async function answerProbe(path: string, { findStuck, isReady, metrics }: Probes): Promise<Answer> {
  switch (path) {
    case "/healthz": {
      const stuck = findStuck();
      return stuck.length === 0
        ? textAnswer(200, "ok")
        : textAnswer(503, `stuck: ${stuck.join(", ")}`);
    }
    case "/readyz":
      return isReady() ? textAnswer(200, "ok") : textAnswer(503, "not ready");
    case "/metrics":
      return { status: 200, contentType: metrics.contentType, body: await metrics.text() };
    default:
      return textAnswer(404, "Not found. Available paths: /healthz, /readyz and /metrics.");
  }
}
