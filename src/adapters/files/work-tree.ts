import { readFile, realpath, rename, stat, writeFile } from "node:fs/promises";
import { join, resolve, sep } from "node:path";
import type { Parsed } from "../../core/base/problem.ts";
import type { StackConfig } from "../../core/config/agent-config.ts";
import type { WorkTreePort } from "../../ports/work-tree-port.ts";
import { errorCode } from "./errors.ts";
import { FolderSource } from "./folder-source.ts";
import { findFolder, typedPath } from "./paths.ts";

/**
 * The files of a working tree: of the folder that a person typed, else of the first source that is a folder with checked-out files
 * (not a bare repository), else of the working directory.
 */
export async function chooseWorkTree(
  stacks: readonly StackConfig[],
  typed: string | undefined,
  configFolder: string,
  workingFolder: string,
): Promise<Parsed<WorkTreePort>> {
  const sources = stacks.map(async ({ source }) => findCheckedOut(source.url, configFolder));
  const own = (await Promise.all(sources)).find((each) => each !== undefined);
  const found = await findFolder(typed ?? own ?? ".");
  return found.ok
    ? { ok: true, value: openWorkTree(found.value, typedPath(found.value, workingFolder)) }
    : found;
}

async function findCheckedOut(url: string, configFolder: string): Promise<string | undefined> {
  if (/^[a-z][a-z0-9+.-]*:/i.test(url)) return undefined;
  const folder = resolve(configFolder, url);
  return stat(join(folder, ".git")).then(() => folder, ignoreMissing);
}

function ignoreMissing(error: unknown): undefined {
  const code = errorCode(error);
  if (code === "ENOENT" || code === "ENOTDIR" || code === "EACCES") return undefined;
  throw error;
}

/** Files larger than 4 MiB are no manifests. */
const FILE_BYTES_MAX = 4 * 1024 * 1024;

/** The files below a folder. A way through a link is none: it may lead anywhere. */
function openWorkTree(root: string, folder: string): WorkTreePort {
  return {
    folder,
    read: async (path) => readText(root, path).catch(ignoreMissing),
    openSource: (stackPath) => new FolderSource(root, stackPath),
    write: async (path, text) => {
      const target = join(root, path);
      const { mode } = await stat(target);
      const beside = `${target}.lockstep-new`;
      await writeFile(beside, text, { mode });
      await rename(beside, target);
    },
  };
}

async function readText(root: string, path: string): Promise<string | undefined> {
  const target = join(root, path);
  const real = await realpath(root);
  if ((await realpath(target)) !== join(real, path.split("/").join(sep))) return undefined;
  const found = await stat(target);
  if (!found.isFile() || found.size > FILE_BYTES_MAX) return undefined;
  const bytes = await readFile(target);
  const text = bytes.toString("utf8");
  // What is no UTF-8 would not be written back as it was.
  return Buffer.from(text, "utf8").equals(bytes) ? text : undefined;
}
