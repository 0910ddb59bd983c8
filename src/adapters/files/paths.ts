import { stat } from "node:fs/promises";
import { homedir } from "node:os";
import { dirname, isAbsolute, relative, resolve } from "node:path";
import type { Parsed } from "../../core/model/base/problem.ts";
import { explainFileError } from "../../core/report/messages/errors.ts";
import { errorCode } from "./errors.ts";

/**
 * Resolves a folder from the command line against the working directory, and checks that it exists.
 */
export async function resolveExistingFolder(argument: string): Promise<Parsed<string>> {
  const path = resolve(argument);
  try {
    if ((await stat(path)).isDirectory()) return { ok: true, value: path };
  } catch (error) {
    const what = explainFileError(errorCode(error), "folder");
    if (what === undefined) throw error;
    return {
      ok: false,
      problems: [{ where: argument, what, expected: "a folder with manifests" }],
    };
  }
  const expected = `its folder, ${dirname(argument)}`;
  return { ok: false, problems: [{ where: argument, what: "it is a file", expected }] };
}

/** A path for display: relative if it is inside `folder`, otherwise absolute. */
export function displayPath(path: string, folder: string): string {
  const relativePath = relative(folder, path);
  return relativePath.startsWith("..") || isAbsolute(relativePath) ? path : relativePath;
}

/**
 * The home folder, or a path that does not exist. A container's user may have neither HOME nor a
 * passwd entry.
 */
export function homeFolder(): string {
  try {
    return homedir();
  } catch {
    return "/nonexistent";
  }
}
