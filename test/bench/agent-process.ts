import { type ChildProcess, spawn } from "node:child_process";
import { once } from "node:events";
import { closeSync, openSync, readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { setTimeout as delay } from "node:timers/promises";
import { pathToFileURL } from "node:url";
import { readMemoryVariables } from "../support/real/image-tools.ts";
import { pathWith } from "../support/real/programs.ts";
import { MemorySampler } from "./memory-sampler.ts";

const WAIT_MS_MAX = 20 * 60_000;

export interface AgentOptions {
  /** The path of the CLI's entry script. */
  readonly main: string;
  readonly folder: string;
  /** The configuration file in that folder. The default is agent.config.yaml. */
  readonly config?: string;
  readonly probesPort: number;
  /** The path prefix of CPU profile files. Without it, nothing is profiled. */
  readonly profilePrefix: string | undefined;
  /** The `cgroup.procs` file of a cgroup that the agent joins. */
  readonly cgroupFile?: string | undefined;
}

export interface Usage {
  /** Includes `childCpuMs`. */
  readonly cpuMs: number;
  readonly childCpuMs: number;
  /** The child processes that were started, such as `helm template`. */
  readonly processes: readonly string[];
  /** The agent's own resident memory. */
  readonly peakMiB: number;
  /** The used heap of the main thread, including garbage. */
  readonly heapMiB: number;
  /** The longest block of the event loop since `watchesBlocks` was requested. `cpuMs` is the main thread's. */
  readonly block: { readonly wallMs: number; readonly cpuMs: number; readonly atMs: number };
}

/** `lockstep run` as a child process. */
export class AgentProcess {
  readonly startedAtMs = performance.now();
  readonly memory: MemorySampler;
  readonly #options: AgentOptions;
  readonly #child: ChildProcess;
  readonly #exit: Promise<unknown>;

  constructor(options: AgentOptions) {
    this.#options = options;
    const { config = "agent.config.yaml", cgroupFile } = options;
    const log = openSync(join(options.folder, "agent.log"), "a");
    const probe = `${pathToFileURL(join(import.meta.dirname, "probe.js")).href}${options.profilePrefix ? "?profile" : ""}`;
    this.#child = spawn(
      process.execPath,
      ["--import", probe, options.main, "run", "--config", config],
      {
        cwd: options.folder,
        // oxlint-disable-next-line node/no-process-env -- a user may tune Node through the environment
        env: { ...readMemoryVariables(options.main), ...process.env, PATH: pathWith("helm") },
        stdio: ["ignore", log, log, "ipc"],
      },
    );
    closeSync(log);
    if (cgroupFile !== undefined) writeFileSync(cgroupFile, String(this.#child.pid));
    this.memory = new MemorySampler(this.#child.pid ?? 0);
    this.#exit = once(this.#child, "exit");
  }

  /**
   * The CPU time and peak memory since the process started. `request` is sent to `probe.js`, which
   * is loaded into the agent and replies with these figures.
   */
  async usage(request = {}): Promise<Usage> {
    this.#child.send(request, () => undefined);
    const [usage] = await this.whileAlive(once(this.#child, "message"));
    return usage;
  }

  /** Starts a new CPU profile. The previous profile is saved if `name` is given. */
  async restartProfile(name?: string): Promise<void> {
    const prefix = this.#options.profilePrefix;
    if (prefix === undefined) return;
    await this.usage({ restartProfile: true, profileFile: name && `${prefix}-${name}.cpuprofile` });
  }

  /**
   * Awaits `work`. Throws with the end of the agent's log if the agent exits first, or on timeout.
   */
  async whileAlive<Result>(work: Promise<Result>): Promise<Result> {
    const timeout = delay(WAIT_MS_MAX, undefined, { ref: false });
    const exitOrTimeout = Promise.race([this.#exit, timeout]).then(() => undefined);
    const done = await Promise.race([work.then((result) => ({ result })), exitOrTimeout]);
    if (done === undefined) throw this.#failure();
    return done.result;
  }

  async until(isDone: () => Promise<boolean>, intervalMs: number): Promise<void> {
    const deadline = performance.now() + WAIT_MS_MAX;
    while (!(await isDone())) {
      const hasExited = (this.#child.exitCode ?? this.#child.signalCode) !== null;
      if (hasExited || performance.now() > deadline) throw this.#failure();
      await delay(intervalMs);
    }
  }

  async untilInSync(stackCount: number): Promise<void> {
    await this.until(
      async () => {
        const metrics = await this.#readMetrics();
        return metrics.match(/^lockstep_passes_total.*"in-sync".* [1-9]/gm)?.length === stackCount;
      },
      // Polls less often with many stacks, because each stack makes `/metrics` costlier to serve.
      250 + 4 * stackCount,
    );
  }

  /** Waits until a standby shows that all stacks are in sync. */
  async untilShownInSync(stackCount: number): Promise<void> {
    await this.until(async () => (await this.listInSync()).length === stackCount, 1_000);
  }

  async untilServing(): Promise<void> {
    await this.until(async () => (await this.#readMetrics()) !== "", 50);
  }

  /** The names of the stacks that are in sync now. */
  async listInSync(): Promise<readonly string[]> {
    const gauges = /^lockstep_stack_in_sync.*stack="([^"]+)".* 1$/gm;
    return [...(await this.#readMetrics()).matchAll(gauges)].map(([, name]) => name);
  }

  /** Waits until the agent runs no program and uses less than a fifth of a core, or 200 intervals. */
  async untilIdle(intervalMs: number): Promise<void> {
    for (let tries = 0; tries < 200; tries += 1) {
      const before = await this.usage();
      await delay(intervalMs);
      const { cpuMs } = await this.usage();
      if (cpuMs - before.cpuMs < intervalMs / 5 && !this.memory.hasChildren) return;
    }
  }

  /** The log of all agents that have run in this folder. */
  readLog(): string {
    return readFileSync(join(this.#options.folder, "agent.log"), "utf8");
  }

  /** Suspends the process while `work` runs. */
  async pauseDuring(work: () => Promise<void>): Promise<void> {
    this.#child.kill("SIGSTOP");
    await work().finally(() => this.#child.kill("SIGCONT"));
  }

  async stop(signal: "SIGTERM" | "SIGKILL" = "SIGTERM"): Promise<void> {
    this.memory.stop();
    this.#child.kill(signal);
    const timer = setTimeout(() => this.#child.kill("SIGKILL"), 30_000);
    await this.#exit;
    clearTimeout(timer);
  }

  async #readMetrics(): Promise<string> {
    return fetch(`http://127.0.0.1:${this.#options.probesPort}/metrics`)
      .then(async (response) => response.text())
      .catch(() => "");
  }

  #failure(): Error {
    return new Error(`the agent exited or did not finish in time:\n${this.readLog().slice(-3000)}`);
  }
}
