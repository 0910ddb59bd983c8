import type { Warning } from "../../manifests/manifest.ts";
import { CONTROL_KEYS } from "../../model/base/control-keys.ts";
import type { Problem } from "../../model/base/problem.ts";
import { type ObjectKey, objectKey } from "../../model/object/object-id.ts";
import { checkControlValues } from "./annotations/control-values.ts";
import { findMeantWorkloads, warnOfDroppedEdges } from "./annotations/service-targets.ts";
import { indexAssociations } from "./associations/association-index.ts";
import { findCalls, listTierEdges, resolveCalls } from "./calls/calls.ts";
import { findEdges } from "./edges.ts";
import { findHookEdges, orderHooks } from "./hooks/order.ts";
import { type GraphInput, indexManifests } from "./input.ts";
import { type Calls, type Edge, type EdgeIds, type Graph, mergeEdges } from "./model/edge.ts";
import { Findings, type ObjectProblem } from "./model/findings.ts";
import type { GraphObject, ObjectSet } from "./model/object-set.ts";
import { type CyclicComponent, findTiersAndCycles } from "./order/tiers.ts";
import { isFoundByLabels } from "./structure/edges.ts";
import { findUnversioned } from "./unversioned.ts";

/**
 * Builds the dependency graph of one revision: edges, tiers, cycles and rejected objects. The
 * result does not depend on the order of the manifests, and the cost is linear in objects and
 * edges.
 */
export function buildGraph(input: GraphInput): Graph {
  const set = indexManifests(input);
  const { edges, problems, disabled, unusedNones, throughServices, warnings, ...otherFields } =
    findAllEdges(set, input);
  const keys = [...set.byKey.keys()];
  const order = orderOf(keys, edges);
  const { cyclicComponents } = order;
  const calls = findCalls(set, listCallers(set, input), { edges: order.edges, disabled });
  const { tiers } =
    calls.edges.length === 0
      ? order
      : findTiersAndCycles(keys, [...order.edges, ...listTierEdges(calls)]);
  const findings = new Findings();
  checkControlValues(set, findings);
  for (const { key, problem } of cyclicComponents.flatMap(cycleProblemsOf)) {
    const object = set.byKey.get(key);
    if (object) findings.problems.push({ object, problem: { where: object.where, ...problem } });
  }
  return {
    edges: order.edges,
    calls,
    tiers,
    cycles: cyclicComponents.flatMap(({ cycles }) => cycles),
    unversioned: findUnversioned(set, order.edges, input.versionPaths),
    refused: collectRejected(set, [...problems, ...findings.problems]),
    warnings: [
      ...warnOfUnusedNones(unusedNones, calls, set),
      ...warnOfDroppedEdges(throughServices, order.edges, set),
      ...warnings,
    ],
    ...otherFields,
  };
}

/** The objects whose addresses count. Hooks have their own order. */
function listCallers(
  { objects }: ObjectSet,
  { inferOrder, manifests }: GraphInput,
): readonly GraphObject[] {
  if (inferOrder === false) return [];
  const hooks = new Set(manifests.flatMap(({ hook, id }) => (hook ? objectKey(id) : [])));
  return hooks.size === 0 ? objects : objects.filter(({ id }) => !hooks.has(objectKey(id)));
}

/**
 * Warns about an `@none` item of `lockstep.dev/after` that disables no edge, which usually means a
 * wrong id. Whether an address leads to a target in another stack is not known here.
 */
function warnOfUnusedNones(
  pairs: readonly EdgeIds[],
  { addresses, backends }: Calls,
  set: ObjectSet,
): readonly Warning[] {
  return pairs.flatMap(({ dependent, target }) => {
    const [key, targetKey] = [objectKey(dependent), objectKey(target)];
    const named = addresses.get(key) ?? [];
    const meant = [target, ...findMeantWorkloads({ dependent, target }, set)].map(objectKey);
    const isCalled = set.byKey.has(targetKey)
      ? named.some(({ service }) => objectKey(service) === targetKey) ||
        resolveCalls(dependent, named, (each) => backends.get(each)).some((each) =>
          meant.includes(objectKey(each.target)),
        )
      : named.some(
          ({ service }) =>
            service.namespace === target.namespace && !set.byKey.has(objectKey(service)),
        );
    const what = `${key}: ${CONTROL_KEYS.after} disables a dependency on ${targetKey}, but there is no such dependency`;
    return isCalled ? [] : { where: set.byKey.get(key)?.where ?? key, what };
  });
}

