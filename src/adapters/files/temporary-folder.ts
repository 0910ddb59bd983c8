import { mkdtemp } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { SourceError } from "../../core/base/errors.ts";
import { errorCode } from "./errors.ts";

/**
 * Makes a folder of this process alone where the machine keeps what may be lost, readable by this user only.
 *
 * @throws {SourceError} `no-work-folder` when nothing can be made there.
 */
export async function makeTemporaryFolder(prefix: string): Promise<string> {
  return await mkdtemp(join(tmpdir(), prefix)).catch((error: unknown) => {
    if (errorCode(error) === undefined) throw error;
    const what = `${tmpdir()}: not writable; set TMPDIR to a writable folder`;
    throw new SourceError("no-work-folder", what, error);
  });
}
