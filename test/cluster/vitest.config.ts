import { defineConfig } from "vitest/config";

// This is not a project of the main configuration, so that a plain `vitest run` builds no image.
export default defineConfig({
  test: {
    include: ["test/cluster/*.test.ts"],
    globalSetup: ["test/cluster/global-setup.ts"],
    reporters: ["verbose"],
    // Scenarios mostly wait for pods. Each agent requests 50m of CPU, so two cores hold about twenty.
    maxWorkers: 6,
    maxConcurrency: 3,
    sequence: { concurrent: true },
    testTimeout: 900_000,
    hookTimeout: 120_000,
  },
});