/**
 * Finds all edges, including those of hooks. Hooks and their prerequisites are exempt from sync
 * waves, so a first search without waves identifies the prerequisites.
 */
function findAllEdges(
  set: ObjectSet,
  { manifests, associations, profile }: GraphInput,
): ReturnType<typeof findEdges> & Pick<Graph, "hooks"> {
  const associationIndex = indexAssociations(associations);
  const hookKeys = manifests
    .filter(({ hook }) => hook !== undefined)
    .map(({ id }) => objectKey(id));
  if (hookKeys.length === 0) return findEdges(set, associationIndex);
  const keys = [...set.byKey.keys()];
  const { hookPrerequisites } = orderHooks(
    manifests,
    findEdges({ ...set, exemptFromWaves: new Set(keys) }, associationIndex).edges,
    profile,
  );
  const edgesWithWaves = findEdges(
    { ...set, exemptFromWaves: new Set([...hookKeys, ...hookPrerequisites]) },
    associationIndex,
  );
  const hookOrder = orderHooks(manifests, orderOf(keys, edgesWithWaves.edges).edges, profile);
  return {
    ...edgesWithWaves,
    hooks: hookOrder,
    edges: mergeEdges([...hookOrder.edges, ...findHookEdges(hookOrder, () => true)]),
  };
}

/**
 * Computes the tiers and cycles. Optional edges and those inferred from pod selectors are only
 * hints, so they are dropped if they are part of a cycle.
 */
function orderOf(
  keys: readonly ObjectKey[],
  edges: readonly Edge[],
): ReturnType<typeof findTiersAndCycles> & Pick<Graph, "edges"> {
  const order = findTiersAndCycles(keys, edges);
  if (order.cyclicComponents.length === 0) return { edges, ...order };
  const componentByKey = new Map(
    order.cyclicComponents.flatMap((component) =>
      component.members.map((key) => [key, component] as const),
    ),
  );
  const keptEdges = edges.filter((edge) => {
    const component = componentByKey.get(objectKey(edge.dependent));
    const isInCycle =
      component !== undefined && component === componentByKey.get(objectKey(edge.target));
    return !(isInCycle && (edge.isOptional === true || isFoundByLabels(edge)));
  });
  return keptEdges.length === edges.length
    ? { edges, ...order }
    : { edges: keptEdges, ...findTiersAndCycles(keys, keptEdges) };
}

/**
 * Gives each member of the component one error for each reported cycle that contains it. Only some
 * cycles are reported, so a member that is in none of them gets the first.
 */
export function cycleProblemsOf(
  component: CyclicComponent,
): readonly { readonly key: ObjectKey; readonly problem: Omit<Problem, "where"> }[] {
  const memberships = component.cycles.flatMap((cycle) => cycle.ids.map((id) => ({ id, cycle })));
  const membershipsByKey = Map.groupBy(memberships, ({ id }) => objectKey(id));
  return component.members.flatMap((key) => {
    const cycles =
      membershipsByKey.get(key)?.map(({ cycle }) => cycle) ?? component.cycles.slice(0, 1);
    const expected =
      "one of these references to be removed, or disabled with lockstep.dev/after: <id>@none";
    return cycles.map(({ text }) => ({
      key,
      problem: { what: `${key} is in a dependency cycle: ${text}`, expected },
    }));
  });
}

function collectRejected(
  set: ObjectSet,
  objectProblems: readonly ObjectProblem[],
): ReadonlyMap<ObjectKey, readonly Problem[]> {
  const byKey = Map.groupBy(objectProblems, ({ object }) => objectKey(object.id));
  return new Map(
    [...set.byKey.keys()].flatMap((key) => {
      const problems = byKey.get(key)?.map(({ problem }) => problem);
      return problems === undefined ? [] : [[key, problems] as const];
    }),
  );
}
