import { writeFileSync } from "node:fs";
import { stripVTControlCharacters } from "node:util";
import type { TestError } from "vitest";
import type { Reporter, SerializedError, TestModule } from "vitest/node";

const LINE_LENGTH_MAX = 600;

/** With the lines that differ, because a message abbreviates the values. */
function describeError({ message, diff = "" }: TestError): string {
  const lines = stripVTControlCharacters(diff).split("\n");
  return [message, ...lines.filter((line) => /^[+-] (?!Expected$|Received$)/.test(line))].join(" ");
}

/**
 * Writes the numbers of passed and failed tests, and then a line for each failure, to the file that
 * `LOCKSTEP_TEST_SUMMARY` names. `.ci/run` ends with them.
 */
export class SummaryReporter implements Reporter {
  onTestRunEnd(modules: readonly TestModule[], unhandledErrors: readonly SerializedError[]): void {
    // oxlint-disable-next-line node/no-process-env -- the reporter is configured by .ci/run alone
    const file = process.env["LOCKSTEP_TEST_SUMMARY"];
    if (file === undefined || file === "") return;
    const failures = unhandledErrors.map(({ message }) => `unhandled error: ${message}`);
    let passedCount = 0;
    for (const module of modules) {
      const [error] = module.errors();
      if (error !== undefined) failures.push(`${module.relativeModuleId}: ${error.message}`);
      passedCount += [...module.children.allTests("passed")].length;
      for (const test of module.children.allTests("failed")) {
        const errors = (test.result().errors ?? []).map(describeError);
        failures.push(`${module.relativeModuleId} > ${test.fullName}: ${errors.join("; ")}`);
      }
    }
    const lines = failures.map((each) => each.replaceAll(/\s+/g, " ").slice(0, LINE_LENGTH_MAX));
    writeFileSync(file, [`${passedCount} ${failures.length}`, ...lines, ""].join("\n"));
  }
}
