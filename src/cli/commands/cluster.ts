import { once } from "node:events";
import type { AgentConfig } from "../../core/config/agent-config.ts";
import { shellQuote } from "../../core/model/base/shell-quote.ts";
import type { CommandContext } from "../context/command-context.ts";
import { EXIT_CODES } from "../output/exit-code.ts";
import { type Line, paintLines } from "../terminal/line.ts";

/**
 * Starts the embedded cluster, prints how to connect, and waits until the command is stopped. If
 * another process already runs the cluster, it only prints.
 */
export async function runCluster(config: AgentConfig, context: CommandContext): Promise<number> {
  const { isStartedHere, kubeconfig } = await context.openEmbedded(config);
  context.stdout(paintLines(linesOf(kubeconfig, isStartedHere), context.palette));
  if (isStartedHere && !context.signal.aborted) await once(context.signal, "abort");
  return EXIT_CODES.success;
}

function linesOf(kubeconfig: string, isStartedHere: boolean): readonly Line[] {
  const headline = isStartedHere
    ? "The embedded cluster is running. Press Ctrl-C to stop it; its state is kept for the next start."
    : "The embedded cluster for this workDir is already running in another process.";
  // The exported path must be absolute, so that it works in any folder.
  const path = kubeconfig.startsWith("/")
    ? shellQuote(kubeconfig)
    : `"$PWD"/${shellQuote(kubeconfig)}`;
  return [[headline], [], commandLine(`export KUBECONFIG=${path}`), ...EXAMPLE_COMMANDS, []];
}

const EXAMPLE_COMMANDS: readonly Line[] = [
  commandLine("kubectl create deployment web --image=web:1.0.0 --replicas=3"),
  commandLine("kubectl set image deployment/web web=web:2.0.0", "starts a rolling update"),
  commandLine(
    "kubectl set image deployment/web web=web:broken-3.0.0",
    "simulates an image pull failure",
  ),
];

function commandLine(text: string, note = ""): Line {
  const comment = note === "" ? "" : `  # ${note}`;
  return ["  ", { text, tone: "strong" }, { text: comment, tone: "faint" }];
}
