// Entry point of `npm run bench:fleet`.
import { join } from "node:path";
import { runnerImport } from "vite";

await runnerImport(join(import.meta.dirname, "fleet.ts"), {
  configFile: false,
  logLevel: "error",
});
