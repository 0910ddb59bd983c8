import { dequal } from "dequal";
import { findFieldOwners } from "../../drift/ownership/field-owners.ts";
import { hasPath } from "../../drift/ownership/fields/field-set.ts";
import { isOwnEntry } from "../../drift/ownership/fields/manager-entry.ts";
import { metadataPath } from "../../drift/ownership/fields/path.ts";
import { uniqueBy } from "../../model/base/collections.ts";
import { CONTROL_KEYS } from "../../model/base/control-keys.ts";
import { type JsonObject, objectAt } from "../../model/object/json.ts";
import { annotationOf, idOf, labelOf } from "../../model/object/live-object.ts";
import { kindKey, type ObjectKey, objectKey } from "../../model/object/object-id.ts";
import { type AfterEdges, findAfterEdges } from "../../rollout/graph/annotations/after.ts";
import { isThroughService } from "../../rollout/graph/annotations/service-targets.ts";
import { isOrderAnnotation } from "../../rollout/graph/annotations/user-edges.ts";
import {
  type AssociationIndex,
  indexAssociations,
} from "../../rollout/graph/associations/association-index.ts";
import { TAKEOVER_ORIGIN } from "../../rollout/graph/associations/takeover-edges.ts";
import { findLiveEdges } from "../../rollout/graph/edges.ts";
import { type GraphInput, indexManifests } from "../../rollout/graph/input.ts";
import { type Edge, edgeKey } from "../../rollout/graph/model/edge.ts";
import { type GraphObject, graphObjectOf } from "../../rollout/graph/model/object-set.ts";
import { isFoundByLabels, isPodSetupEdge } from "../../rollout/graph/structure/edges.ts";
import { PART_OF_LABEL_PATH } from "../../state/inventory/membership.ts";
import { belongsToStack, findLive } from "../model/snapshot.ts";
import type { PlanContext } from "./plan-context.ts";

/**
 * Dependency edges that are not in Git: from live objects inside or outside the stack, and from
 * last applied states. An edge that Git has dropped still counts, because one commit may both
 * remove an edge and downgrade its target.
 */
export function findLiveOnlyEdges(context: PlanContext): readonly Edge[] {
  const { desired, members, rules } = context.snapshot;
  const input = { manifests: desired.manifests, associations: rules.associations };
  const referringObjects = [...context.select(selectWithReferences).values()];
  const lastAppliedBodies = context.select(selectAppliedWithAfter).values();
  const orphans = referringObjects.flatMap(({ id, body }) => {
    const key = objectKey(id);
    const isOrphan = members.has(key) && !context.states.has(key);
    return isOrphan ? [graphObjectOf(withoutForeignOrderAnnotations(body, rules))] : [];
  });
  const edges = [
    ...findLiveEdges(referringObjects, input),
    ...readAfterAnnotations([...lastAppliedBodies, ...orphans], input).edges,
    ...findOtherStackEdges(context),
    ...findOutsideEdges(context),
  ].filter((edge) => !edge.informational && !isInGit(edge, context));
  // An object of another stack that this pass has read is found twice.
  return uniqueBy(edges, edgeKey);
}

function isInGit({ dependent, target }: Edge, { edgesFrom }: PlanContext): boolean {
  return (edgesFrom.get(objectKey(dependent)) ?? []).some((edge) => dequal(edge.target, target));
}

export function mayHaveReferences(object: JsonObject, associationIndex: AssociationIndex): boolean {
  return (
    annotationOf(object, CONTROL_KEYS.after) !== undefined ||
    associationIndex.has(kindKey(idOf(object)))
  );
}

function selectWithReferences(key: ObjectKey, { snapshot }: PlanContext): GraphObject | undefined {
  const body = findLive(key, snapshot);
  const associationIndex = snapshot.memos.call(indexAssociations, snapshot.rules.associations);
  return body && mayHaveReferences(body, associationIndex) ? graphObjectOf(body) : undefined;
}

