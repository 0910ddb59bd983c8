import type { ClockPort } from "../../../../src/ports/clock-port.ts";
import type { Random } from "../random.ts";
import type { Lifecycle } from "./lifecycle.ts";

/** A slow render takes this long, which is more than a pass waits. Slow renders are this far apart. */
const SLOW_RENDER_MS = { duration: 7_000, interval: 30_000 } as const;

/** How likely the reading of a file is slow, and how likely the chart is before its `lookup`. */
const PROBABILITY = { file: 0.03, chart: 0.25 } as const;

export const CHART_PATH = "web/Chart.yaml";

interface SlowRender {
  readonly path: string;
  readonly startMs: number;
}

/** Delays a few renders, one at a time. */
export class SlowRenders {
  readonly #clock: ClockPort;
  readonly #random: Random;
  #last: SlowRender | undefined;
  #endMs = 0;
  #nextAtMs: number;

  constructor(clock: ClockPort, random: Random) {
    this.#clock = clock;
    this.#random = random;
    this.#nextAtMs = clock.now() + 1_000;
  }

  get current(): SlowRender | undefined {
    return this.#clock.now() < this.#endMs ? this.#last : undefined;
  }

  /** @returns the delay of this render, or `undefined` if it is not slow. */
  draw(lifecycle: Lifecycle, path: string): Promise<void> | undefined {
    const startMs = this.#clock.now();
    const probability = PROBABILITY[path === CHART_PATH ? "chart" : "file"];
    if (startMs < this.#nextAtMs || !this.#random.chance(probability)) return undefined;
    this.#nextAtMs = startMs + SLOW_RENDER_MS.interval;
    this.#endMs = startMs + SLOW_RENDER_MS.duration;
    return new Promise((resolve) => {
      this.#last = { path, startMs };
      lifecycle.after(SLOW_RENDER_MS.duration + this.#random.int(20), resolve);
    });
  }
}
