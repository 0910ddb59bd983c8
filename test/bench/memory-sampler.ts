import { readChildPids, readProcessFile } from "../support/runner/processes.ts";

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

  get currentMiB(): number {
    return readTreeKiB(this.#pid) / 1024;
  }

  get hasChildren(): boolean {
    const children = readChildPids(this.#pid);
    // The reader of packs waits for further requests.
    return children.some((child) => !readProcessFile(`${child}/cmdline`).includes("cat-file"));
  }

  stop(): void {
    clearInterval(this.#timer);
  }
}

function readTreeKiB(pid: number, parentName?: string): number {
  const status = readProcessFile(`${pid}/status`);
  const name = /^Name:\s*(.*)/.exec(status)?.[1];
  // Between fork and exec, a child shows the pages of its parent.
  if (name === parentName) return 0;
  return readChildPids(pid).reduce(
    (sum, child) => sum + readTreeKiB(child, name),
    Number(/^RssAnon:\s*(\d+)/m.exec(status)?.[1] ?? 0),
  );
}
