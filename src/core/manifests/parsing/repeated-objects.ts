import { compareUtf16 } from "../../model/base/text.ts";
import { textAt } from "../../model/object/json.ts";
import { annotationOf } from "../../model/object/live-object.ts";
import { objectKey } from "../../model/object/object-id.ts";
import { fileAndLine, formatLocation, type Manifest, type Warning } from "../manifest.ts";

/**
 * Keeps the last definition of each object, as Argo CD does, and warns of the others. Hooks with
 * `generateName` are distinct objects.
 *
 * @param manifests - Sorted by location.
 * @see https://argo-cd.readthedocs.io/en/stable/user-guide/multiple_sources/
 */
export function withoutOverridden(
  manifests: readonly Manifest[],
  isChartLast: boolean,
): {
  readonly manifests: readonly Manifest[];
  readonly warnings: readonly Warning[];
} {
  const named = manifests.filter(({ body }) => textAt(body, "metadata", "name") !== undefined);
  const overridden = new Map<Manifest, Manifest>();
  for (const group of Map.groupBy(named, ({ id }) => objectKey(id)).values()) {
    const [last, ...others] = group
      .toSorted(
        (a, b) =>
          rankOf(a, isChartLast) - rankOf(b, isChartLast) ||
          compareUtf16(sortKeyOf(a), sortKeyOf(b)),
      )
      .toReversed();
    if (last !== undefined) for (const each of others) overridden.set(each, last);
  }
  return {
    manifests: manifests.filter((each) => !overridden.has(each)),
    warnings: Array.from(overridden, ([{ id, location }, last]) => ({
      where: formatLocation(location),
      what: `${objectKey(id)} is defined again at ${fileAndLine(last.location)}, which is applied in its place`,
      topic: "is defined again",
    })),
  };
}

/** Helm prints a chart's `crds/` first and its hooks last. */
function rankOf({ body, rendering }: Manifest, isChartLast: boolean): number {
  if (rendering?.isChartCrd === true) return 0;
  if (rendering?.isInRelease !== true) return isChartLast ? -1 : 3;
  return annotationOf(body, "helm.sh/hook") === undefined ? 1 : 2;
}

/** Helm sorts templates by path. A folder is walked by name, which puts `a/b.yaml` before `a.yaml`. */
function sortKeyOf({ location: { file }, rendering }: Manifest): string {
  return rendering?.isInRelease === true ? file : file.replaceAll("/", "\0");
}
