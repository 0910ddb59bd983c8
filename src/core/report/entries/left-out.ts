import type { LeftOutStatus } from "../../documents/status-document.ts";
import type { LeftOut } from "../../manifest/manifest.ts";

/** Files named in a document; the count tells of the rest. */
const NAMED_MAX = 100;

/** The field of a document that says which files hold no Kubernetes object; no field when there are none. */
export function describeLeftOut(files: readonly LeftOut[]): { readonly leftOut?: LeftOutStatus } {
  if (files.length === 0) return {};
  // Files that hold pruning come first, so that they are among those named.
  const sorted = files.toSorted((a, b) => Number(a.fault === null) - Number(b.fault === null));
  return { leftOut: { count: files.length, files: sorted.slice(0, NAMED_MAX) } };
}
