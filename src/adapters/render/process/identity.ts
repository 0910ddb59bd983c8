import { stat } from "node:fs/promises";
import { RenderError } from "../../../core/manifests/render/error.ts";
import {
  type EnvironmentVariables,
  findProgram,
  type Host,
  type Program,
  runProgram,
} from "./program.ts";

/** Like a cached render, an identity lasts until the process ends. */
const identities = new WeakMap<EnvironmentVariables, Map<Program, Promise<string>>>();
/** What each program printed as its version, by path. All stacks have the same variables. */
const versions = new WeakMap<EnvironmentVariables, Map<string, Promise<string>>>();

/**
 * Identifies the installed versions of programs by their files' paths, sizes and modification
 * times. Asking each for its version would start it once for every restart.
 */
export async function identifyPrograms(
  programs: readonly Program[],
  variables: EnvironmentVariables,
): Promise<string> {
  const known = identities.getOrInsertComputed(variables, () => new Map());
  const results = programs.map(async (program) => {
    const identity = known.get(program) ?? identify(program, variables);
    known.set(program, identity);
    return identity;
  });
  return (await Promise.all(results)).join();
}

/** The output of `<program> version --short`. It is empty if the command fails, and only then asked again. */
export async function readProgramVersion(path: string, host: Host, where: string): Promise<string> {
  const known = versions.getOrInsertComputed(host.variables, () => new Map());
  const earlier = known.get(path);
  // The error of another stack's attempt would name that stack's file.
  const version = earlier && (await earlier.catch(() => ""));
  if (version) return version;
  const { timeoutMs } = host;
  const args = ["version", "--short"];
  const answer = runProgram(
    { path, args, cwd: "/", env: {}, timeoutMs, where, purpose: "build" },
    host,
  ).then((result) => (result.ok ? String(result.output).trim() : ""));
  known.set(path, answer);
  return answer;
}

async function identify(program: Program, variables: EnvironmentVariables): Promise<string> {
  try {
    const path = await findProgram(program, variables, "");
    const { size, mtimeMs } = await stat(path);
    return `${path} ${size} ${mtimeMs}`;
  } catch (error) {
    if (error instanceof RenderError) return "not installed";
    throw error;
  }
}
