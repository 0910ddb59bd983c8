import { defineConfig } from "vitest/config";

// This is not a project of the main configuration, so that a plain `vitest run` builds no image.
export default defineConfig({
  test: {
    include: ["test/image/*.test.ts"],
    globalSetup: ["test/image/global-setup.ts"],
    setupFiles: ["test/support/real/worker-setup.ts"],
    // An image for another architecture is emulated, which is many times slower.
    testTimeout: 600_000,
    hookTimeout: 600_000,
  },
});
