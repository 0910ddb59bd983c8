import { readdirSync, readFileSync } from "node:fs";
import { totalmem } from "node:os";
import { constrainedMemory, pid as ownPid } from "node:process";

/** The memory limit of the agent's container, or `undefined` if it has none. */
export function readContainerLimitBytes(): number | undefined {
  // Without a limit, Node returns 0 or a huge number, depending on its version.
  const bytes = constrainedMemory();
  return bytes > 0 && bytes < totalmem() ? bytes : undefined;
}

/**
 * The anonymous memory of a process and its descendants, which the kernel cannot reclaim. It is 0
 * for a process that has exited, and on systems other than Linux.
 */
export function readTreeBytes(pid: number = ownPid): number {
  const status = readProcessFile(`/proc/${pid}/status`);
  // gVisor reports only the whole resident set.
  const [, kib = 0] = /^RssAnon:\s*(\d+)/m.exec(status) ?? /^VmRSS:\s*(\d+)/m.exec(status) ?? [];
  return childrenOf(pid).reduce((sum, child) => sum + readTreeBytes(child), Number(kib) * 1024);
}

function childrenOf(pid: number): readonly number[] {
  try {
    // The kernel lists a child under the thread that started it.
    return readdirSync(`/proc/${pid}/task`).flatMap((thread) =>
      (readProcessFile(`/proc/${pid}/task/${thread}/children`).match(/\d+/g) ?? []).map(Number),
    );
  } catch {
    return [];
  }
}

/** Empty if the process or thread has exited. */
function readProcessFile(path: string): string {
  try {
    return readFileSync(path, "utf8");
  } catch {
    return "";
  }
}
