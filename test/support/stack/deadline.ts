import type { MovableClock } from "../time/movable-clock.ts";
import type { TestStack } from "./test-stack.ts";

/** Usually enough for the first pass, so that a timer has to trigger the pass after the deadline. */
const LEAD_MS = 2_000;

/** Moves the clock to just before a deadline and runs the agent from there. It stops first, because timers ignore the move. */
export async function resumeShortlyBefore(
  stack: TestStack,
  clock: MovableClock,
  deadline: string,
): Promise<void> {
  await stack.stop();
  clock.move(Date.parse(deadline) - LEAD_MS - clock.now());
  stack.start();
}
