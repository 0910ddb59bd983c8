// Entry point of `npm run testbed:cluster`. It runs the TypeScript through Vite, because Node 20 cannot.
import { join } from "node:path";
import { runnerImport } from "vite";

await runnerImport(join(import.meta.dirname, "testbed.ts"), {
  configFile: false,
  logLevel: "error",
});
