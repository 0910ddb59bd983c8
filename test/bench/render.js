// Entry point of `npm run bench:render`.
import { join } from "node:path";
import { runnerImport } from "vite";

await runnerImport(join(import.meta.dirname, "render.ts"), {
  configFile: false,
  logLevel: "error",
});
