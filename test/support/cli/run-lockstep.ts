import { type ChildProcess, spawn } from "node:child_process";
import { join } from "node:path";
import { onTestFinished } from "vitest";
import { COMPILE_CACHE_ENV } from "../runner/compile-cache.ts";

/** The built program. */
export const MAIN = join(import.meta.dirname, "../../../dist/main.js");
const TIMEOUT_MS = 110_000;
/** Turning off V8's optimizer saves a fifth of the CPU time of such a short-lived process. */
const V8_FLAGS = ["--no-opt"];

export interface LockstepOptions {
  /** The working directory, where `agent.config.yaml` is looked for. */
  readonly folder: string;
  /** The entry point of another build. */
  readonly main?: string;
  readonly timeoutMs?: number;
  /** Extra environment variables. By default there are only PATH and the compile cache. */
  readonly env?: Readonly<Record<string, string>>;
}

/** The exit code and output of the built program. */
export interface LockstepResult {
  /** `undefined` if a signal killed the process. */
  readonly code: number | undefined;
  readonly stdout: string;
  readonly stderr: string;
}

/** The built program while it runs. */
export interface RunningLockstep {
  /** Its stdout and stderr so far. */
  output(): string;
  signal(name: "SIGTERM" | "SIGINT" | "SIGKILL" | "SIGSTOP" | "SIGCONT"): void;
  /** Resolves when it exits. */
  readonly exited: Promise<LockstepResult>;
}

/** Starts `node dist/main.js`; killed when the test ends. */
export function startLockstep(args: readonly string[], options: LockstepOptions): RunningLockstep {
  // The process needs no timeout, because it is killed when the test times out.
  const running = spawnLockstep(args, { timeoutMs: 0, ...options });
  onTestFinished(() => {
    running.signal("SIGKILL");
  });
  return running;
}

/** Runs the program until it exits. */
export async function lockstep(
  args: readonly string[],
  options: LockstepOptions,
): Promise<LockstepResult> {
  return spawnLockstep(args, options).exited;
}

/** Starts `node dist/main.js`. The caller must stop the process. */
export function spawnLockstep(
  args: readonly string[],
  { folder, env = {}, main = MAIN, timeoutMs = TIMEOUT_MS }: LockstepOptions,
): RunningLockstep {
  const child = spawn(process.execPath, [...V8_FLAGS, main, ...args], {
    cwd: folder,
    env: { PATH: "/usr/local/bin:/usr/bin:/bin", ...COMPILE_CACHE_ENV, ...env },
    stdio: ["ignore", "pipe", "pipe"],
    timeout: timeoutMs,
    killSignal: "SIGKILL",
  });
  const output = { stdout: "", stderr: "" };
  for (const name of ["stdout", "stderr"] as const) {
    child[name].setEncoding("utf8").on("data", (text: string) => {
      output[name] += text;
    });
  }
  return {
    output: () => `${output.stdout}${output.stderr}`,
    signal(name) {
      child.kill(name);
    },
    exited: waitForExit(child).then((code) => ({ code, ...output })),
  };
}

async function waitForExit(child: ChildProcess): Promise<number | undefined> {
  return new Promise((resolve, reject) => {
    child.on("error", reject);
    child.on("close", (code) => {
      resolve(code ?? undefined);
    });
  });
}
