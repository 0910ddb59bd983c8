import { delimiter, resolve } from "node:path";
import { SourceError } from "../../../core/base/errors.ts";
import { findExecutable } from "../../files/executable.ts";

const INSTALL = {
  ssh: "install OpenSSH (apt-get install openssh-client) to use SSH repositories",
  "ssh-keygen": "install OpenSSH (apt-get install openssh-client) to verify SSH signatures",
  gpgv: "install GnuPG (apt-get install gpgv, brew install gnupg) to verify OpenPGP signatures",
} as const;

/** The absolute path of a program. @throws {SourceError} `program-missing`, saying how to install it. */
export async function requireProgram(
  name: keyof typeof INSTALL,
  searchPath: string,
): Promise<string> {
  const folders = searchPath.split(delimiter).filter((each) => each !== "");
  const path = await findExecutable(folders.map((folder) => resolve(folder, name)));
  if (path !== undefined) return path;
  throw new SourceError("program-missing", `${name} is not on the PATH; ${INSTALL[name]}`);
}
