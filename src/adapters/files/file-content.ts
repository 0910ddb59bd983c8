import { SourceError } from "../../core/source-error.ts";

const MIB = 1024 * 1024;
export const FILE_BYTES_MAX: number = 128 * MIB;
const EDITABLE_BYTES_MAX = 4 * MIB;

/** @throws {SourceError} `too-large` over the limit. */
export function checkFileSize(sizeBytes: number, bytesMax: number = FILE_BYTES_MAX): void {
  if (sizeBytes <= bytesMax) return;
  throw new SourceError("too-large", `the file is larger than ${bytesMax / MIB} MiB`);
}

/**
 * Text that encodes back to the same bytes, byte order mark included.
 *
 * @throws {SourceError} `too-large` over 4 MiB, `unsupported` for bytes that are not UTF-8.
 */
export function editableText(bytes: Uint8Array): string {
  checkFileSize(bytes.length, EDITABLE_BYTES_MAX);
  try {
    return new TextDecoder("utf-8", { fatal: true, ignoreBOM: true }).decode(bytes);
  } catch (error) {
    throw new SourceError("unsupported", "the file is not UTF-8 text", error);
  }
}
