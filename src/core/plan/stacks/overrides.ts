import { formatLocation, type Manifest, type Warning } from "../../manifests/manifest.ts";
import { type ObjectKey, objectKey } from "../../model/object/object-id.ts";
import { buildGraph } from "../../rollout/graph/graph.ts";
import type { GraphInput } from "../../rollout/graph/input.ts";
import type { DesiredState } from "../model/snapshot.ts";

/** The stack of a later entry in an Application's `sources`. */
export interface LaterSource {
  readonly name: string;
  readonly desired: DesiredState;
}

/**
 * Leaves out the objects that a later source of the same Application defines too, as Argo CD does.
 *
 * @see https://argo-cd.readthedocs.io/en/stable/user-guide/multiple_sources/
 */
export function applyOverrides(
  desired: DesiredState,
  laterSources: readonly LaterSource[],
  settings: Omit<GraphInput, "manifests">,
): { readonly desired: DesiredState; readonly warnings: readonly Warning[] } {
  const winners = new Map(
    laterSources.flatMap((source) =>
      [...namedKeysOf(source.desired.manifests), ...(source.desired.skipped ?? [])].map(
        (key) => [key, source] as const,
      ),
    ),
  );
  const overridden = new Set(namedKeysOf(desired.manifests).filter((key) => winners.has(key)));
  if (overridden.size === 0) return { desired, warnings: [] };
  const manifests = desired.manifests.filter(({ id }) => !overridden.has(objectKey(id)));
  const skipped = [...overridden].filter(
    (key) => winners.get(key)?.desired.skipped?.has(key) === true,
  );
  // The errors of the original graph are kept, because their secret values are masked.
  const refused = new Map([...desired.graph.refused].filter(([key]) => !overridden.has(key)));
  return {
    desired: {
      ...desired,
      manifests,
      graph: { ...buildGraph({ ...settings, manifests }), refused },
      skipped: new Set([...(desired.skipped ?? []), ...skipped]),
    },
    warnings: desired.manifests
      .filter(({ id }) => overridden.has(objectKey(id)))
      .map(({ id, location }) => ({
        where: formatLocation(location),
        what: `${objectKey(id)} is defined again by a later source of the Application, so it is left to stack ${winners.get(objectKey(id))?.name}`,
        topic: "is defined again by a later source",
      })),
  };
}

/** The keys of an earlier source's stack, without those that these manifests override. */
export function withoutOverriddenKeys(
  keys: ReadonlySet<ObjectKey>,
  laterManifests: readonly Manifest[],
): ReadonlySet<ObjectKey> {
  const overridden = new Set(namedKeysOf(laterManifests));
  return new Set([...keys].filter((key) => !overridden.has(key)));
}

/** Leaves out the Namespace of `createNamespace`, and the hooks that Lockstep has named. */
function namedKeysOf(manifests: readonly Manifest[]): readonly ObjectKey[] {
  return manifests
    .filter(({ isImplicit, hook }) => isImplicit !== true && hook?.keyInGit === undefined)
    .map(({ id }) => objectKey(id));
}
