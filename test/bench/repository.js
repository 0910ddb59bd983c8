// Entry point of `npm run bench:repository`.
import { join } from "node:path";
import { runnerImport } from "vite";

await runnerImport(join(import.meta.dirname, "repository.ts"), {
  configFile: false,
  logLevel: "error",
});
