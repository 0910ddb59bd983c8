#!/usr/bin/env node
// The executable. Help and the version are printed without loading the rest of the program.
import { enableCompileCache, flushCompileCache, getCompileCacheDir } from "node:module";
import { readLockstepVersion } from "./adapters/files/version.ts";
import { prepareCompileCache } from "./adapters/runtime/compile-cache.ts";
import { collectWhenIdle } from "./adapters/runtime/idle-collection.ts";
import { tuneV8 } from "./adapters/runtime/v8-flags.ts";
import { parseArguments } from "./cli/arguments/parser.ts";
import type * as Program from "./main.ts";

/** As in `EXIT_CODES`, whose module would slow down `--help`. */
const UNAVAILABLE_EXIT_CODE = 3;

process.exitCode = await start();

async function start(): Promise<number> {
  // This comes first, because each small collection before it brings the first full one closer.
  tuneV8(process.versions.node);
  const version = await readLockstepVersion();
  const parsed = parseArguments(process.argv.slice(2), version, process.env["LOCKSTEP_SERVER"]);
  if (!parsed.ok) return (await loadProgram()).rejectArguments(parsed.problems);
  const command = parsed.value;
  if ("text" in command) {
    process.stdout.write(command.text);
    return 0;
  }
  // An older Node.js lacks it, and so does a build of Node.js 26 without Rust, such as conda-forge's.
  if (!("Temporal" in globalThis)) {
    const advice = "install Node.js 26.15 or later from nodejs.org";
    process.stderr.write(`error: this Node.js (${process.version}) lacks Temporal; ${advice}\n`);
    return UNAVAILABLE_EXIT_CODE;
  }
  // As PID 1 in a container, the process ignores SIGTERM unless it has a listener. This one covers
  // the time until `main` adds its own.
  if (command.name === "run") process.on("SIGTERM", exitOnSigterm);
  if (command.name === "run") collectWhenIdle(process.versions.node);
  const exitCode = (await loadProgram()).main(command, version);
  // `main` adds its listener before its first `await`. Removing ours any earlier would drop a
  // signal that is still queued.
  process.off("SIGTERM", exitOnSigterm);
  return exitCode;
}

async function loadProgram(): Promise<typeof Program> {
  if (getCompileCacheDir() === undefined && !process.env["NODE_DISABLE_COMPILE_CACHE"]) {
    const folder = prepareCompileCache(process.env, process.geteuid?.());
    if (folder !== undefined) enableCompileCache(folder);
  }
  const program = await import("./main.ts");
  // Otherwise Node keeps a copy of the cache in memory until the process ends.
  flushCompileCache();
  return program;
}

function exitOnSigterm(): void {
  process.exit(0);
}
