import { stat } from "node:fs/promises";
import { dirname, isAbsolute, relative, resolve } from "node:path";
import type { Parsed } from "../../core/base/problem.ts";
import { explainUnreadable } from "../../core/messages/errors.ts";
import { errorCode } from "./errors.ts";

/**
 * The absolute path of a folder that a person named; a problem when there is none.
 *
 * @param written As typed, relative to the working directory.
 */
export async function findFolder(written: string): Promise<Parsed<string>> {
  const path = resolve(written);
  try {
    if ((await stat(path)).isDirectory()) return { ok: true, value: path };
  } catch (error) {
    const what = explainUnreadable(errorCode(error), "folder");
    if (what === undefined) throw error;
    return { ok: false, problems: [{ where: written, what, expected: "a folder with manifests" }] };
  }
  const expected = `its folder, ${dirname(written)}`;
  return { ok: false, problems: [{ where: written, what: "it is a file", expected }] };
}

/** A path as a person would type it in that folder: relative when it lies below, else whole. */
export function typedPath(path: string, folder: string): string {
  const below = relative(folder, path);
  return below.startsWith("..") || isAbsolute(below) ? path : below;
}
