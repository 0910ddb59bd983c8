import type { Profile } from "../../../catalogue/profiles/profiles.ts";
import { PHASE_RANK, phaseNameOf, waveOf } from "../../../manifests/hook-annotations.ts";
import type { Manifest } from "../../../manifests/manifest.ts";
import { compareText } from "../../../model/base/text.ts";
import { workloadFamilyOf } from "../../../model/object/kind-family.ts";
import {
  kindKey,
  type ObjectId,
  type ObjectKey,
  objectKey,
} from "../../../model/object/object-id.ts";
import {
  type Edge,
  type HookOrder,
  makeEdge,
  mergeEdges,
  type RolloutPosition,
} from "../model/edge.ts";
import { isFoundByLabels, isPodSetupEdge } from "../structure/edges.ts";
import { findServiceEdges, isHookPrerequisite, type Placement } from "./service-edges.ts";

/**
 * Sorts objects into stages by phase and weight. A dependency moves to the stage of its earliest
 * dependent, so that hook order cannot create a cycle.
 */
export function orderHooks(
  manifests: readonly Manifest[],
  graphEdges: readonly Edge[],
  profile?: Profile,
): HookOrder {
  const positions = rankPositions(manifests, profile);
  const hookKeys = new Set(positions.flatMap(({ hook, key }) => (hook ? key : [])));
  const failureKeys = new Set(positions.filter(isFailureHook).map(({ key }) => key));
  // A selector that happens to match a hook's pods, such as a PodDisruptionBudget's, must not move
  // the hook to an earlier stage. Pod setup edges from or to a hook are dropped too.
  const relevantEdges = graphEdges.filter((edge) => {
    // What a `SyncFail` hook refers to may be held by the very failure that starts it.
    if (failureKeys.has(objectKey(edge.dependent))) return failureKeys.has(objectKey(edge.target));
    const isToHook = hookKeys.has(objectKey(edge.target));
    if (isToHook && isFoundByLabels(edge)) return false;
    return !(isPodSetupEdge(edge) && (isToHook || hookKeys.has(objectKey(edge.dependent))));
  });
  const ownEdges = [...relevantEdges, ...findBindingEdges(relevantEdges, hookKeys)];
  const dependencies = indexDependencies(ownEdges);
  const draft = place(positions, dependencies);
  const serviceEdges = mergeEdges(findServiceEdges(manifests, draft, dependencies));
  const edges = [...ownEdges, ...serviceEdges];
  const placements = [
    ...(serviceEdges.length === 0 ? draft : place(positions, indexDependencies(edges))).values(),
  ];
  const stagedPositions = placements.map(({ own, root }) => ({ ...own, stage: root.stage }));
  return {
    stages: [...Map.groupBy(stagedPositions, ({ stage }) => stage).values()],
    hookPrerequisites: new Set([
      ...manifests
        .filter((each) => findTwinRank(each) !== undefined)
        .map(({ id }) => objectKey(id)),
      ...placements.filter(isHookPrerequisite).map(({ own }) => own.key),
    ]),
    edges,
  };
}

function indexDependencies(edges: readonly Edge[]): ReadonlyMap<ObjectKey, readonly Edge[]> {
  return Map.groupBy(
    edges.filter((edge) => !edge.informational),
    (edge) => objectKey(edge.dependent),
  );
}

/** The placements by key, in the order of the rollout. */
function place(
  positions: readonly RolloutPosition[],
  dependencies: ReadonlyMap<ObjectKey, readonly Edge[]>,
): ReadonlyMap<ObjectKey, Placement> {
  const unplaced = new Map(positions.map((position) => [position.key, position]));
  return new Map(
    positions.flatMap((root) =>
      takeWithDependencies(root, unplaced, dependencies).map(
        (own) => [own.key, { own, root }] as const,
      ),
    ),
  );
}

function isFailureHook({ hook }: RolloutPosition): boolean {
  return hook?.trigger === "failure";
}

function rankPositions(
  manifests: readonly Manifest[],
  profile: Profile | undefined,
): readonly RolloutPosition[] {
  const ranked = manifests
    .map((manifest) => {
      const { id, body, hook } = manifest;
      return {
        position: { key: objectKey(id), id, hook },
        phase: PHASE_RANK[hook ? phaseNameOf(hook) : "sync"],
        weight: hook?.weight ?? waveOf(body, profile),
        ...findTwinRank(manifest),
        // Within a stage, Jobs and Pods come last, and objects are sorted by name.
        tieBreaker: `${hook?.isTask === true ? 1 : 0} ${id.name} ${objectKey(id)}`,
      };
    })
    .toSorted(
      (a, b) => a.phase - b.phase || a.weight - b.weight || compareText(a.tieBreaker, b.tieBreaker),
    );
  const stages = Map.groupBy(ranked, ({ phase, weight }) => `${phase} ${weight}`);
  return [...stages.values()].flatMap((stageObjects, stage) =>
    stageObjects.map(({ position }) => ({ ...position, stage })),
  );
}

/**
 * Ranks a main object that replaces a pre hook with the same id (its twin, see `twins.ts`) just
 * before the hooks of that weight. A workload keeps its normal rank, so that it is never updated
 * before a migration hook has run.
 */
function findTwinRank({
  body,
  hook,
  twins,
}: Manifest): { phase: number; weight: number } | undefined {
  if (twins === undefined || hook !== undefined || workloadFamilyOf(body)) return undefined;
  const weights = twins.filter(({ phase }) => phase === "pre").map(({ weight }) => weight);
  if (weights.length === 0) return undefined;
  return { phase: PHASE_RANK.pre, weight: Math.min(...weights) - 0.5 };
}

