import { setTimeout as delay } from "node:timers/promises";
import type { ChildProgram } from "./child-programs.ts";

const POLL_MS = 25;
const TIMEOUT_MS = 60_000;

/** Polls until the check passes. Throws if the program exits or a minute passes. */
export async function untilReady(
  program: ChildProgram,
  check: () => Promise<boolean>,
): Promise<void> {
  const deadline = Date.now() + TIMEOUT_MS;
  let lastError: unknown;
  while (Date.now() < deadline) {
    if (program.hasExited()) throw new Error(`${program.name} ended`, { cause: lastError });
    try {
      if (await check()) return;
    } catch (error) {
      lastError = error;
    }
    await delay(POLL_MS);
  }
  throw new Error(`${program.name} was not ready after a minute`, { cause: lastError });
}
