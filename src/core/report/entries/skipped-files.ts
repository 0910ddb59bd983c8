import type { SkippedInput } from "../../manifests/manifest.ts";
import type { LeftOutStatus } from "../../state/status/status-document.ts";

/** The maximum number of files that a document names. The rest are only counted. */
const LISTED_FILES_MAX = 100;

/** The skipped files, as the public field `leftOut`. It is absent if there are none. */
export function describeSkippedFiles(files: readonly SkippedInput[]): {
  readonly leftOut?: LeftOutStatus;
} {
  if (files.length === 0) return {};
  // Unreadable files (those with a `fault`) block pruning, so they are listed first.
  const sorted = files.toSorted((a, b) => Number(a.fault === null) - Number(b.fault === null));
  return { leftOut: { count: files.length, files: sorted.slice(0, LISTED_FILES_MAX) } };
}
