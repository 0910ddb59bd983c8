import { defineConfig } from "vitest/config";
import { bundleStory } from "./test/simulation/bundle-story.ts";
import { SummaryReporter } from "./test/support/runner/summary-reporter.ts";

const COMMON = {
  setupFiles: ["test/support/runner/property-seed.ts"],
  testTimeout: 60_000,
  hookTimeout: 120_000,
  // The default of one second is too short for a busy machine.
  expect: { poll: { timeout: 15_000 } },
  // No test mocks a module, and importing the sources again for each file takes longer than most tests.
  isolate: false,
  // Keeps compiled modules in node_modules, by content hash.
  experimental: { fsModuleCache: true },
};

/** Saves CPU in tests that run the whole agent. It can slow tight loops, so tests that time those go without. */
const V8_FLAGS = "test/support/runner/v8-flags.ts";

/** CPU-bound tests. Projects with a different number of workers need their own group. */
const IN_MEMORY = { ...COMMON, pool: "threads", maxWorkers: "100%", sequence: { groupOrder: 1 } };

/** Tests that share the CPU with the servers and programs they start. */
const WITH_PROCESSES = { ...COMMON, maxWorkers: 2, sequence: { groupOrder: 3 } };

/** Tests that wait for pods, Leases and timers about a third of the time. Each worker's servers take 1 GiB. */
const OFTEN_WAITING = {
  ...COMMON,
  maxWorkers: 3,
  testTimeout: 120_000,
  sequence: { groupOrder: 4 },
};

const CONTROL_PLANE = {
  setupFiles: [...COMMON.setupFiles, V8_FLAGS, "test/real/worker-setup.ts"],
  // Concurrent scenarios spend most of their time waiting for pods.
  maxConcurrency: 10,
};

/** The CLI tests that need neither a real cluster nor kubectl. */
const STANDALONE_CLI =
  "test/cli/{arguments,confirm-prune,demo,embedded-trouble,github-app,validate}.test.ts";

/** Its sync of 1,000 field managers comes close to its time limit even on an idle machine. */
const RUNS_ALONE = "test/acceptance/ownership/transfer-limits.test.ts";

/** These assert how long something takes, so they get fewer neighbours. */
const TIMED =
  "test/acceptance/*/{fights-speed,first-cause,hooks,ignored,order-external,order-rollout-kinds,recreate-foreign,skip,superseded}.test.ts";

/** These keep the CPU busy and leave thousands of objects behind. */
const RANDOM =
  "test/acceptance/*/{adopt-built,adopt-many,attribution,preview,restart-faults,restart-stories,skew-sample,transfer-fuzz}.test.ts";

/** `npm test`: these need only Node and Git. */
const BASIC = [
  {
    test: {
      ...IN_MEMORY,
      name: "fast",
      include: ["test/{unit,tidy}/**/*.test.ts"],
      exclude: ["test/unit/embedded/**"],
    },
  },
  { test: { ...IN_MEMORY, name: "embedded", include: ["test/unit/embedded/**/*.test.ts"] } },
  {
    plugins: [bundleStory()],
    test: {
      ...IN_MEMORY,
      name: "laws",
      setupFiles: [...COMMON.setupFiles, V8_FLAGS],
      testTimeout: 180_000,
      include: ["test/{property,simulation}/**/*.test.ts"],
    },
  },
  {
    test: {
      ...WITH_PROCESSES,
      name: "contract",
      include: ["test/contract/**/*.test.ts"],
      // Some of these change the process's environment.
      isolate: true,
      maxConcurrency: 12,
    },
  },
  { test: { ...WITH_PROCESSES, name: "standalone", include: [STANDALONE_CLI] } },
];

/** `npm run test:real`: these need the programs that `npm run parts` installs. */
const REAL = [
  {
    test: {
      ...WITH_PROCESSES,
      name: "alone",
      include: [RUNS_ALONE],
      ...CONTROL_PLANE,
      setupFiles: CONTROL_PLANE.setupFiles.filter((file) => file !== V8_FLAGS),
      sequence: { groupOrder: 2 },
    },
  },
  {
    test: {
      ...WITH_PROCESSES,
      name: "programs",
      include: ["test/programs/**/*.test.ts"],
      // Each concurrent kubectl session runs its own embedded cluster.
      testTimeout: 180_000,
      maxConcurrency: 12,
    },
  },
  {
    test: {
      ...WITH_PROCESSES,
      name: "browser",
      include: ["test/browser/**/*.test.ts"],
      globalSetup: ["test/browser/global-setup.ts"],
    },
  },
  {
    test: {
      ...WITH_PROCESSES,
      name: "differential",
      include: ["test/differential/**/*.test.ts"],
      globalSetup: ["test/real/bare-setup.ts"],
    },
  },
  {
    test: {
      ...OFTEN_WAITING,
      name: "cli",
      include: ["test/cli/**/*.test.ts"],
      exclude: [STANDALONE_CLI],
      setupFiles: CONTROL_PLANE.setupFiles,
    },
  },
  {
    test: {
      ...OFTEN_WAITING,
      name: "cluster",
      include: ["test/acceptance/**/*.test.ts"],
      exclude: [RUNS_ALONE, TIMED, RANDOM],
      ...CONTROL_PLANE,
    },
  },
  { test: { ...WITH_PROCESSES, ...CONTROL_PLANE, name: "timed", include: [TIMED] } },
  { test: { ...WITH_PROCESSES, ...CONTROL_PLANE, name: "random", include: [RANDOM] } },
];

export default defineConfig(({ mode }) => ({
  test: {
    reporters: ["default", new SummaryReporter()],
    projects: [...(mode === "real" ? [] : BASIC), ...(mode === "basic" ? [] : REAL)],
  },
}));