/**
 * Removes an object and its transitive dependencies from `unplaced`, and returns them with
 * dependencies first. It does not recurse, because a chain can be as long as the stack.
 */
function takeWithDependencies(
  root: RolloutPosition,
  unplaced: Map<ObjectKey, RolloutPosition>,
  dependencies: ReadonlyMap<ObjectKey, readonly Edge[]>,
): readonly RolloutPosition[] {
  const dependencyOrder: RolloutPosition[] = [];
  const worklist = [{ position: root, isExpanded: false }];
  for (let next = worklist.pop(); next !== undefined; next = worklist.pop()) {
    if (next.isExpanded) dependencyOrder.push(next.position);
    if (!unplaced.delete(next.position.key)) continue;
    worklist.push({ position: next.position, isExpanded: true });
    for (const { target } of dependencies.get(next.position.key) ?? []) {
      const position = unplaced.get(objectKey(target));
      if (position !== undefined) worklist.push({ position, isExpanded: false });
    }
  }
  return dependencyOrder;
}

/**
 * Adds edges from each hook to the role bindings of its ServiceAccount. The hook needs their
 * permissions, but its manifest does not refer to them. Bindings with an explicit order are left
 * alone.
 */
function findBindingEdges(
  edges: readonly Edge[],
  hookKeys: ReadonlySet<ObjectKey>,
): readonly Edge[] {
  const explicitlyOrderedKeys = new Set(
    edges
      .filter(({ origin }) => !origin.startsWith("structure:"))
      .map(({ dependent }) => objectKey(dependent)),
  );
  const serviceAccountEdges = edges.filter(({ target }) => kindKey(target) === "ServiceAccount");
  const bindings = Map.groupBy(
    serviceAccountEdges.filter(
      ({ dependent }) =>
        isBinding(dependent) &&
        !explicitlyOrderedKeys.has(objectKey(dependent)) &&
        !hookKeys.has(objectKey(dependent)),
    ),
    ({ target }) => objectKey(target),
  );
  return serviceAccountEdges
    .filter(({ dependent }) => hookKeys.has(objectKey(dependent)) && !isBinding(dependent))
    .flatMap((accountEdge) =>
      (bindings.get(objectKey(accountEdge.target)) ?? []).map(({ dependent: target }) =>
        makeEdge({
          dependent: accountEdge.dependent,
          target,
          gate: { kind: "exists" },
          origin: `structure:${target.kind}`,
        }),
      ),
    );
}

function isBinding({ kind }: ObjectId): boolean {
  return kind === "RoleBinding" || kind === "ClusterRoleBinding";
}

/**
 * The edges that enforce the hook order: at most four for each object. Hooks form a chain, and each
 * other object is ordered between the hooks before and after its stage. Finished hooks are left
 * out, because a gate checks only its direct target and would pass at once. Hook Jobs and Pods form
 * a second chain. Otherwise a change could overtake an unfinished Job by waiting only for a hook
 * such as a ServiceAccount, which is ready at once. `SyncFail` hooks wait only for each other.
 */
export function findHookEdges(
  { stages }: HookOrder,
  isUnfinished: (key: ObjectKey) => boolean,
): readonly Edge[] {
  return [false, true].flatMap((isAfterFailure) => {
    const own = stages.map((stage) =>
      stage.filter((each) => isFailureHook(each) === isAfterFailure),
    );
    return [
      ...buildChainEdges(own, ({ hook, key }) => hook !== undefined && isUnfinished(key)),
      ...buildChainEdges(own, ({ hook, key }) => hook?.isTask === true && isUnfinished(key)),
    ];
  });
}

function buildChainEdges(
  stages: HookOrder["stages"],
  isChainHook: (position: RolloutPosition) => boolean,
): readonly Edge[] {
  const edges: Edge[] = [];
  let lastChainHook: RolloutPosition | undefined;
  let objectsSinceLastChainHook: (readonly RolloutPosition[])[] = [];
  for (const stage of stages) {
    const otherObjects = stage.filter((position) => !isChainHook(position));
    if (lastChainHook) for (const each of otherObjects) edges.push(edgeOf(each, lastChainHook));
    for (const chainHook of stage.filter(isChainHook)) {
      if (lastChainHook) edges.push(edgeOf(chainHook, lastChainHook));
      for (const each of objectsSinceLastChainHook.flat()) edges.push(edgeOf(chainHook, each));
      lastChainHook = chainHook;
      objectsSinceLastChainHook = [];
    }
    objectsSinceLastChainHook.push(otherObjects);
  }
  return edges;
}

function edgeOf(dependent: RolloutPosition, target: RolloutPosition): Edge {
  const { hook } = target;
  // Existence is enough in three cases: Helm waits only for Jobs and Pods, Argo CD waits only
  // between waves, and a PersistentVolumeClaim may stay Pending until a pod uses it.
  const isExistenceEnough =
    kindKey(target.id) === "PersistentVolumeClaim" ||
    (hook?.isTask === false && (hook.tool === "helm" || dependent.stage === target.stage));
  return makeEdge({
    dependent: dependent.id,
    target: target.id,
    gate: { kind: isExistenceEnough ? "exists" : "rolled-out" },
    origin: `hook:${(hook ?? dependent.hook)?.phase}`,
  });
}
