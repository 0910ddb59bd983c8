// `npm run bench:render`. As `bench.js`, without a cluster.
import { join } from "node:path";
import { runnerImport } from "vite";

await runnerImport(join(import.meta.dirname, "render.ts"), {
  configFile: false,
  logLevel: "error",
});
