import { readFile } from "node:fs/promises";

/** Lockstep's version, from `package.json`. */
export async function readLockstepVersion(): Promise<string> {
  const text = await readFile(new URL("../../../package.json", import.meta.url), "utf8");
  const match = /"version": "([^"]+)"/.exec(text);
  return match?.[1] ?? "0.0.0";
}
