#!/usr/bin/env node
// The executable. Help and the version are printed without loading the rest of the program.
import { readVersion } from "./adapters/files/version.ts";
import { parseArguments } from "./cli/arguments/parser.ts";

process.exitCode = await start();

async function start(): Promise<number> {
  const version = await readVersion();
  const parsed = parseArguments(process.argv.slice(2), version);
  if (!parsed.ok) return (await import("./main.ts")).rejectArguments(parsed.problems);
  const command = parsed.value;
  if (!("text" in command)) return (await import("./main.ts")).main(command, version);
  process.stdout.write(command.text);
  return 0;
}
