import { setFlagsFromString } from "node:v8";

/**
 * Newer Node versions get no flags, because V8 prints an error for any flag that it has dropped.
 */
const NEWEST_TESTED_NODE = 26;

const MEMORY_FLAGS = [
  // By default, the heap grows to four times the live data before it is collected.
  "--heap-growing-percent=25",
  // Otherwise a function that has baseline code, as all of an agent's do, is never dropped when it falls out of use.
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
  // Optimizes a function only after about twice the usual work. Waiting much longer slows the first plan of a
  // large stack.
  "--invocation-count-for-turbofan=6000",
];

/** Most commands end within a second, before collecting garbage or optimizing can pay. */
const START_FLAGS = [
  // Nearly all that a start allocates survives, and would be copied again at each of many small steps.
  "--semi-space-growth-factor=16",
  // By default, a full collection starts well before the heap has reached its limit.
  "--incremental-marking-hard-trigger=100",
  "--invocation-count-for-maglev=3000",
];

const AGENT_FLAGS = [
  // These are V8's defaults for the flags above. An agent must collect early enough to do it in short steps.
  "--semi-space-growth-factor=2",
  "--incremental-marking-hard-trigger=0",
  "--invocation-count-for-maglev=400",
  // Baseline code is cheap to compile, and runs until a function is optimized.
  "--always-sparkplug",
];

/** Node's own modules that the program loads at its start, apart from those that these load in turn. */
const BUILTINS = [
  "assert",
  "child_process",
  "crypto",
  "dns/promises",
  "http2",
  "https",
  "os",
  "perf_hooks",
  "process",
  "readline",
  "readline/promises",
  "stream/consumers",
  "timers/promises",
  "tty",
  "vm",
  "worker_threads",
  "zlib",
];

export function acceptsV8Flags(nodeVersion: string): boolean {
  return Number.parseInt(nodeVersion, 10) <= NEWEST_TESTED_NODE;
}

/**
 * Lowers V8's use of memory and CPU. Call it before the program is loaded. V8 accepts cached code only under the flags
 * that it was compiled with, so these are the same for every command.
 */
export function tuneV8(nodeVersion: string): void {
  if (!acceptsV8Flags(nodeVersion)) return;
  // Once a flag changes, Node can no longer use the precompiled code of its own modules.
  for (const name of BUILTINS) process.getBuiltinModule(name);
  setFlagsFromString([...MEMORY_FLAGS, ...CPU_FLAGS, ...START_FLAGS].join(" "));
}

/** Call it once the program is loaded. */
export function tuneV8ForAgent(nodeVersion: string): void {
  if (acceptsV8Flags(nodeVersion)) setFlagsFromString(AGENT_FLAGS.join(" "));
}
