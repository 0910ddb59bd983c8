/** Work that pauses now and then, so that its caller can let other work run. */
export type Steps<Result> = Generator<undefined, Result, void>;

/** Runs all steps without a pause. */
export function finish<Result>(steps: Generator<void, Result, void>): Result {
  for (let step = steps.next(); ; step = steps.next()) {
    if (step.done === true) return step.value;
  }
}

/** Runs all steps, and awaits `pause` between them. */
export async function finishAsync<Result>(
  steps: Generator<void, Result, void>,
  pause: () => Promise<void>,
): Promise<Result> {
  for (let step = steps.next(); ; step = steps.next()) {
    if (step.done === true) return step.value;
    await pause();
  }
}

/** The longest text that is read without yielding. It takes a few hundredths of a second. */
export const UNINTERRUPTED_LENGTH_MAX: number = 64 * 1024;

/** The number of lexemes, nodes or lines in one step. That is a few milliseconds of work. */
export const STEP_SIZE = 2048;

/** How many lexemes take as long to read as a scalar of this length. */
export function weightOf(length: number): number {
  return 1 + Math.floor(length / 32);
}

/** Says when a step has done enough work. */
export class Pace {
  #count = 0;

  /** Counts one lexeme, node or line, or work of that `weight`, and returns whether to pause. */
  advance(weight = 1): boolean {
    this.#count += weight;
    if (this.#count < STEP_SIZE) return false;
    this.#count = 0;
    return true;
  }
}
