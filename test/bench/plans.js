// Entry point of `npm run bench:plans`.
import { join } from "node:path";
import { runnerImport } from "vite";

await runnerImport(join(import.meta.dirname, "plans.ts"), {
  configFile: false,
  logLevel: "error",
});
