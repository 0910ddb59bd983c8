import { type EditScope, listEdits } from "../../core/drift/adopt/built/candidates.ts";
import type { SourceEdit } from "../../core/drift/adopt/built/source-edit.ts";
import { lengthOf, offload } from "../../workers/pool.ts";

/** `listEdits`, which parses a file twice for each candidate. */
export async function findEdits(
  scope: EditScope,
  countMax: number,
): Promise<readonly SourceEdit[]> {
  const files = [...scope.files, "overlay" in scope ? scope.overlay : undefined];
  const length = 2 * countMax * lengthOf(files.map((each) => each?.text ?? ""));
  return offload(length, listEdits, scope, countMax);
}
