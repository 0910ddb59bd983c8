import type { ClockPort } from "../../../../src/ports/clock-port.ts";
import type { Random } from "../random.ts";
import type { Lifecycle } from "./lifecycle.ts";

/** A slow render takes this long, which is more than a pass waits. Slow renders are this far apart. */
const SLOW_RENDER_MS = { duration: 7_000, interval: 30_000 } as const;

/** How likely the reading of a file is slow, and how likely the chart is before its `lookup`, by who renders it. */
const PROBABILITY = { file: 0.03, leader: 0.25, standby: 0.9 } as const;

export const CHART_PATH = "web/Chart.yaml";

interface SlowRender {
  readonly replica: string;
  readonly path: string;
  readonly startMs: number;
  /** Lets the render go on within a few requests. */
  readonly finish: () => void;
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
  draw(
    replica: string,
    lifecycle: Lifecycle,
    path: string,
    isStandby: boolean,
  ): Promise<void> | undefined {
    const startMs = this.#clock.now();
    const role = isStandby ? "standby" : "leader";
    const probability = PROBABILITY[path === CHART_PATH ? role : "file"];
    if (startMs < this.#nextAtMs || !this.#random.chance(probability)) return undefined;
    this.#nextAtMs = startMs + SLOW_RENDER_MS.interval;
    this.#endMs = startMs + SLOW_RENDER_MS.duration;
    return new Promise((resolve) => {
      const finish = (): void => {
        this.#endMs = this.#clock.now();
        lifecycle.after(this.#random.int(80), resolve);
      };
      this.#last = { replica, path, startMs, finish };
      lifecycle.after(SLOW_RENDER_MS.duration + this.#random.int(20), resolve);
    });
  }
}
