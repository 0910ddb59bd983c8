import { readFileSync } from "node:fs";

const INTERVAL_MS = 50;

/** Samples the anonymous memory of a process and its descendants from outside. Linux only. */
export class MemorySampler {
  peakMiB = 0;
  readonly #pid: number;
  readonly #timer: NodeJS.Timeout;

  constructor(pid: number) {
    this.#pid = pid;
    this.#timer = setInterval(() => {
      this.peakMiB = Math.max(this.peakMiB, readTreeKiB(pid) / 1024);
    }, INTERVAL_MS).unref();
  }

  get hasChildren(): boolean {
    const children = readProcessFile(`${this.#pid}/task/${this.#pid}/children`).match(/\d+/g) ?? [];
    // The reader of packs waits for further requests.
    return children.some((child) => !readProcessFile(`${child}/cmdline`).includes("cat-file"));
  }

  stop(): void {
    clearInterval(this.#timer);
  }
}

function readTreeKiB(pid: number | string, parentName?: string): number {
  const status = readProcessFile(`${pid}/status`);
  const name = /^Name:\s*(.*)/.exec(status)?.[1];
  // Between fork and exec, a child shows the pages of its parent.
  if (name === parentName) return 0;
  // Node starts programs from its main thread.
  const children = readProcessFile(`${pid}/task/${pid}/children`).match(/\d+/g) ?? [];
  return [...children].reduce(
    (sum, child) => sum + readTreeKiB(child, name),
    Number(/^RssAnon:\s*(\d+)/m.exec(status)?.[1] ?? 0),
  );
}

/** Empty if the process has exited. */
function readProcessFile(path: string): string {
  try {
    return readFileSync(`/proc/${path}`, "utf8");
  } catch {
    return "";
  }
}
