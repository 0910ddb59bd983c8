import type { SkippedInput } from "../../manifests/manifest.ts";
import type { LeftOutStatus } from "../documents/status-document.ts";

/** The most files that a document names. The rest are only counted. */
const LISTED_FILES_MAX = 100;

/** The `leftOut` field of a document, which is absent if no file was skipped. */
export function describeSkippedFiles(files: readonly SkippedInput[]): {
  readonly leftOut?: LeftOutStatus;
} {
  if (files.length === 0) return {};
  // Files that hold pruning come first, so that they are among those named.
  const sorted = files.toSorted((a, b) => Number(a.fault === null) - Number(b.fault === null));
  return { leftOut: { count: files.length, files: sorted.slice(0, LISTED_FILES_MAX) } };
}
