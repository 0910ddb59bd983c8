import { writeFileSync } from "node:fs";
import type { Reporter, TestModule } from "vitest/node";

/**
 * Writes the numbers of passed and failed tests to the file that `LOCKSTEP_TEST_SUMMARY` names.
 * `.ci/run` reads them for its last line.
 */
export class SummaryReporter implements Reporter {
  onTestRunEnd(modules: readonly TestModule[], unhandledErrors: readonly unknown[]): void {
    // oxlint-disable-next-line node/no-process-env -- the reporter is configured by .ci/run alone
    const file = process.env["LOCKSTEP_TEST_SUMMARY"];
    if (file === undefined || file === "") return;
    const counts = { passed: 0, failed: unhandledErrors.length };
    for (const module of modules) {
      if (module.errors().length > 0) counts.failed += 1;
      for (const test of module.children.allTests()) {
        const { state } = test.result();
        if (state === "passed" || state === "failed") counts[state] += 1;
      }
    }
    writeFileSync(file, `${counts.passed} ${counts.failed}\n`);
  }
}
