// `npm run docs:screenshot`. Vite loads the TypeScript, which Node 20 cannot run by itself.
import { join } from "node:path";
import { runnerImport } from "vite";

await runnerImport(join(import.meta.dirname, "screenshot.ts"), {
  configFile: false,
  logLevel: "error",
});
