import { readFileSync } from "node:fs";

/** A file below `/proc`. It is empty if the process has exited, or the system has no `/proc`. */
export function readProcessFile(path: string): string {
  try {
    return readFileSync(`/proc/${path}`, "utf8");
  } catch {
    return "";
  }
}

/** The processes that the main thread has started, which is where Node starts programs. */
export function readChildPids(pid: number): readonly number[] {
  return (readProcessFile(`${pid}/task/${pid}/children`).match(/\d+/g) ?? []).map(Number);
}
