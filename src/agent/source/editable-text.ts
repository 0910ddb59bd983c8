import { SourceError } from "../../core/model/base/errors.ts";

const BYTES_MAX = 4 * 1024 * 1024;

/**
 * Decodes a file that Lockstep may edit and write back. The text encodes to the same bytes again,
 * including a byte order mark.
 * @throws {SourceError} `too-large` over 4 MiB, `unsupported` for bytes that are not UTF-8.
 */
export function decodeEditableText(bytes: Uint8Array): string {
  if (bytes.length > BYTES_MAX) throw new SourceError("too-large", "the file is larger than 4 MiB");
  try {
    return new TextDecoder("utf-8", { fatal: true, ignoreBOM: true }).decode(bytes);
  } catch (error) {
    throw new SourceError("unsupported", "the file is not UTF-8 text", error);
  }
}
