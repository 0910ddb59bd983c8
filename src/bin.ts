#!/usr/bin/env node
// The executable. Help and the version are printed without loading the rest of the program.
import { readLockstepVersion } from "./adapters/files/version.ts";
import { collectWhenIdle } from "./adapters/runtime/idle-collection.ts";
import { parseArguments } from "./cli/arguments/parser.ts";

process.exitCode = await start();

async function start(): Promise<number> {
  const version = await readLockstepVersion();
  const parsed = parseArguments(process.argv.slice(2), version, process.env["LOCKSTEP_SERVER"]);
  if (!parsed.ok) return (await import("./main.ts")).rejectArguments(parsed.problems);
  const command = parsed.value;
  if ("text" in command) {
    process.stdout.write(command.text);
    return 0;
  }
  // As PID 1 in a container, the process ignores SIGTERM unless it has a listener. This one covers
  // the time until `main` adds its own.
  if (command.name === "run") process.on("SIGTERM", exitOnSigterm);
  if (command.name === "run") collectWhenIdle(process.versions.node);
  const exitCode = (await import("./main.ts")).main(command, version);
  // `main` adds its listener before its first `await`. Removing ours any earlier would drop a
  // signal that is still queued.
  process.off("SIGTERM", exitOnSigterm);
  return exitCode;
}

function exitOnSigterm(): void {
  process.exit(0);
}
