// Entry point of `npm run bench:page`.
import { join } from "node:path";
import { runnerImport } from "vite";

await runnerImport(join(import.meta.dirname, "page.ts"), {
  configFile: false,
  logLevel: "error",
});
