import type { Problem } from "../../model/base/problem.ts";
import type { AgentConfig } from "../agent-config.ts";
import { isLoopback } from "../values/network.ts";

/** Whether other machines can read the status page without a login. */
export function isPageOpen({ auth, page }: AgentConfig["agent"]): boolean {
  return auth === undefined && !isLoopback(page.host);
}

/** Whether the cluster is simulated, and only this machine can read its page. */
export function isLocalDemo({ agent, cluster }: AgentConfig): boolean {
  return cluster.connect === "embedded" && isLoopback(agent.page.host);
}

/**
 * Why an agent must not run with this configuration. Other commands may use it, because they serve no
 * page, and `install` moves such a page to the pod's loopback.
 */
export function refuseOpenPage({ agent }: AgentConfig, file: string): readonly Problem[] {
  if (!isPageOpen(agent) || agent.publicPage === true) return [];
  return [
    {
      where: file,
      what: "agent.page would show every stack to anyone who can reach it",
      expected: "agent.auth, a loopback address, or agent.publicPage: true",
    },
  ];
}
