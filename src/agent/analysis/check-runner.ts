import type { AnalysisCheck } from "../../core/config/agent-config.ts";
import type { CheckResult } from "../../core/release/judgement/check-result.ts";
import type { StackSetup } from "../runtime/setup.ts";
import { pause } from "../runtime/timers.ts";
import type { CheckLimiter } from "./check-limiter.ts";
import { runCheck } from "./check-run.ts";

interface CheckRunnerDependencies {
  readonly setup: StackSetup;
  readonly registry: { readonly checkLimiter: CheckLimiter };
  /** Never called from within a method of the runner. */
  readonly onResult: (name: string, result: CheckResult) => void;
}

/** Repeats a stack's checks in the background. Two runs of one check never overlap. */
export class CheckRunner {
  readonly #deps: CheckRunnerDependencies;
  /** By the check's name. */
  readonly #loops = new Map<string, AbortController>();

  constructor(deps: CheckRunnerDependencies) {
    this.#deps = deps;
  }

  /** Declares all checks that should repeat. A new one runs at once, and any other stops without a result. */
  run(checks: readonly AnalysisCheck[]): void {
    for (const name of this.#loops.keys()) {
      if (!checks.some((check) => check.name === name)) this.#cancel(name);
    }
    for (const check of checks) if (!this.#loops.has(check.name)) this.#start(check);
  }

  /** Drops the runs of these checks that are in flight, and repeats them from now on. Others go on. */
  restart(checks: readonly AnalysisCheck[]): void {
    for (const check of checks) {
      this.#cancel(check.name);
      this.#start(check);
    }
  }

  stop(): void {
    this.run([]);
  }

  #cancel(name: string): void {
    this.#loops.get(name)?.abort();
    this.#loops.delete(name);
  }

  #start(check: AnalysisCheck): void {
    const loop = new AbortController();
    this.#loops.set(check.name, loop);
    this.#deps.setup.background.watch(this.#repeat(check, loop.signal));
  }

  async #repeat(check: AnalysisCheck, signal: AbortSignal): Promise<void> {
    const { setup, registry, onResult } = this.#deps;
    const { clock, log } = setup.ports;
    while (!signal.aborted) {
      const startedAtMs = clock.now();
      const result = await runCheck(check, { setup, limiter: registry.checkLimiter, signal }).catch(
        (error: unknown): CheckResult => {
          log.error("a check ended with an internal error", {
            check: check.name,
            error: String(error),
          });
          return { outcome: "unknown", message: "it ended with an internal error", startedAtMs };
        },
      );
      if (signal.aborted) return;
      onResult(check.name, result);
      await pause(clock, Math.max(0, result.startedAtMs + check.every - clock.now()), signal);
    }
  }
}
