import { getHeapSpaceStatistics, getHeapStatistics, setFlagsFromString } from "node:v8";
import { runInNewContext } from "node:vm";
import { acceptsV8Flags } from "./v8-flags.ts";

const MIB = 2 ** 20;
const CHECK_MS = 5_000;
/**
 * The process is quiet if its event loop has worked for less than this since the last check. It leaves room for
 * polls of Git, scrapes and open pages, which never end.
 */
const QUIET_WORK_MS_MAX = 500;
/** A burst is over after this time, and what it has cached has expired. */
const REST_MS = 20_000;
/** The heap must have grown by both of these, because a collection costs in proportion to its size. */
const GROWTH_MIN = { share: 0.25, bytes: 8 * MIB };
/**
 * A collection blocks for about two milliseconds for each MiB that survives, which after a burst is about half.
 * Larger heaps are left to V8, which works in steps.
 */
const SIZE_BYTES_MAX = 256 * MIB;
/** Collections take at most one part in this many of the time. */
const PAUSE_FACTOR = 100;

/** What a collection frees. Code is compiled again when it is next used. */
type Collected = "garbage" | "garbage and code";

interface Heap {
  nowMs(): number;
  /** The time for which the event loop has worked since the process started. */
  workMs(): number;
  /** The memory that only a full collection can free. */
  sizeBytes(): number;
  collect(what: Collected): void;
}

/**
 * Gives memory back after a burst of work. V8 alone waits until the heap has grown by a further quarter, which takes an
 * idle agent hours.
 */
export class IdleCollection {
  readonly #heap: Heap;
  #workMs = 0;
  /** The lowest size since the last collection. It is 0 before the first. */
  #sizeBytes = 0;
  #notBeforeMs = REST_MS;

  constructor(heap: Heap) {
    this.#heap = heap;
  }

  /** Forces a collection of garbage and code at the next rest. Dropping objects does not make the heap grow. */
  expectGarbage(): void {
    this.#sizeBytes = 0;
  }

  /** Call it at regular intervals. */
  check(): void {
    const heap = this.#heap;
    const [nowMs, sizeBytes] = [heap.nowMs(), heap.sizeBytes()];
    if (heap.workMs() - this.#workMs >= QUIET_WORK_MS_MAX) {
      this.#notBeforeMs = Math.max(this.#notBeforeMs, nowMs + REST_MS);
    }
    const lowestBytes = (this.#sizeBytes = Math.min(this.#sizeBytes, sizeBytes));
    const hasGrown =
      sizeBytes - lowestBytes > Math.max(GROWTH_MIN.bytes, GROWTH_MIN.share * lowestBytes);
    if (hasGrown && nowMs >= this.#notBeforeMs && sizeBytes <= SIZE_BYTES_MAX) {
      // Most start-up code never runs again. Later collections keep the code, which the next commit needs.
      heap.collect(lowestBytes === 0 ? "garbage and code" : "garbage");
      this.#sizeBytes = heap.sizeBytes();
      this.#notBeforeMs = nowMs + PAUSE_FACTOR * (heap.nowMs() - nowMs);
    }
    this.#workMs = heap.workMs();
  }
}

let running: IdleCollection | undefined;

/** See `IdleCollection.expectGarbage`. It does nothing unless `collectWhenIdle` is running. */
export function expectGarbage(): void {
  running?.expectGarbage();
}

/** Runs until the process ends, which it does not delay. */
export function collectWhenIdle(nodeVersion: string): void {
  if (!acceptsV8Flags(nodeVersion)) return;
  const collection = new IdleCollection({
    nowMs: () => performance.now(),
    workMs: () => performance.eventLoopUtilization().active,
    sizeBytes: measureOldGeneration,
    collect: compactHeap,
  });
  running = collection;
  setInterval(() => collection.check(), CHECK_MS).unref();
}

/** With the buffers outside the heap. */
function measureOldGeneration(): number {
  return getHeapSpaceStatistics()
    .filter(({ space_name: name }) => !name.startsWith("new_"))
    .reduce((sum, { space_size: size }) => sum + size, getHeapStatistics().external_memory);
}

/** V8 keeps the pages that a compaction has emptied, and releases them only in a collection of last resort. */
function compactHeap(what: Collected): void {
  const flags = ["expose-gc"];
  if (what === "garbage and code") flags.push("stress-flush-code");
  setFlagsFromString(flags.map((flag) => `--${flag}`).join(" "));
  runInNewContext("gc({ type: 'major', execution: 'sync', flavor: 'last-resort' })");
  setFlagsFromString(flags.map((flag) => `--no-${flag}`).join(" "));
}
