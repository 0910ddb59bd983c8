import { availableParallelism } from "node:os";
import { defineConfig } from "vitest/config";
import { bundleScenario } from "./test/property/simulation/scenario-bundle.ts";
import { SummaryReporter } from "./test/support/runner/summary-reporter.ts";

const COMMON = {
  setupFiles: ["test/support/runner/property-seed.ts"],
  testTimeout: 180_000,
  hookTimeout: 120_000,
  // The default of one second is too short for a busy machine.
  expect: { poll: { timeout: 15_000 } },
  // No test mocks a module, and importing the sources again for each file takes longer than most tests.
  isolate: false,
  // Keeps compiled modules in node_modules, by content hash.
  experimental: { fsModuleCache: true },
  // Concurrent tests spend most of their time waiting for pods and child processes.
  maxConcurrency: 10,
};

/** Saves CPU in tests that run the whole agent. */
const AGENT_SETUP = [...COMMON.setupFiles, "test/support/runner/v8-flags.ts"];

// Vitest runs one group at a time, and all projects of a group need the same number of workers.
const IN_MEMORY = {
  ...COMMON,
  pool: "threads",
  maxWorkers: availableParallelism(),
  sequence: { groupOrder: 1 },
};

/** These tests often wait, so three workers keep two cores busy. */
const WITH_PROCESSES = { ...COMMON, maxWorkers: 3, sequence: { groupOrder: 2 } };

export default defineConfig({
  test: {
    reporters: ["default", new SummaryReporter()],
    projects: [
      { test: { ...IN_MEMORY, name: "unit", include: ["{,simulator/}test/unit/**/*.test.ts"] } },
      {
        plugins: [bundleScenario()],
        test: {
          ...IN_MEMORY,
          name: "property",
          include: ["test/property/**/*.test.ts"],
          setupFiles: AGENT_SETUP,
        },
      },
      {
        test: {
          ...WITH_PROCESSES,
          name: "integration",
          include: ["{,simulator/}test/integration/**/*.test.ts"],
          // Some of these change the process's environment.
          isolate: true,
        },
      },
      {
        test: {
          ...WITH_PROCESSES,
          name: "e2e",
          include: ["test/e2e/**/*.test.ts"],
          // Each worker starts its own control plane, which takes 1 GiB.
          setupFiles: [...AGENT_SETUP, "test/support/real/worker-setup.ts"],
          sequence: { groupOrder: 3 },
        },
      },
      {
        test: {
          ...WITH_PROCESSES,
          name: "soak",
          include: ["simulator/test/soak/**/*.test.ts"],
          globalSetup: ["simulator/test/soak/global-setup.ts"],
          maxWorkers: 2,
          sequence: { groupOrder: 4 },
        },
      },
    ],
  },
});
