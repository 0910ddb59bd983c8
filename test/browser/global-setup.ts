import { execFile } from "node:child_process";
import { join } from "node:path";
import { promisify } from "node:util";

const ROOT = join(import.meta.dirname, "../..");

/** Compiles the page's script, which the server reads from `dist`. */
export async function setup(): Promise<void> {
  const compiler = join(ROOT, "node_modules/.bin/tsc");
  await promisify(execFile)(compiler, ["-p", "tsconfig.page.json"], { cwd: ROOT });
}
