// Entry point of `npm run bench:history`.
import { join } from "node:path";
import { runnerImport } from "vite";

await runnerImport(join(import.meta.dirname, "history.ts"), {
  configFile: false,
  logLevel: "error",
});
