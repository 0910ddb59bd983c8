import { createInterface } from "node:readline/promises";

const ANSWER_MS = 600_000;

type Terminal = Pick<NodeJS.Process, "stdin" | "stderr">;

/** `undefined` unless stdin is a terminal. */
export function openPrompt(
  host: Terminal,
  stop: AbortSignal,
): ((prompt: string) => Promise<string | undefined>) | undefined {
  return host.stdin.isTTY ? async (prompt) => ask(host, prompt, stop) : undefined;
}

/** Reads one line. `undefined` after Ctrl-D, a signal or ten minutes. */
async function ask(
  { stdin, stderr }: Terminal,
  prompt: string,
  stop: AbortSignal,
): Promise<string | undefined> {
  // Without raw mode, Ctrl-C stays a signal, and so stops the command instead of choosing the default.
  using lines = createInterface({ input: stdin, output: stderr, terminal: false });
  const closed = new AbortController();
  lines.once("close", () => closed.abort());
  const signal = AbortSignal.any([stop, closed.signal, AbortSignal.timeout(ANSWER_MS)]);
  try {
    return await lines.question(prompt, { signal });
  } catch {
    return undefined;
  }
}
