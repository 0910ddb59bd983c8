import type { Manifest } from "../../manifests/manifest.ts";
import { hasOperatorFinalizer } from "../../model/object/finalizers.ts";
import { type JsonObject, objectAt } from "../../model/object/json.ts";
import { isBuiltInKind, workloadFamilyOf } from "../../model/object/kind-family.ts";
import { idOf } from "../../model/object/live-object.ts";
import {
  kindKey,
  type ObjectId,
  type ObjectKey,
  type ObjectRef,
  objectKey,
} from "../../model/object/object-id.ts";
import {
  type Association,
  indexAssociations,
} from "../../rollout/graph/associations/association-index.ts";
import { findEdges } from "../../rollout/graph/edges.ts";
import { edgeKey } from "../../rollout/graph/model/edge.ts";
import type { ObjectProblem } from "../../rollout/graph/model/findings.ts";
import { type GraphObject, indexObjects } from "../../rollout/graph/model/object-set.ts";
import { isFoundByLabels } from "../../rollout/graph/structure/edges.ts";
import { isFinishedTask } from "../../rollout/hooks/task.ts";
import { isOrderOnly, WAVE_KEY, withoutForeignOrderAnnotations } from "../context/live-edges.ts";
import type { PlanContext } from "../context/plan-context.ts";
import type { KeepReason } from "../model/plan.ts";
import { findLive, keysOf } from "../model/snapshot.ts";

/** A member of the stack that Git no longer has. */
export interface Orphan {
  readonly key: ObjectKey;
  readonly ref: ObjectRef;
  readonly object: JsonObject;
  /** Why it is kept; `undefined` if it may be pruned. */
  readonly keepReason: KeepReason | undefined;
}

/** Whether the orphan is to be deleted, or may be once its mode is known or enforced again. */
export function mayBePruned({ keepReason }: Orphan): boolean {
  return keepReason === undefined || keepReason.keptAs === "held";
}

/** An object that depends on an orphan. */
export interface LiveDependent {
  readonly id: ObjectId;
  /** The dependency is in Git, in this stack or another. Otherwise only the live object has it. */
  readonly isInGit: boolean;
  /** The other stack whose manifest has the dependency; empty for this stack. */
  readonly stack: string;
  readonly origin: string;
}

/** The dependents of each orphan. */
export type Dependents = ReadonlyMap<ObjectKey, readonly LiveDependent[]>;

/** The dependents of all orphans. */
export interface LiveDependents {
  readonly byOrphan: Dependents;
  /** Set if an orphan's targets are unknown because an order annotation or reference is invalid. */
  readonly problem: string | undefined;
}

/**
 * Finds each orphan's dependents from the references and annotations of live objects and of
 * manifests. Orphans have no manifests, so the order among them comes from their live objects.
 */
export function findLiveDependents(
  context: PlanContext,
  orphans: ReadonlyMap<ObjectKey, Orphan>,
): LiveDependents {
  const { desired, rules, otherStacks } = context.snapshot;
  const live = context.select(selectLive);
  const otherStackInputs = otherStacks
    .all()
    .flatMap(({ name, manifests, associations }) => [name, manifests, associations]);
  // Cached, because an orphan can be held for days, and this builds graphs of the whole stack.
  return context.reuse(
    indexDependents,
    [live, desired, rules, ...otherStackInputs, ...orphans.keys()],
    () => indexDependents(context, live, orphans),
  );
}

