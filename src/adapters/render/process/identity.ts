import { stat } from "node:fs/promises";
import { RenderError } from "../../../core/manifests/render/error.ts";
import { type EnvironmentVariables, findProgram, type Program } from "./program.ts";

/** Like a cached render, an identity lasts until the process ends. */
const identities = new WeakMap<EnvironmentVariables, Map<Program, Promise<string>>>();

/**
 * Identifies the installed versions of programs by their files' paths, sizes and modification
 * times. Asking each for its version would start it once for every restart.
 */
export async function identifyPrograms(
  programs: readonly Program[],
  variables: EnvironmentVariables,
): Promise<string> {
  const known = identities.get(variables) ?? new Map<Program, Promise<string>>();
  identities.set(variables, known);
  const results = programs.map(async (program) => {
    const identity = known.get(program) ?? identify(program, variables);
    known.set(program, identity);
    return identity;
  });
  return (await Promise.all(results)).join();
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
