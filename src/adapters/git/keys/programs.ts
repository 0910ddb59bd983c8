import { mkdtemp, rm, writeFile } from "node:fs/promises";
import { delimiter, join, resolve } from "node:path";
import { SourceError } from "../../../core/model/base/errors.ts";
import { translateFileError } from "../../files/errors.ts";
import { findExecutable } from "../../files/executable.ts";
import { removeAbandonedFolders } from "../store/abandoned-folders.ts";

const INSTALL_ADVICE = {
  ssh: "install OpenSSH (apt-get install openssh-client) to use SSH repositories",
  "ssh-keygen": "install OpenSSH (apt-get install openssh-client) to verify SSH signatures",
  gpgv: "install GnuPG (apt-get install gpgv, brew install gnupg) to verify OpenPGP signatures",
} as const;

/**
 * The absolute path of a program.
 * @throws {SourceError} `program-missing`, with installation advice.
 */
export async function requireProgram(
  name: keyof typeof INSTALL_ADVICE,
  searchPath: string,
): Promise<string> {
  const folders = searchPath.split(delimiter).filter((each) => each !== "");
  const path = await findExecutable(folders.map((folder) => resolve(folder, name)));
  if (path !== undefined) return path;
  throw new SourceError("program-missing", `${name} is not on the PATH; ${INSTALL_ADVICE[name]}`);
}

/**
 * Runs `work` with a temporary folder of files that only this user can read. The folder is under
 * `workDir`, because that may be the only writable place in a container.
 */
export async function withPrivateFiles<Result>(
  workDir: string,
  files: Readonly<Record<string, string | Uint8Array | undefined>>,
  work: (folder: string) => Promise<Result>,
): Promise<Result> {
  const folderPrefix = join(workDir, "keys");
  let folder: string | undefined;
  try {
    await removeAbandonedFolders(folderPrefix);
    folder = await mkdtemp(`${folderPrefix}.new-`);
    for (const [name, content] of Object.entries(files)) {
      if (content !== undefined) await writeFile(join(folder, name), content, { mode: 0o600 });
    }
    return await work(folder);
  } catch (error) {
    throw translateFileError(error, workDir);
  } finally {
    if (folder !== undefined) await rm(folder, { recursive: true, force: true });
  }
}
