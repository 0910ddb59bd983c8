import { rmSync } from "node:fs";
import { mkdtemp } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { SourceError } from "../../core/model/base/errors.ts";
import { errorCode } from "./errors.ts";

/**
 * Creates a temporary folder that only this user can read. It is removed when the process exits.
 *
 * @throws {SourceError} `no-work-folder`
 */
export async function temporaryFolder(
  host: Pick<NodeJS.Process, "once">,
  prefix = "lockstep-",
): Promise<string> {
  const folder = await mkdtemp(join(tmpdir(), prefix)).catch((error: unknown) => {
    if (errorCode(error) === undefined) throw error;
    const message = `${tmpdir()}: not writable; set TMPDIR to a writable folder`;
    throw new SourceError("no-work-folder", message, error);
  });
  // An exit handler must be synchronous.
  host.once("exit", () => rmSync(folder, { recursive: true, force: true }));
  return folder;
}
