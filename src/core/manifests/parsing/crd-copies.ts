import { isJsonEqual } from "../../model/object/json.ts";
import { isCrd } from "../../model/object/kind-family.ts";
import { objectKey } from "../../model/object/object-id.ts";
import type { Manifest, ParsedManifest } from "../manifest.ts";

/** Whether the manifest is a CRD, or another object from a chart's `crds/` folder. */
export function mayHaveCopies({ id, rendering }: ParsedManifest): boolean {
  return isCrd(id) || rendering?.isChartCrd === true;
}

/**
 * Drops identical copies of a chart's CRDs, which Helm renders once for each alias of a dependency.
 * The copy from `crds/` is preferred. Copies that differ are kept, to be reported as duplicates.
 */
export function withoutCrdCopies(manifests: readonly Manifest[]): readonly Manifest[] {
  const groups = Map.groupBy(manifests.filter(mayHaveCopies), ({ id }) => objectKey(id));
  const copies = new Set(
    [...groups.values()].flatMap((group) => {
      const preferredCopy =
        group.find(({ rendering }) => rendering?.isChartCrd === true) ??
        group.find(({ rendering }) => rendering?.isInRelease === true);
      return group.filter(
        (each) => each !== preferredCopy && isJsonEqual(each.body, preferredCopy?.body),
      );
    }),
  );
  return copies.size === 0 ? manifests : manifests.filter((each) => !copies.has(each));
}
