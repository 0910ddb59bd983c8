import { setTimeout as delay } from "node:timers/promises";

/**
 * The pause between checks. It grows with the wait, to leave the CPU to the programs under test.
 */
const POLL_MS = { min: 50, max: 200 };
const TIMEOUT_MS = 30_000;

/**
 * Polls until the check returns something other than `undefined` or `false`, and returns that. A
 * check that throws is retried, and its last error becomes the cause of a timeout.
 */
export async function eventually<Value>(
  description: string,
  check: () => Promise<Value | undefined | false> | Value | undefined | false,
  { timeoutMs = TIMEOUT_MS }: { readonly timeoutMs?: number } = {},
): Promise<Value> {
  const startMs = Date.now();
  const deadline = startMs + timeoutMs;
  let lastError: unknown;
  while (Date.now() < deadline) {
    try {
      const value = await check();
      if (value !== undefined && value !== false) return value;
      lastError = undefined;
    } catch (error) {
      lastError = error;
    }
    await delay(Math.min(POLL_MS.min + (Date.now() - startMs) / 40, POLL_MS.max));
  }
  const detail = lastError instanceof Error ? `: ${lastError.message}` : "";
  throw new Error(`not within ${timeoutMs} ms: ${description}${detail}`, { cause: lastError });
}
