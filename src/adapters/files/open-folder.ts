import { existsSync } from "node:fs";
import { realpath, stat } from "node:fs/promises";
import { dirname, join, relative, sep } from "node:path";
import { plainFolder } from "../../core/manifest/folder-path.ts";
import type { Parsed } from "../../core/problem.ts";
import type { LocalPath } from "../../ports/source-port.ts";
import { findFolder } from "./find-folder.ts";
import { FolderSource } from "./folder-source.ts";

/** A folder or file named on the command line, in place of a repository. */
export async function openFolder(written: string): Promise<Parsed<LocalPath>> {
  const isFile = existsSync(written) && (await stat(written)).isFile();
  const found = await findFolder(isFile ? dirname(written) : written);
  if (!found.ok) return found;
  const named = await realpath(written);
  const folder = isFile ? dirname(named) : named;
  const root = findWorkTree(folder) ?? folder;
  const path = plainFolder(relative(root, named).replaceAll(sep, "/"));
  function open(stackPath: string | undefined): ReturnType<LocalPath["open"]> {
    return isFile || stackPath === undefined || plainFolder(stackPath) === path
      ? { source: new FolderSource(root, path), path }
      : { source: new FolderSource(named, stackPath), path: stackPath };
  }
  return { ok: true, value: { isFile, open } };
}

/** Symlinks and kustomize bases may point anywhere in the enclosing repository. */
function findWorkTree(folder: string): string | undefined {
  if (existsSync(join(folder, ".git"))) return folder;
  return dirname(folder) === folder ? undefined : findWorkTree(dirname(folder));
}
