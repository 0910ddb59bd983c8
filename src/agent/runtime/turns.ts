import { setImmediate } from "node:timers/promises";
import pLimit from "p-limit";
import { finishAsync } from "../../core/manifests/yaml/steps.ts";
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

  constructor(now: () => number) {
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

/** Runs all steps, and takes turns if they take long. */
export async function finishInSlices<Result>(
  steps: Generator<void, Result, void>,
  slices: TimeSlices = new TimeSlices(() => performance.now()),
): Promise<Result> {
  return finishAsync(steps, async () => (slices.isOver ? slices.next() : undefined));
}

/**
 * A `finishInSlices` for many pieces of work, which may each be too short to take a turn. They share their
 * slices, and run one at a time to bound memory.
 */
export function shareSlices(
  now: () => number = () => performance.now(),
): <Result>(steps: Generator<void, Result, void>) => Promise<Result> {
  const slices = new TimeSlices(now);
  const inOrder = pLimit(1);
  return async (steps) => inOrder(async () => finishInSlices(steps, slices));
}

/** Yields the items, and takes turns if they take long. `undefined` is only a place to pause. */
export async function* iterateInSlices<Item>(
  items: Iterable<Item | undefined>,
): AsyncGenerator<Item> {
  const slices = new TimeSlices(() => performance.now());
  for (const item of items) {
    if (item !== undefined) yield item;
    else if (slices.isOver) await slices.next();
  }
}