/** Selects the last applied state of a changed object, if that state has `lockstep.dev/after`. */
function selectAppliedWithAfter(key: ObjectKey, { states }: PlanContext): GraphObject | undefined {
  const item = states.get(key);
  if (item?.isPending !== true || item.lastApplied.kind !== "known") return undefined;
  const { body } = item.lastApplied.desired;
  return annotationOf(body, CONTROL_KEYS.after) === undefined
    ? undefined
    : { id: item.manifest.id, body, where: key };
}

function selectOutsideStack(
  key: ObjectKey,
  { states, snapshot }: PlanContext,
): JsonObject | undefined {
  return states.has(key) || snapshot.members.has(key) ? undefined : findLive(key, snapshot);
}

/** Edges from the live objects of this agent's other stacks, which may depend on our objects. */
function findOtherStackEdges({ states, snapshot }: PlanContext): readonly Edge[] {
  const { desired, rules, otherStacks } = snapshot;
  return otherStacks.referring().flatMap((otherStack) => {
    const { associations, rollouts, referring } = otherStack;
    const referringObjects: GraphObject[] = [];
    for (const key of referring ?? rollouts?.keys() ?? []) {
      const object = rollouts?.get(key)?.object;
      if (object === undefined || states.has(key) || !belongsToStack(object, otherStack)) continue;
      referringObjects.push(graphObjectOf(withoutForeignOrderAnnotations(object, rules)));
    }
    if (referringObjects.length === 0) return [];
    const input = { manifests: desired.manifests, associations };
    return [
      ...findLiveEdges(referringObjects, input),
      ...readAfterAnnotations(referringObjects, input).edges,
    ];
  });
}

/** Reads the objects' `lockstep.dev/after`. */
function readAfterAnnotations(objects: readonly GraphObject[], input: GraphInput): AfterEdges {
  const annotated = objects.filter(({ body }) => annotationOf(body, CONTROL_KEYS.after));
  if (annotated.length === 0) return { edges: [], disabled: [] };
  const manifestIndex = indexManifests(input);
  const results = annotated.map((object) => findAfterEdges(object, manifestIndex));
  return {
    edges: results.flatMap(({ edges }) => edges),
    disabled: results.flatMap(({ disabled }) => disabled),
  };
}

/**
 * Edges from live objects outside the stacks that this process runs: created by hand, by another
 * agent or by another replica. Their references always count. Their `lockstep.dev/after` counts
 * only if an agent applied it.
 */
function findOutsideEdges(context: PlanContext): readonly Edge[] {
  const { states, snapshot } = context;
  const { dependents, desired, rules, otherStacks } = snapshot;
  const cachedObjects = context.select(selectOutsideStack).values();
  const listedDependents = [...dependents.values()]
    .flatMap(({ objects }) => objects)
    .filter((object) => {
      const item = states.get(objectKey(idOf(object)));
      // For an unreadable object of this stack, the result of a `dependents` query is the only
      // source of its live references.
      return item === undefined || item.observation?.kind === "unreadable";
    });
  const outsideObjects = [...cachedObjects, ...listedDependents];
  if (outsideObjects.length === 0) return [];
  const { manifests } = desired;
  const hasStackMember = outsideObjects.some(
    (object) => labelOf(object, CONTROL_KEYS.partOf) !== undefined,
  );
  // A member of another stack is also read with that stack's associations.
  const otherStackEdges = (hasStackMember ? otherStacks.all() : []).flatMap((otherStack) => {
    const stackObjects = outsideObjects.filter((object) => belongsToStack(object, otherStack));
    return edgesOf(stackObjects, { manifests, associations: otherStack.associations });
  });
  return [
    ...edgesOf(outsideObjects, { manifests, associations: rules.associations }),
    ...otherStackEdges,
  ];
}

function edgesOf(bodies: readonly JsonObject[], input: GraphInput): readonly Edge[] {
  const objects = bodies.map(graphObjectOf);
  const { edges, disabled } = readAfterAnnotations(
    objects.filter(({ body }) => isAfterAppliedByAgent(body)),
    input,
  );
  const replaced = new Set([...edges, ...disabled].map(edgeKey));
  return [
    ...findLiveEdges(objects, input).filter((edge) => !replaced.has(edgeKey(edge))),
    ...edges,
  ];
}

