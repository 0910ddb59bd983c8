import type { CommandContext } from "../context/command-context.ts";
import { EXIT_CODES } from "../output/exit-code.ts";

/** The number of log lines that are kept to print after a failure. */
const LOG_LINES_MAX = 100;

/**
 * Runs the demo on its own cluster and repository, without touching those of the user.
 *
 * @returns 0, or 1 if an act (one scene of the demo) fails or the demo is stopped.
 */
export async function runDemo(
  { isFast }: { readonly isFast: boolean },
  context: CommandContext,
): Promise<number> {
  const log: string[] = [];
  const restoreLog = context.redirectLog((line) => {
    log.push(line);
    if (log.length > LOG_LINES_MAX) log.shift();
  });
  const failure = await context.runDemoActs({ isFast }).finally(restoreLog);
  if (failure === undefined) return EXIT_CODES.success;
  if (!context.signal.aborted) context.stderr.write(log.join(""));
  context.stderr.write(`${failure}\n`);
  return EXIT_CODES.notInSync;
}
