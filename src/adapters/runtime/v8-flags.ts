import { setFlagsFromString } from "node:v8";

/**
 * The newest Node version that gets the flags. V8 prints an error for a flag that it has dropped.
 */
const NEWEST_TESTED_NODE = 26;

const FLAGS = [
  // By default, the heap grows to four times the live data before it is collected.
  "--heap-growing-percent=40",
  // Keeps the young generation at its size after start-up. On Node 24, it would grow by about 100 MiB.
  "--semi-space-growth-factor=1",
  // Optimizing undici's WebAssembly HTTP parser takes about 20 MiB.
  "--no-wasm-tier-up",
  "--no-wasm-dynamic-tiering",
];

/**
 * Trades a little CPU for less resident memory. Call it after the imports: once a flag changes, Node can no longer use the
 * precompiled code of its own modules.
 */
export function reduceMemoryUse(nodeVersion: string): void {
  if (Number.parseInt(nodeVersion, 10) <= NEWEST_TESTED_NODE) setFlagsFromString(FLAGS.join(" "));
}
