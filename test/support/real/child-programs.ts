import { type ChildProcess, spawn } from "node:child_process";
import { once } from "node:events";
import { closeSync, openSync } from "node:fs";
import { readFile, rm } from "node:fs/promises";
import { join } from "node:path";

/** How long a program may take to exit after SIGTERM. */
const GRACE_MS = 5_000;

/** A program started by `ChildPrograms`. */
export interface ChildProgram {
  readonly name: string;
  readonly pid: number;
  hasExited(): boolean;
  /** Sends SIGTERM, and SIGKILL after five seconds. */
  stop(): Promise<void>;
}

/**
 * Child processes that share a temporary folder. `stop` stops them in reverse order and removes the
 * folder. If this process is killed, a watchdog does the same.
 */
export class ChildPrograms {
  readonly #folder: string;
  readonly #watchdog: ChildProcess;
  readonly #children: ChildProgram[] = [];

  constructor(folder: string) {
    this.#folder = folder;
    this.#watchdog = spawn(process.execPath, [join(import.meta.dirname, "watchdog.ts")], {
      stdio: ["pipe", "ignore", "ignore"],
      detached: true,
    });
    this.#watchdog.unref();
    // A write fails if the watchdog was killed. `stop` still works without it.
    this.#watchdog.stdin?.on("error", () => {});
    this.#notifyWatchdog(`folder ${folder}`);
  }

  /** Starts a program with its output in `<folder>/<name>.log`. */
  start(name: string, file: string, args: readonly string[]): ChildProgram {
    const log = openSync(join(this.#folder, `${name}.log`), "a");
    // The servers are Go programs: less garbage collection leaves more CPU for the tests.
    // oxlint-disable-next-line node/no-process-env -- the child only inherits the environment
    const env = { GOGC: "300", ...process.env };
    const child = spawn(file, args, { cwd: this.#folder, env, stdio: ["ignore", log, log] });
    closeSync(log);
    const { pid } = child;
    if (pid === undefined) throw new Error(`${file} did not start`);
    this.#notifyWatchdog(`process ${pid}`);
    let hasExited = false;
    child.once("exit", () => {
      hasExited = true;
      this.#notifyWatchdog(`gone ${pid}`);
    });
    child.unref();
    const program: ChildProgram = {
      name,
      pid,
      hasExited: () => hasExited,
      stop: async () => {
        if (!hasExited) await stopChild(child);
      },
    };
    this.#children.push(program);
    return program;
  }

  /** The last lines of a program's log, for the error message of a failed start. */
  async logTail(name: string): Promise<string> {
    const text = await readFile(join(this.#folder, `${name}.log`), "utf8");
    return text.split("\n").slice(-15).join("\n");
  }

  /** Stops one program, and keeps the folder. */
  async stopProgram(name: string): Promise<void> {
    await Promise.all(
      this.#children.filter((each) => each.name === name).map(async (each) => each.stop()),
    );
  }

  async stop(): Promise<void> {
    for (const child of this.#children.toReversed()) {
      await child.stop();
    }
    await rm(this.#folder, { recursive: true, force: true, maxRetries: 5 });
    this.#watchdog.stdin?.end();
  }

  #notifyWatchdog(line: string): void {
    this.#watchdog.stdin?.write(`${line}\n`);
  }
}

async function stopChild(child: ChildProcess): Promise<void> {
  const exit = once(child, "exit");
  child.kill("SIGTERM");
  const timer = setTimeout(() => child.kill("SIGKILL"), GRACE_MS);
  await exit;
  clearTimeout(timer);
}
