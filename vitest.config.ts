import { availableParallelism } from "node:os";
import { defineConfig, type TestProjectInlineConfiguration } from "vitest/config";
import { nativeModules } from "./test/support/runner/native-modules.ts";
import { SummaryReporter } from "./test/support/runner/summary-reporter.ts";

// Tests run thousands of functions briefly, on values of many shapes. With its defaults, V8 spends up to a third of
// the CPU time on optimizing them repeatedly and on collecting a small young generation.
const V8_FLAGS = [
  "--no-turbo-inlining",
  "--always-sparkplug",
  "--min-semi-space-size=32",
  "--max-semi-space-size=64",
  ...(process.versions.node.startsWith("20.") ? ["--interrupt-budget=1000000"] : []),
];

type TestOptions = NonNullable<TestProjectInlineConfiguration["test"]>;

/** Vitest runs one `group` at a time. All projects of a group need the same number of workers. */
function project(group: number, options: TestOptions): TestProjectInlineConfiguration {
  return {
    plugins: [nativeModules()],
    test: {
      sequence: { groupOrder: group },
      maxWorkers: availableParallelism(),
      execArgv: V8_FLAGS,
      setupFiles: ["test/support/runner/property-seed.ts"],
      testTimeout: 180_000,
      hookTimeout: 120_000,
      // The default of one second is too short for a busy machine.
      expect: { poll: { timeout: 15_000 } },
      // No test mocks a module, and importing the sources again for each file takes longer than most tests.
      isolate: false,
      // Concurrent tests spend most of their time waiting for pods and child processes.
      maxConcurrency: 10,
      ...options,
    },
  };
}

export default defineConfig({
  test: {
    reporters: ["default", new SummaryReporter()],
    projects: [
      project(1, { name: "unit", include: ["{,simulator/}test/unit/**/*.test.ts"] }),
      project(1, { name: "property", include: ["test/property/**/*.test.ts"] }),
      project(2, {
        name: "integration",
        include: ["{,simulator/}test/integration/**/*.test.ts"],
        // These tests often wait, so it takes three workers to keep two cores busy.
        maxWorkers: 3,
      }),
      project(3, {
        name: "e2e",
        include: ["test/e2e/**/*.test.ts"],
        // Each worker starts its own control plane, which takes 1 GiB.
        maxWorkers: 3,
        // The Go servers share busy cores, where spare threads only add scheduling work.
        env: { GOMAXPROCS: "1" },
        setupFiles: ["test/support/runner/property-seed.ts", "test/support/real/worker-setup.ts"],
      }),
      project(4, {
        name: "soak",
        include: ["simulator/test/soak/**/*.test.ts"],
        globalSetup: ["simulator/test/soak/global-setup.ts"],
        maxWorkers: 2,
      }),
    ],
  },
});
