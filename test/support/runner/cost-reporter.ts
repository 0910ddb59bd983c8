import { appendFileSync } from "node:fs";
import type { Reporter, TestModule, Vitest } from "vitest/node";

const SLOWEST_COUNT = 10;

/** `file-cost.ts` measures nothing if a file fails to load, or skips all its tests. */
function costOf(module: TestModule) {
  return module.meta().cost ?? { wallMs: 0, cpuMs: 0 };
}

function seconds(ms: number): string {
  return `${(ms / 1000).toFixed(1).padStart(6)} s`;
}

function describeCost(module: TestModule): string {
  const { wallMs, cpuMs } = costOf(module);
  return `${seconds(wallMs)} wall ${seconds(cpuMs)} CPU  ${module.relativeModuleId}`;
}

/**
 * Prints the wall and CPU time of each test file. It appends the slowest to the file that
 * `LOCKSTEP_TEST_TIMES` names, for the summary of `.ci/run`.
 */
export class CostReporter implements Reporter {
  #logger: Vitest["logger"] | undefined;

  onInit({ logger }: Vitest): void {
    this.#logger = logger;
  }

  onTestModuleEnd(module: TestModule): void {
    this.#logger?.log(describeCost(module));
  }

  onTestRunEnd(modules: readonly TestModule[]): void {
    // oxlint-disable-next-line node/no-process-env -- the reporter is configured by .ci/run alone
    const file = process.env["LOCKSTEP_TEST_TIMES"];
    if (file === undefined || file === "") return;
    const slowest = modules
      .toSorted((a, b) => costOf(b).wallMs - costOf(a).wallMs)
      .slice(0, SLOWEST_COUNT);
    appendFileSync(file, slowest.map((each) => `${describeCost(each)}\n`).join(""));
  }
}
