import type { SourceOrder, SourcePositions } from "../../config/agent-config.ts";
import { formatLocation, type Manifest, type Warning } from "../../manifests/manifest.ts";
import { type ObjectKey, objectKey } from "../../model/object/object-id.ts";
import type { DesiredState } from "../../revisions/desired-state.ts";
import { buildGraph } from "../../rollout/graph/graph.ts";
import type { GraphInput } from "../../rollout/graph/input.ts";

/**
 * Leaves out the objects that a later source of the same Application defines too, as Argo CD does.
 *
 * @see https://argo-cd.readthedocs.io/en/stable/user-guide/multiple_sources/
 */
export function applyOverrides(
  desired: DesiredState,
  { positions, laterStacks }: SourceOrder,
  desiredOf: (stack: string) => DesiredState | undefined,
  settings: Omit<GraphInput, "manifests">,
): { readonly desired: DesiredState; readonly warnings: readonly Warning[] } {
  const definitions = laterStacks.flatMap(({ name, positions: later }) => {
    const { manifests = [], skipped = [] } = desiredOf(name) ?? {};
    const rendered = [...positionsByKey(manifests, later)];
    return [
      ...rendered.map(([key, position]) => ({ key, position, name, isSkipped: false })),
      ...Array.from(skipped, (key) => ({ key, position: later.chart, name, isSkipped: true })),
    ];
  });
  const winners = new Map(
    definitions.toSorted((a, b) => a.position - b.position).map((each) => [each.key, each]),
  );
  const overridden = new Set(
    [...positionsByKey(desired.manifests, positions)].flatMap(([key, position]) =>
      (winners.get(key)?.position ?? -1) > position ? key : [],
    ),
  );
  if (overridden.size === 0) return { desired, warnings: [] };
  const manifests = desired.manifests.filter(({ id }) => !overridden.has(objectKey(id)));
  const skipped = [...overridden].filter((key) => winners.get(key)?.isSkipped);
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

/**
 * The keys of a stack, without those that a later source overrides.
 * @param own The result of `positionsByKey` for that stack. A key that only its tip has stays if it may win.
 */
export function withoutOverriddenKeys(
  keys: ReadonlySet<ObjectKey>,
  { chart, folder }: SourcePositions,
  own: ReadonlyMap<ObjectKey, number>,
  later: ReadonlyMap<ObjectKey, number>,
): ReadonlySet<ObjectKey> {
  const last = Math.max(chart, folder);
  return new Set([...keys].filter((key) => (later.get(key) ?? -1) < (own.get(key) ?? last)));
}

/** Leaves out the Namespace of `createNamespace`, and the hooks that Lockstep has named. */
export function positionsByKey(
  manifests: readonly Manifest[],
  { chart, folder }: SourcePositions,
): ReadonlyMap<ObjectKey, number> {
  return new Map(
    manifests
      .filter(({ isImplicit, hook }) => isImplicit !== true && hook?.keyInGit === undefined)
      .map(({ id, rendering }) => {
        const isFromChart = rendering?.isInRelease === true || rendering?.isChartCrd === true;
        return [objectKey(id), isFromChart ? chart : folder];
      }),
  );
}
