import { Interpreters } from "../../../src/adapters/scripts/interpreters.ts";
import { ScriptPool } from "../../../src/adapters/scripts/script-pool.ts";

/** Runs scripts on the test's thread, because a fake clock would not wait for a worker. */
export const SCRIPTS = new Interpreters();

export const SCRIPT_POOL = new ScriptPool();

/** A fake clock would not wait for the languages to load either. */
export async function loadScripts(): Promise<void> {
  await SCRIPTS.findError({ language: "cel", text: "true" });
  await SCRIPTS.findError({ language: "lua", text: "" });
}
