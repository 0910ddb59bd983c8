import { execFile, spawnSync } from "node:child_process";
import { mkdirSync } from "node:fs";
import { appendFile, mkdir, readdir, rm } from "node:fs/promises";
import { join } from "node:path";
import { promisify } from "node:util";

const run = promisify(execFile);
const SIZE_MIB = 128;

/**
 * A replica's writable volume, which outlives its restarts as an `emptyDir` does. It is a small tmpfs if
 * this user may mount one.
 */
export class WorkDisk {
  readonly folder: string;
  readonly isMounted: boolean;

  constructor(folder: string) {
    this.folder = folder;
    mkdirSync(folder);
    const args = ["-t", "tmpfs", "-o", `size=${SIZE_MIB}m`, "tmpfs", folder];
    this.isMounted = spawnSync("mount", args).status === 0;
    mkdirSync(join(folder, "tmp"));
  }

  /**
   * Makes writes fail while `wait` runs: with ENOSPC on a tmpfs, and otherwise with EFBIG, through a file
   * size limit of zero for the process and the programs that it starts.
   */
  async fillDuring(pid: number, wait: () => Promise<void>): Promise<void> {
    if (!this.isMounted) {
      await run("prlimit", [`--pid=${pid}`, "--fsize=0:"]);
      await wait();
      await run("prlimit", [`--pid=${pid}`, "--fsize=unlimited:"]);
      return;
    }
    const ballast = join(this.folder, "ballast");
    await appendFile(ballast, Buffer.alloc(SIZE_MIB * 2 ** 20)).catch((error) => {
      if (error.code !== "ENOSPC") throw error;
    });
    await wait();
    await rm(ballast);
  }

  async empty(): Promise<void> {
    for (const name of await readdir(this.folder)) {
      await rm(join(this.folder, name), { recursive: true, force: true, maxRetries: 5 });
    }
    await mkdir(join(this.folder, "tmp"));
  }

  async usedBytes(): Promise<number> {
    // `du` fails if a file vanishes, but still prints the total.
    const { stdout } = await run("du", ["-sB1", "--exclude=ballast", this.folder]).catch(
      (error) => error,
    );
    return Number.parseInt(stdout, 10);
  }

  unmount(): void {
    if (this.isMounted) spawnSync("umount", ["--lazy", this.folder]);
  }
}
