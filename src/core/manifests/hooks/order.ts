import { groupBy } from "../../model/base/group-by.ts";
import { compareText } from "../../model/base/text.ts";
import { kindKey, type ObjectId, type ObjectKey, objectKey } from "../../model/object/object-id.ts";
import {
  type Edge,
  type HookOrder,
  makeEdge,
  type RolloutPosition,
} from "../../rollout/graph/model/edge.ts";
import { isFoundByLabels, isPodSetup } from "../../rollout/graph/structure/edges.ts";
import { waveOf } from "../hook-annotations.ts";
import type { Manifest } from "../manifest.ts";

const PHASE_RANK = { pre: 0, sync: 1, post: 2 } as const;

/**
 * Sorts objects into stages by phase and weight. A dependency moves to the stage of its earliest
 * dependent, so that hook order cannot create a cycle.
 */
export function orderHooks(manifests: readonly Manifest[], found: readonly Edge[]): HookOrder {
  const slots = rankSlots(manifests);
  const hooks = new Set(slots.filter(({ hook }) => hook !== undefined).map(({ key }) => key));
  // A PodDisruptionBudget that happens to select a hook's pods must not move the hook to an earlier
  // stage.
  const kept = found.filter(
    (edge) =>
      !(isFoundByLabels(edge) && hooks.has(objectKey(edge.target))) &&
      !(isPodSetup(edge) && [edge.dependent, edge.target].some((id) => hooks.has(objectKey(id)))),
  );
  const edges = [...kept, ...findBindingEdges(kept, hooks)];
  const dependencies = groupBy(
    edges.filter((edge) => !edge.informational),
    (edge) => objectKey(edge.dependent),
  );
  const unplaced = new Map(slots.map((slot) => [slot.key, slot]));
  const early = new Set<ObjectKey>();
  const placed = slots.flatMap((root) => {
    const taken = takeWithDependencies(root, unplaced, dependencies);
    for (const { key, hook, stage } of taken) {
      if (root.hook !== undefined && hook === undefined && stage > root.stage) early.add(key);
    }
    return taken.map((slot) => ({ ...slot, stage: root.stage }));
  });
  return { stages: [...groupBy(placed, ({ stage }) => stage).values()], early, edges };
}

function rankSlots(manifests: readonly Manifest[]): readonly RolloutPosition[] {
  const ranked = manifests
    .map(({ id, body, hook }) => ({
      slot: { key: objectKey(id), id, hook },
      phase: PHASE_RANK[hook?.phase ?? "sync"],
      weight: hook?.weight ?? waveOf(body),
      tie: `${hook?.isTask === true ? 1 : 0} ${id.name} ${objectKey(id)}`,
    }))
    .toSorted((a, b) => a.phase - b.phase || a.weight - b.weight || compareText(a.tie, b.tie));
  const stages = groupBy(ranked, ({ phase, weight }) => `${phase} ${weight}`);
  return [...stages.values()].flatMap((members, stage) =>
    members.map(({ slot }) => ({ ...slot, stage })),
  );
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
  const taken: RolloutPosition[] = [];
  const work = [{ slot: root, isExpanded: false }];
  for (let next = work.pop(); next !== undefined; next = work.pop()) {
    if (next.isExpanded) taken.push(next.slot);
    if (!unplaced.delete(next.slot.key)) continue;
    work.push({ slot: next.slot, isExpanded: true });
    for (const { target } of dependencies.get(next.slot.key) ?? []) {
      const slot = unplaced.get(objectKey(target));
      if (slot !== undefined) work.push({ slot, isExpanded: false });
    }
  }
  return taken;
}

/**
 * Adds edges from each hook to the bindings of its ServiceAccount, which it needs but never names.
 * Bindings with an explicit order are left alone.
 */
function findBindingEdges(edges: readonly Edge[], hooks: ReadonlySet<ObjectKey>): readonly Edge[] {
  const ordered = new Set(
    edges
      .filter(({ origin }) => !origin.startsWith("structure:"))
      .map(({ dependent }) => objectKey(dependent)),
  );
  const uses = edges.filter(({ target }) => kindKey(target) === "ServiceAccount");
  const bindings = groupBy(
    uses.filter(
      ({ dependent }) =>
        isBinding(dependent) &&
        !ordered.has(objectKey(dependent)) &&
        !hooks.has(objectKey(dependent)),
    ),
    ({ target }) => objectKey(target),
  );
  return uses
    .filter(({ dependent }) => hooks.has(objectKey(dependent)) && !isBinding(dependent))
    .flatMap((use) =>
      (bindings.get(objectKey(use.target)) ?? []).map(({ dependent: target }) =>
        makeEdge({
          dependent: use.dependent,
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
 * other object is ordered between the hooks before and after its stage. A gate checks only its
 * direct target, so finished hooks are left out. Jobs and Pods form a second chain, so that a ready
 * support object cannot let a change overtake an unfinished Job.
 */
export function findHookEdges(
  { stages }: HookOrder,
  isUnfinished: (key: ObjectKey) => boolean,
): readonly Edge[] {
  return [
    ...chain(stages, ({ hook, key }) => hook !== undefined && isUnfinished(key)),
    ...chain(stages, ({ hook, key }) => hook?.isTask === true && isUnfinished(key)),
  ];
}

function chain(
  stages: HookOrder["stages"],
  isLink: (slot: RolloutPosition) => boolean,
): readonly Edge[] {
  const edges: (readonly Edge[])[] = [];
  let last: readonly RolloutPosition[] = [];
  let since: (readonly RolloutPosition[])[] = [];
  for (const stage of stages) {
    const others = stage.filter((slot) => !isLink(slot));
    edges.push(last.flatMap((link) => others.map((slot) => edgeOf(slot, link))));
    for (const link of stage.filter(isLink)) {
      edges.push([...last, ...since.flat()].map((slot) => edgeOf(link, slot)));
      last = [link];
      since = [];
    }
    since.push(others);
  }
  return edges.flat();
}

function edgeOf(dependent: RolloutPosition, target: RolloutPosition): Edge {
  const { hook } = target;
  // Existence is enough in three cases: Helm waits only for Jobs and Pods, Argo CD waits only
  // between waves, and a claim may stay Pending until a pod uses it.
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
