// Cleans up after its parent, which writes one line per change: "process <pid>", "gone <pid>" or
// "folder <path>". When the parent exits, even by SIGKILL, stdin closes, and the listed processes
// and folders are removed.
import { rmSync } from "node:fs";
import { createInterface } from "node:readline";

const pids = new Set<number>();
const folders = new Set<string>();

// Ctrl-C reaches the whole foreground group. The watchdog must outlive the parent's shutdown.
process.on("SIGINT", () => {});
process.on("SIGTERM", () => {});

const lines = createInterface({ input: process.stdin });
lines.on("line", (line) => {
  const [word, rest] = [line.slice(0, line.indexOf(" ")), line.slice(line.indexOf(" ") + 1)];
  if (word === "process") pids.add(Number(rest));
  if (word === "gone") pids.delete(Number(rest));
  if (word === "folder") folders.add(rest);
});
lines.on("close", () => {
  for (const pid of pids) {
    try {
      process.kill(pid, "SIGKILL");
    } catch {
      // The process has already exited.
    }
  }
  // A killed etcd may still hold files for a moment.
  for (const folder of folders) rmSync(folder, { recursive: true, force: true, maxRetries: 10 });
});
