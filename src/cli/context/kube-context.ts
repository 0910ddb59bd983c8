import type { AgentConfig } from "../../core/config/agent-config.ts";
import { paintLines } from "../terminal/line.ts";
import type { CommandContext } from "./command-context.ts";

/** Prints on stderr which kubeconfig context a command is about to write to. @throws {ClusterError} */
export async function printKubeContext(
  config: AgentConfig,
  { inspect, stderr }: Pick<CommandContext, "inspect" | "stderr">,
): Promise<void> {
  if (config.cluster.connect !== "kubeconfig") return;
  const { server, context = "" } = await (await inspect(config)).findServerAndContext();
  const agent = config.installed === undefined ? "" : ` and the agent ${config.installed}`;
  const text = `using context ${context} (${server})${agent}`;
  if (stderr.log === undefined) stderr.write(paintLines([[text]], stderr.palette));
  else stderr.log.info(text);
}
