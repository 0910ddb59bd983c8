// Entry point of `npm run bench:previews`.
import { join } from "node:path";
import { runnerImport } from "vite";

await runnerImport(join(import.meta.dirname, "previews.ts"), {
  configFile: false,
  logLevel: "error",
});
