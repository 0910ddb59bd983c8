// Loaded into the measured agent with --import. Reports its resource use and records CPU profiles on request.
// It is JavaScript, because stripping types would add to the memory that it measures.
import { subscribe } from "node:diagnostics_channel";
import { existsSync, readFileSync, writeFileSync } from "node:fs";
import { Session } from "node:inspector";
import { basename } from "node:path";
import { isMainThread } from "node:worker_threads";

const TICK_MS = 20;

const session = new Session();
if (isMainThread && import.meta.url.endsWith("?profile")) {
  session.connect();
  session.post("Profiler.enable");
  session.post("Profiler.start");
}

/** The program and first argument of each child process, such as `helm template`. */
const processes = [];
subscribe("child_process", ({ process: child }) => {
  queueMicrotask(() => {
    const command = child.spawnargs.slice(1).find((each) => each !== "-c" && !each.includes("="));
    processes.push(`${basename(child.spawnfile)} ${command}`);
  });
});

let block = { wallMs: 0, cpuMs: 0, atMs: 0 };
let blockTimer;

// Worker threads inherit --import, but have no channel to the benchmark.
if (isMainThread) {
  process.on("message", reply);
  process.on("disconnect", () => process.exit(1));
  process.channel.unref();
}

function reply({ restartProfile, profileFile, watchesBlocks }) {
  if (watchesBlocks !== undefined) clearInterval(blockTimer);
  if (watchesBlocks) blockTimer = watchBlocks();
  const { user, system } = process.cpuUsage();
  const childCpuMs = readChildCpuMs();
  const cpuMs = (user + system) / 1000 + childCpuMs;
  const heapMiB = process.memoryUsage().heapUsed / 2 ** 20;
  const usage = { cpuMs, childCpuMs, processes, peakMiB: peakKiB() / 1024, heapMiB, block };
  if (restartProfile) {
    session.post("Profiler.stop", (_, { profile }) => {
      if (profileFile) writeFileSync(profileFile, JSON.stringify(profile));
    });
    session.post("Profiler.start");
  }
  process.send(usage);
}

/** Records the longest delay of a timer. Its CPU time tells a block from a wait for a core. */
function watchBlocks() {
  let last = { atMs: performance.now(), cpuMs: readThreadCpuMs() };
  return setInterval(() => {
    const now = { atMs: performance.now(), cpuMs: readThreadCpuMs() };
    const wallMs = now.atMs - last.atMs - TICK_MS;
    if (wallMs > block.wallMs) block = { wallMs, cpuMs: now.cpuMs - last.cpuMs, atMs: last.atMs };
    last = now;
  }, TICK_MS).unref();
}

/** The CPU time of this thread: `utime` and `stime`. */
function readThreadCpuMs() {
  return sumTicksMs("/proc/thread-self/stat", 11);
}

/** The CPU time of the child processes that have ended: `cutime` and `cstime`. */
function readChildCpuMs() {
  return sumTicksMs("/proc/self/stat", 13);
}

/** Adds a field of a `stat` file to the next one. Both count ticks of 10 ms. */
function sumTicksMs(path, field) {
  if (!existsSync(path)) return 0;
  const fields = readFileSync(path, "utf8").split(") ").at(-1).split(" ");
  return (Number(fields[field]) + Number(fields[field + 1])) * 10;
}

/**
 * The peak resident memory. It prefers /proc, because on Linux maxRSS starts at the size of the
 * parent process.
 */
function peakKiB() {
  if (!existsSync("/proc/self/status")) return process.resourceUsage().maxRSS;
  return Number(/VmHWM:\s*(\d+)/.exec(readFileSync("/proc/self/status", "utf8"))[1]);
}
