import { writeFile } from "node:fs/promises";
import { delimiter, join, resolve } from "node:path";
import { SourceError } from "../../../core/model/base/errors.ts";
import { translateFileError } from "../../files/errors.ts";
import { findExecutable } from "../../files/executable.ts";
import { makeTemporaryFolder } from "../store/temporary-folder.ts";

const INSTALL_ADVICE = {
  git: "install Git to commit reports to a local repository",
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
  try {
    await using folder = await makeTemporaryFolder(join(workDir, "keys"));
    for (const [name, text] of Object.entries(files)) {
      if (text !== undefined) await writeFile(join(folder.path, name), text, { mode: 0o600 });
    }
    return await work(folder.path);
  } catch (error) {
    throw translateFileError(error, workDir);
  }
}
