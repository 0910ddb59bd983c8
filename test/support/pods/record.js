// Entry point of `npm run record-pods`. It runs the TypeScript through Vite, because Node 20 cannot.
import { join } from "node:path";
import { runnerImport } from "vite";

await runnerImport(join(import.meta.dirname, "record.ts"), {
  configFile: false,
  logLevel: "error",
});
