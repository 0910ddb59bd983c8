import { findLfsPointer } from "../../../core/manifests/files/unread-input.ts";
import { RenderError } from "../../../core/manifests/render/error.ts";

/** Enough of a file to see the first line of a Git LFS pointer. */
const HEAD_BYTES = 64;

export function isLfsPointer(bytes: Buffer): boolean {
  return findLfsPointer("", bytes.toString("latin1", 0, HEAD_BYTES)) !== undefined;
}

/** @throws {RenderError} for a Git LFS pointer, which a program would mistake for the content. */
export function rejectLfsPointer(path: string, bytes: Buffer): void {
  const problem = findLfsPointer(path, bytes.toString("latin1", 0, HEAD_BYTES));
  if (problem !== undefined) throw new RenderError(problem);
}

/** @throws {RenderError} if the build copied a pointer into its output, as text or in base64. */
export function rejectRenderedPointers(
  pointers: ReadonlyMap<string, Buffer>,
  output: string,
): void {
  for (const [path, bytes] of pointers) {
    const oid = /^oid (\S+)/m.exec(String(bytes))?.[1] ?? String(bytes);
    if (output.includes(oid) || output.includes(bytes.toString("base64"))) {
      rejectLfsPointer(path, bytes);
    }
  }
}
