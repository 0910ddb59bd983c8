// Entry point of `npm run soak:agent`. It runs the TypeScript through Vite, because Node 20 cannot.
import { join } from "node:path";
import { runnerImport } from "vite";

await runnerImport(join(import.meta.dirname, "soak.ts"), {
  configFile: false,
  logLevel: "error",
});
