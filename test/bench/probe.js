// Loaded into the measured agent with --import. Reports its resource use and records CPU profiles on request.
import { subscribe } from "node:diagnostics_channel";
import { existsSync, readFileSync, writeFileSync } from "node:fs";
import { Session } from "node:inspector";
import { basename } from "node:path";

const session = new Session();
if (import.meta.url.endsWith("?profile")) {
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

process.on("message", ({ restartProfile, profileFile }) => {
  const { user, system } = process.cpuUsage();
  const childCpuMs = readChildCpuMs();
  const cpuMs = (user + system) / 1000 + childCpuMs;
  const usage = { cpuMs, childCpuMs, processes, peakMiB: peakKiB() / 1024 };
  if (restartProfile) {
    session.post("Profiler.stop", (_, { profile }) => {
      if (profileFile) writeFileSync(profileFile, JSON.stringify(profile));
    });
    session.post("Profiler.start");
  }
  process.send(usage);
});
process.on("disconnect", () => process.exit(1));
process.channel.unref();

/** The CPU time of the child processes that have ended: `cutime` and `cstime`, in ticks of 10 ms. */
function readChildCpuMs() {
  if (!existsSync("/proc/self/stat")) return 0;
  const fields = readFileSync("/proc/self/stat", "utf8").split(") ").at(-1).split(" ");
  return (Number(fields[13]) + Number(fields[14])) * 10;
}

/**
 * The peak resident memory. It prefers /proc, because on Linux maxRSS starts at the size of the
 * parent process.
 */
function peakKiB() {
  if (!existsSync("/proc/self/status")) return process.resourceUsage().maxRSS;
  return Number(/VmHWM:\s*(\d+)/.exec(readFileSync("/proc/self/status", "utf8"))[1]);
}
