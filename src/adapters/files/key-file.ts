import { createReadStream } from "node:fs";
import { buffer } from "node:stream/consumers";
import { SourceError, type SourceErrorCode } from "../../core/base/errors.ts";
import { errorCode } from "./errors.ts";

const BYTES_MAX = 4 * 1024 * 1024;

/**
 * Reads a text file of keys. Keys pasted into a Secret often have CRLF line ends or no final newline, which OpenSSH
 * rejects, so both are repaired.
 *
 * @param setting The configuration key that names the file.
 */
export async function readKeyFile(
  path: string,
  setting: string,
  code: SourceErrorCode,
): Promise<string> {
  const bytes = await buffer(createReadStream(path, { end: BYTES_MAX })).catch((error: unknown) => {
    const reason = errorCode(error);
    if (reason === undefined) throw error;
    throw new SourceError(code, `cannot read ${path} (${reason}); check ${setting}`, error);
  });
  if (bytes.length > BYTES_MAX) {
    throw new SourceError(code, `${path} is larger than 4 MiB; check ${setting}`);
  }
  return `${bytes.toString("utf8").replaceAll("\r\n", "\n").trimEnd()}\n`;
}