function indexDependents(
  { snapshot: { desired, rules, otherStacks } }: PlanContext,
  live: ReadonlyMap<ObjectKey, LiveObject>,
  orphans: ReadonlyMap<ObjectKey, unknown>,
): LiveDependents {
  const byOrphan = new Map<ObjectKey, LiveDependent[]>();
  const edgesInGit = new Set<string>();
  /** Adds the dependents among these objects. `stack` is `undefined` if they are live objects. */
  function addDependents(
    objects: readonly GraphObject[],
    associations: readonly Association[],
    stack?: string,
  ): readonly ObjectProblem[] {
    const set = indexObjects(objects, undefined, { templates: rules.restarts.templates });
    const { edges, problems } = findEdges(set, indexAssociations(associations));
    const isInGit = stack !== undefined;
    for (const edge of edges) {
      const { dependent: id, target, origin } = edge;
      // A dependent that is itself an orphan holds the prune through any edge of its live object.
      // Any other dependent holds it only through an edge that implies use, not just order.
      const holdsPrune = orphans.has(objectKey(id)) ? !isInGit : !isOrderOnly(edge);
      if (edge.informational || !orphans.has(objectKey(target)) || !holdsPrune) continue;
      if (isInGit) edgesInGit.add(edgeKey(edge));
      else if (edgesInGit.has(edgeKey(edge))) continue;
      byOrphan.getOrInsert(objectKey(target), []).push({ id, isInGit, stack: stack ?? "", origin });
    }
    return problems;
  }

  const orphanObjects = [...orphans.keys()].flatMap((key) => live.get(key) ?? []);
  addDependents(
    [...desired.manifests.map(toGraphObject), ...orphanObjects],
    rules.associations,
    "",
  );
  const ownKeys = keysOf(desired.manifests);
  for (const { name, manifests, associations } of otherStacks.all()) {
    const objects = manifests.filter(({ id }) => !ownKeys.has(objectKey(id))).map(toGraphObject);
    if (objects.length > 0) addDependents([...objects, ...orphanObjects], associations, name);
  }
  const unfinished = [...live.values()].filter(({ isFinished }) => !isFinished);
  const problems = addDependents(unfinished, rules.associations);
  // Edges join only neighbouring sync waves, so an object that stays can hide the order of two
  // orphans. The edges are therefore also computed among the orphans alone.
  addDependents(orphanObjects, rules.associations);
  const orphanProblem = problems.find(({ object }) => orphans.has(objectKey(object.id)));
  return { byOrphan, problem: orphanProblem?.problem.what };
}

/** For each orphan, the other orphans that it needs in order to work. A finished Job needs none. */
export function findOrphanNeeds(
  context: PlanContext,
  orphans: readonly Orphan[],
): ReadonlyMap<ObjectKey, readonly ObjectKey[]> {
  const { rules } = context.snapshot;
  const live = context.select(selectLive);
  const objects = orphans.flatMap(({ key }) => live.get(key) ?? []);
  return context.reuse(findOrphanNeeds, [rules, ...objects], () => {
    const set = indexObjects(objects.map(withoutWave), undefined, {
      templates: rules.restarts.templates,
    });
    const needs = new Map<ObjectKey, ObjectKey[]>();
    for (const edge of findEdges(set, indexAssociations(rules.associations)).edges) {
      const key = objectKey(edge.dependent);
      const isBudget = edge.dependent.kind === "PodDisruptionBudget" && isFoundByLabels(edge);
      if (edge.informational || isBudget || live.get(key)?.isFinished === true) continue;
      needs.getOrInsert(key, []).push(objectKey(edge.target));
    }
    return needs;
  });
}

/** Two objects have one merged edge, so that of their sync waves could hide a reference. */
function withoutWave(object: GraphObject): GraphObject {
  const metadata = objectAt(object.body, "metadata");
  const { [WAVE_KEY]: _, ...annotations } = objectAt(metadata, "annotations") ?? {};
  return { ...object, body: { ...object.body, metadata: { ...metadata, annotations } } };
}

function toGraphObject({ id, body }: Manifest): GraphObject {
  return { id, body, where: "" };
}

interface LiveObject extends GraphObject {
  readonly isFinished: boolean;
}

/**
 * Selects a live object for the dependency graph. Fields that a status update changes are cleared:
 * they create no edges, and would invalidate the cached dependents.
 */
