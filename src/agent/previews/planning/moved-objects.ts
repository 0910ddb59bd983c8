import type { Manifest } from "../../../core/manifests/manifest.ts";
import { objectKey } from "../../../core/model/object/object-id.ts";
import type { DesiredState } from "../../../core/revisions/desired-state.ts";
import type { MovedObjects, PreviewPlanner } from "./planner.ts";

/** The maximum number of origins to read moved objects from. Each may need a render. */
const ORIGINS_MAX = 200;

/** A stack that may lose objects to another. */
interface Origin {
  readonly name: string;
  readonly planner: PreviewPlanner;
  readonly activeState: DesiredState | undefined;
}

/**
 * The objects that move to another stack, as their current stack renders them. They are rendered
 * again with placeholders, because the manifests of the running stack contain real secrets.
 * @param owners Maps each object key to the stack that has the object after the merge.
 */
export async function findMovedObjects(
  origins: readonly Origin[],
  owners: ReadonlyMap<string, string>,
  signal: AbortSignal,
): Promise<MovedObjects> {
  function findMoved(name: string, manifests: readonly Manifest[] = []): readonly Manifest[] {
    return manifests.filter(({ id }) => (owners.get(objectKey(id)) ?? name) !== name);
  }
  const originsLosingObjects = origins.filter(
    ({ name, activeState }) => findMoved(name, activeState?.manifests).length > 0,
  );
  const manifests = new Map<string, Manifest>();
  const placeholders: string[] = [];
  for (const { name, planner } of originsLosingObjects.slice(0, ORIGINS_MAX)) {
    if (signal.aborted) break;
    const render = await planner.renderActive();
    if (render?.ok !== true) continue;
    placeholders.push(...render.placeholders);
    for (const each of findMoved(name, render.value.desired.manifests)) {
      manifests.set(objectKey(each.id), each);
    }
  }
  return { manifests, placeholders };
}
