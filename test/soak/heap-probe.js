// Loaded into each replica with --import. Resident memory also grows with garbage and fragmentation,
// so this reports what is still reachable after a full collection. It is JavaScript, because stripping
// types would add to the memory that it measures.
import { isMainThread } from "node:worker_threads";

const INTERVAL_MS = 30_000;

function report() {
  globalThis.gc();
  const { heapUsed, external } = process.memoryUsage();
  process.send(heapUsed + external);
}

// Worker threads inherit --import, but have no channel to the soak run.
if (isMainThread) setInterval(report, INTERVAL_MS).unref();