function selectLive(key: ObjectKey, { snapshot }: PlanContext): LiveObject | undefined {
  const live = findLive(key, snapshot);
  if (live === undefined) return undefined;
  const object = withoutForeignOrderAnnotations(live, snapshot.rules);
  const metadata = { ...objectAt(object, "metadata"), resourceVersion: null, managedFields: null };
  const body = { ...object, metadata, status: null };
  return {
    id: idOf(object),
    body,
    where: key,
    isFinished: isFinishedTask(object, snapshot.rules.profile),
  };
}

/**
 * Stops other orphans from waiting for the orphans in `keys`, except through `structure:` edges.
 * `keys` are orphans that pods use. Those pods may belong to an orphan that would be deleted later,
 * and the two orphans would then wait for each other.
 */
export function withoutOrderingEdgesOf(
  keys: ReadonlySet<ObjectKey>,
  dependents: Dependents,
): Dependents {
  if (keys.size === 0) return dependents;
  return new Map(
    [...dependents].map(([target, all]) => [
      target,
      all.filter(({ id, origin }) => origin.startsWith("structure:") || !keys.has(objectKey(id))),
    ]),
  );
}

/** What an operator may use in its own namespace without naming it in its pod template. */
const SUPPORT_KINDS: ReadonlySet<string> = new Set([
  "ConfigMap",
  "NetworkPolicy.networking.k8s.io",
  "Secret",
  "Service",
]);

/**
 * Makes orphans that may be part of an operator, such as workloads and RBAC objects, wait for
 * orphaned CRDs and custom resources with finalizers, whose deletion may need that operator. The
 * added waits never form a cycle.
 * @param prunable The orphans that are to be deleted.
 */
export function withFinalizerWaits(
  dependents: Dependents,
  prunable: readonly Orphan[],
): Dependents {
  const needingOperator = prunable.filter(({ object }) => needsOperatorToDelete(object));
  if (needingOperator.length === 0) return dependents;
  // These orphans, and all their direct and indirect dependents.
  const deletedFirst = new Set(needingOperator.map(({ key }) => key));
  for (const key of deletedFirst) {
    for (const { id } of dependents.get(key) ?? []) deletedFirst.add(objectKey(id));
  }
  // To avoid a cycle, an orphan in `deletedFirst` waits only for a resource without dependents.
  const firstWithoutDependents = needingOperator.find(
    ({ key }) => (dependents.get(key) ?? []).length === 0,
  );
  const workloadNamespaces = new Set(
    prunable
      .filter(({ object }) => isLongRunning(object))
      .map(({ object }) => idOf(object).namespace),
  );
  const result = new Map(dependents);
  for (const { key, object } of prunable) {
    const awaitedResource = deletedFirst.has(key) ? firstWithoutDependents : needingOperator[0];
    if (awaitedResource === undefined || !mayServeOperator(object, workloadNamespaces)) continue;
    const dependent = {
      id: idOf(awaitedResource.object),
      isInGit: false,
      stack: "",
      origin: "finalizer",
    };
    result.set(key, [...(dependents.get(key) ?? []), dependent]);
  }
  return result;
}

/**
 * Whether deleting the object may need a running operator. That is so for every CRD, because its
 * deletion removes all its resources, even those that were never in Git.
 */
function needsOperatorToDelete(object: JsonObject): boolean {
  if (isBuiltInKind(object)) return idOf(object).kind === "CustomResourceDefinition";
  return hasOperatorFinalizer(object);
}

function isLongRunning(object: JsonObject): boolean {
  const family = workloadFamilyOf(object);
  return family !== undefined && family !== "Job" && family !== "CronJob";
}

function mayServeOperator(object: JsonObject, workloadNamespaces: ReadonlySet<string>): boolean {
  const id = idOf(object);
  const isPermission = id.group === "rbac.authorization.k8s.io" || kindKey(id) === "ServiceAccount";
  return (
    isLongRunning(object) ||
    isPermission ||
    (SUPPORT_KINDS.has(kindKey(id)) && workloadNamespaces.has(id.namespace))
  );
}
