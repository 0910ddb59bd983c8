import type { MovableClock } from "../time/movable-clock.ts";
import type { TestStack } from "./test-stack.ts";

/**
 * How long before the deadline the agent starts again. Its first pass usually ends before the
 * deadline, so only the agent's own timer can trigger the pass that the test waits for.
 */
const START_BEFORE_DEADLINE_MS = 2_000;

/**
 * Stops the agent, moves the clock to just before a deadline, and starts it again. The restart is
 * needed because timers that are already set ignore the move.
 */
export async function resumeShortlyBefore(
  stack: TestStack,
  clock: MovableClock,
  deadline: string,
): Promise<void> {
  await stack.stop();
  clock.move(Date.parse(deadline) - START_BEFORE_DEADLINE_MS - clock.now());
  stack.start();
}
