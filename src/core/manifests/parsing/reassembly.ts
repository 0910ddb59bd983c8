import { isJsonEqual } from "../../model/object/json.ts";
import { objectKey } from "../../model/object/object-id.ts";
import type { Manifest, ParsedManifest } from "../manifest.ts";
import {
  type AssembledManifests,
  type AssembleOptions,
  assembleManifests,
  combineScopes,
} from "./assembly.ts";
import { mayHaveCopies } from "./crd-copies.ts";

/** The objects of the files that differ between two revisions. */
interface Edit {
  readonly before: readonly ParsedManifest[];
  readonly after: readonly ParsedManifest[];
}

/**
 * Updates `base` by assembling only the edited files: filling in namespaces, expanding hooks and
 * checking for conflicts. `base` must have been assembled with the same options.
 * @returns `undefined` if the edit has errors or may affect other files. The caller must then
 * assemble all files.
 */
export function reassemble(
  base: AssembledManifests,
  edit: Edit,
  options: AssembleOptions,
): AssembledManifests | undefined {
  // `twins` is set on an object that shares its id with a hook. The two may be in different files,
  // so one file cannot be assembled alone.
  if (base.manifests.some(({ twins }) => twins !== undefined)) return undefined;
  // The edited file may hold the definition that another file overrides.
  if (base.hasRepeatedObjects === true) return undefined;
  const scopeOf = combineScopes(base.definedScopes, options.scopeOf);
  const before = assembleInIsolation(edit.before, { ...options, scopeOf });
  const after = before && assembleInIsolation(edit.after, { ...options, scopeOf });
  if (before === undefined || after === undefined) return undefined;
  if (serializeStructure(before) !== serializeStructure(after)) return undefined;
  const manifests = base.manifests.slice();
  for (const manifest of after.manifests) {
    const index = indexOfKey(manifests, objectKey(manifest.id));
    manifests[index] = reuseManifest(manifests[index], manifest);
  }
  return { ...base, manifests };
}

/**
 * Assembles some files without the others. Returns `undefined` if they have errors, or contain:
 * - a CRD, which sets the scope of other objects, and which a chart may repeat in another file;
 * - a delete hook, which is listed apart;
 * - a renamed hook (`keyInGit` is set), whose new name must differ from all other names;
 * - a hook that shares its id with another object (`twins` is set).
 */
function assembleInIsolation(
  parsedManifests: readonly ParsedManifest[],
  options: AssembleOptions,
): AssembledManifests | undefined {
  if (parsedManifests.some(mayHaveCopies)) return undefined;
  const assembly = assembleManifests(parsedManifests, options);
  return assembly.ok &&
    assembly.value.deleteHooks === undefined &&
    assembly.value.manifests.every(({ hook, twins }) => (hook?.keyInGit ?? twins) === undefined)
    ? assembly.value
    : undefined;
}

/** Everything in an assembly except the objects' content and locations, as a string to compare. */
function serializeStructure({ manifests, warnings, skipped }: AssembledManifests): string {
  return JSON.stringify([manifests.map(({ id, hook }) => [id, hook]), warnings, [...skipped]]);
}

/**
 * Returns `next`, with each unchanged manifest replaced by its instance from `base`, so that
 * comparisons by reference see no change.
 */
export function reuseUnchanged(
  base: AssembledManifests,
  next: AssembledManifests,
): AssembledManifests {
  const baseByKey = new Map(base.manifests.map((each) => [objectKey(each.id), each]));
  return {
    ...next,
    manifests: next.manifests.map((each) => reuseManifest(baseByKey.get(objectKey(each.id)), each)),
    skipped: isJsonEqual([...base.skipped], [...next.skipped]) ? base.skipped : next.skipped,
  };
}

function reuseManifest(old: Manifest | undefined, next: Manifest): Manifest {
  if (old === undefined || !isJsonEqual(old.body, next.body)) return next;
  const isSame = (["location", "hook", "twins", "rendering"] as const).every(
    (field) =>
      old[field] === next[field] || JSON.stringify(old[field]) === JSON.stringify(next[field]),
  );
  return isSame ? old : { ...next, id: old.id, body: old.body };
}

/** The index of the manifest with this key, or -1. `manifests` must be sorted by key. */
export function indexOfKey(manifests: readonly Manifest[], key: string): number {
  let [low, high] = [0, manifests.length];
  while (low < high) {
    const middle = Math.floor((low + high) / 2);
    const id = manifests[middle]?.id;
    const middleKey = id === undefined ? "" : objectKey(id);
    if (middleKey === key) return middle;
    if (middleKey < key) low = middle + 1;
    else high = middle;
  }
  return -1;
}