/**
 * Whether the manager that applied the ApplySet label also applied `lockstep.dev/after`. An
 * annotation that was set by hand does not count.
 */
function isAfterAppliedByAgent(object: JsonObject): boolean {
  if (annotationOf(object, CONTROL_KEYS.after) === undefined) return false;
  return findFieldOwners(object, AFTER_ANNOTATION_PATH).some(
    ({ operation, subresource, fields }) =>
      operation === "Apply" && subresource === "" && hasPath(fields, PART_OF_LABEL_PATH),
  );
}

const AFTER_ANNOTATION_PATH = metadataPath("annotations", CONTROL_KEYS.after);

/**
 * Keeps only the order annotations that our Apply entry owns, because the others did not come from
 * Git. Drift on an orphan is not reverted, so a foreign annotation could hold its target for ever.
 * An invalid one could even hold every prune.
 */
export function withoutForeignOrderAnnotations(
  live: JsonObject,
  rules: { readonly manager: string; readonly renamedFrom: readonly string[] },
): JsonObject {
  const metadata = objectAt(live, "metadata") ?? {};
  const annotations = objectAt(metadata, "annotations") ?? {};
  const orderAnnotations = Object.keys(annotations).filter(isOrderAnnotation);
  if (orderAnnotations.length === 0) return live;
  const ownManagerNames = [rules.manager, ...rules.renamedFrom];
  function isOurs(key: string): boolean {
    const owners = findFieldOwners(live, metadataPath("annotations", key));
    return owners.some((entry) => ownManagerNames.some((name) => isOwnEntry(entry, name)));
  }
  const foreignKeys = new Set(orderAnnotations.filter((key) => !isOurs(key)));
  if (foreignKeys.size === 0) return live;
  const keptAnnotations = Object.entries(annotations).filter(([key]) => !foreignKeys.has(key));
  return {
    ...live,
    metadata: { ...metadata, annotations: Object.fromEntries(keptAnnotations) },
  };
}

export const WAVE_KEY = "argocd.argoproj.io/sync-wave";
const KAPP_PREFIX = "kapp.k14s.io/";

/**
 * Whether an edge only orders writes, and does not mean that the dependent needs its target. Such
 * an edge holds the target's prune only if the dependent is an orphan too. For example, a
 * PodDisruptionBudget does not hold the prune of a renamed workload: it selects the new one too.
 */
export function isOrderOnly(edge: Edge): boolean {
  const { origin } = edge;
  return (
    origin === `annotation:${WAVE_KEY}` ||
    origin.startsWith(`annotation:${KAPP_PREFIX}`) ||
    origin === TAKEOVER_ORIGIN ||
    isFoundByLabels(edge) ||
    isThroughService(edge) ||
    isPodSetupEdge(edge)
  );
}

/**
 * The edges with a `lockstep` version gate to an object, from Git and from live objects. The object
 * is downgraded only after the dependents of these edges.
 */
export function findLockstepEdgesTo(context: PlanContext, target: ObjectKey): readonly Edge[] {
  const inGit = findGitLockstepEdgesTo(context, target);
  return [...inGit, ...(context.computeOncePerPlan(indexLiveLockstep).get(target) ?? [])];
}

export function findGitLockstepEdgesTo(context: PlanContext, target: ObjectKey): readonly Edge[] {
  return context.snapshot.memos.call(indexLockstep, context.gatedEdges).get(target) ?? [];
}

function indexLockstep(edges: readonly Edge[]): ReadonlyMap<ObjectKey, readonly Edge[]> {
  return Map.groupBy(
    edges.filter(({ gate }) => gate.kind === "lockstep"),
    ({ target }) => objectKey(target),
  );
}

function indexLiveLockstep(context: PlanContext): ReadonlyMap<ObjectKey, readonly Edge[]> {
  return indexLockstep(findLiveOnlyEdges(context));
}
