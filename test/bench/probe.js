// Loaded into the measured agent with --import. Reports its resource use and records CPU profiles on request.
import { existsSync, readFileSync, writeFileSync } from "node:fs";
import { Session } from "node:inspector";

const session = new Session();
if (import.meta.url.endsWith("?profile")) {
  session.connect();
  session.post("Profiler.enable");
  session.post("Profiler.start");
}

process.on("message", ({ restartProfile, profileFile }) => {
  const { user, system } = process.cpuUsage();
  const usage = { cpuMs: (user + system) / 1000, peakMiB: peakKiB() / 1024 };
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

/**
 * The peak resident memory. It prefers /proc, because on Linux maxRSS starts at the size of the
 * parent process.
 */
function peakKiB() {
  if (!existsSync("/proc/self/status")) return process.resourceUsage().maxRSS;
  return Number(/VmHWM:\s*(\d+)/.exec(readFileSync("/proc/self/status", "utf8"))[1]);
}
