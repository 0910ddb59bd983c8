import { setImmediate } from "node:timers/promises";
import pLimit from "p-limit";
import type { ClockPort } from "../../ports/clock-port.ts";

const oneAtATime = pLimit(1);

/**
 * Await it between the steps of long work. It resumes one caller in each iteration of the event loop, so the
 * steps of several stacks never add up to one long block.
 */
export async function takeTurn(): Promise<void> {
  await oneAtATime(async () => setImmediate());
}

/** A step of a small stack can take a few milliseconds, and several times that while V8 marks a large heap. */
const GROUP_SIZE = 8;

/**
 * A `takeTurn` for a crowd of callers with little work each. They resume in groups, and only one group queues
 * for a turn, so that other work does not wait behind all of them.
 */
export function takeTurnsInGroups(): (clock: ClockPort) => Promise<void> {
  let count = 0;
  let turn = Promise.resolve();
  return async (clock) => {
    count += 1;
    if (count % GROUP_SIZE === 0) turn = turn.then(async () => clock.takeTurn?.());
    await turn;
  };
}

/** Long work gives others a turn after this time. */
const STEP_MS = 25;

/** Divides a loop into steps by time, because the size of its items is not known. */
export class TimeSlices {
  readonly #now: () => number;
  #startMs: number;

  constructor(now: () => number = () => performance.now()) {
    this.#now = now;
    this.#startMs = now();
  }

  get isOver(): boolean {
    return this.#now() - this.#startMs >= STEP_MS;
  }

  async next(): Promise<void> {
    await takeTurn();
    this.#startMs = this.#now();
  }

  async nextIfOver(): Promise<void> {
    if (this.isOver) await this.next();
  }
}

/** Like `map`, but takes turns if the items take long. */
export async function mapInSlices<Item, Result>(
  items: Iterable<Item>,
  transform: (item: Item) => Result,
): Promise<Result[]> {
  const slices = new TimeSlices();
  const results: Result[] = [];
  for (const item of items) {
    results.push(transform(item));
    if (slices.isOver) await slices.next();
  }
  return results;
}
