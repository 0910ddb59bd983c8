import { setFlagsFromString } from "node:v8";

/**
 * Newer Node versions get no flags, because V8 prints an error for any flag that it has dropped.
 */
const NEWEST_TESTED_NODE = 26;

const MEMORY_FLAGS = [
  // By default, the heap grows to four times the live data before it is collected.
  "--heap-growing-percent=25",
  // Otherwise a function that has baseline code, as all do here, is never dropped when it falls out of use.
  "--flush-baseline-code",
  // Keeps V8 from optimizing undici's WebAssembly HTTP parser, which would take about 20 MiB.
  "--no-wasm-tier-up",
  "--no-wasm-dynamic-tiering",
];

/** With V8's defaults, its background threads use up to 40% of the CPU time of a first sync. */
const CPU_FLAGS = [
  // The young generation is so small that collecting it in parallel costs more than it saves.
  "--no-parallel-scavenge",
  // CPU time is spread over thousands of functions, so inlining costs more than it saves.
  "--no-turbo-inlining",
  // Baseline code is cheap to compile, and runs until a function is optimized.
  "--always-sparkplug",
  // Optimizes a function only after about twice the usual work. Waiting much longer slows the first plan of a
  // large stack.
  "--invocation-count-for-turbofan=6000",
];

export function acceptsV8Flags(nodeVersion: string): boolean {
  return Number.parseInt(nodeVersion, 10) <= NEWEST_TESTED_NODE;
}

/**
 * Lowers V8's use of memory and CPU. Call it after the imports: once a flag changes, Node can no longer use the
 * precompiled code of its own modules.
 */
export function tuneV8(nodeVersion: string): void {
  if (!acceptsV8Flags(nodeVersion)) return;
  setFlagsFromString([...MEMORY_FLAGS, ...CPU_FLAGS].join(" "));
}
