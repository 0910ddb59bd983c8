import { dequal } from "dequal";
import { uniqueBy } from "../../base/collections.ts";
import { CONTROL_KEYS } from "../../base/control-keys.ts";
import { findAfterEdges } from "../../graph/annotations/after.ts";
import { isOrderKey } from "../../graph/annotations/user-edges.ts";
import { type Catalogue, resolveCatalogue } from "../../graph/associations/catalogue.ts";
import { findLiveEdges } from "../../graph/edges.ts";
import { type GraphInput, indexManifests } from "../../graph/input.ts";
import { type Edge, pairOf } from "../../graph/model/edge.ts";
import { isFoundByLabels, isPodSetup } from "../../graph/structure/edges.ts";
import { findOwners, MEMBER_PATH, metadataPath } from "../../inventory/membership.ts";
import { type JsonObject, objectAt } from "../../object/json.ts";
import { annotationOf, idOf } from "../../object/live-object.ts";
import { kindKey, type ObjectId, type ObjectKey, objectKey } from "../../object/object-id.ts";
import { hasPath } from "../../ownership/fields/field-set.ts";
import { isOwnEntry } from "../../ownership/fields/manager-entry.ts";
import { findLive, isOfSibling } from "../model/look.ts";
import type { World } from "./world.ts";

interface Written {
  readonly id: ObjectId;
  readonly body: JsonObject;
}

/**
 * Edges that Git does not have any more: references of live objects, and the annotations of last applied intents and of
 * orphans. One commit may remove an edge and lower its target's version at once.
 */
export function findLiveOnlyEdges(world: World): readonly Edge[] {
  const { desired, members, rules } = world.look;
  const input = { manifests: desired.manifests, associations: rules.associations };
  const live = [...world.select(selectReferring).values()];
  const lastApplied = world.select(selectAppliedOrder).values();
  const orphans = live.flatMap(({ id, body }) => {
    const key = objectKey(id);
    const isOrphan = members.has(key) && !world.cases.has(key);
    return isOrphan ? [{ id, body: withoutForeignOrder(body, rules) }] : [];
  });
  const dropped = findDroppedEdges([...lastApplied, ...orphans], input);
  const found = [
    ...findLiveEdges(live, input),
    ...dropped,
    ...findSiblingEdges(world),
    ...findOutsiderEdges(world),
  ].filter((edge) => !edge.informational && !isInGit(edge, world));
  // An object of another stack that this pass has read is found both ways.
  return uniqueBy(found, pairOf);
}

function isInGit({ dependent, target }: Edge, { edgesFrom }: World): boolean {
  return (edgesFrom.get(objectKey(dependent)) ?? []).some((edge) => dequal(edge.target, target));
}

export function mayRefer(object: JsonObject, catalogue: Catalogue): boolean {
  return (
    annotationOf(object, CONTROL_KEYS.after) !== undefined || catalogue.has(kindKey(idOf(object)))
  );
}

function selectReferring(key: ObjectKey, { look }: World): Written | undefined {
  const body = findLive(key, look);
  const catalogue = look.memos.call(resolveCatalogue, look.rules.associations);
  return body && mayRefer(body, catalogue) ? { id: idOf(body), body } : undefined;
}

function selectAppliedOrder(key: ObjectKey, { cases }: World): Written | undefined {
  const item = cases.get(key);
  if (item?.isPending !== true || item.lastApplied.kind !== "known") return undefined;
  const { body } = item.lastApplied.intent;
  return annotationOf(body, CONTROL_KEYS.after) === undefined
    ? undefined
    : { id: item.manifest.id, body };
}

function selectUnmanaged(key: ObjectKey, { cases, look }: World): JsonObject | undefined {
  return cases.has(key) || look.members.has(key) ? undefined : findLive(key, look);
}

/** Those of live objects of the other stacks of this process: what depends on an object of ours may be anybody's. */
function findSiblingEdges({ cases, look }: World): readonly Edge[] {
  const { desired, rules, siblings } = look;
  return siblings.flatMap((sibling) => {
    const { associations, readings, referring } = sibling;
    const live: Written[] = [];
    for (const key of referring ?? readings?.keys() ?? []) {
      const object = readings?.get(key)?.object;
      if (object === undefined || cases.has(key) || !isOfSibling(object, sibling)) continue;
      live.push({ id: idOf(object), body: withoutForeignOrder(object, rules) });
    }
    if (live.length === 0) return [];
    const input = { manifests: desired.manifests, associations };
    return [...findLiveEdges(live, input), ...findDroppedEdges(live, input)];
  });
}

/** The edges of annotations that Git may not have any more. */
function findDroppedEdges(written: readonly Written[], input: GraphInput): readonly Edge[] {
  const annotated = written.filter(({ body }) => annotationOf(body, CONTROL_KEYS.after));
  if (annotated.length === 0) return [];
  const set = indexManifests(input);
  return annotated.flatMap(
    ({ id, body }) => findAfterEdges({ id, body, where: objectKey(id) }, set).edges,
  );
}

/**
 * Edges of live objects that are nobody's whom this process knows: made by hand, by another agent, or by another replica of this one.
 * Their references count whoever wrote them, their `lockstep.dev/after` where it came from somebody's Git.
 */
function findOutsiderEdges(world: World): readonly Edge[] {
  const { cases, look } = world;
  const { dependents, desired, rules, siblings } = look;
  const seen = world.select(selectUnmanaged).values();
  const found = [...dependents.values()]
    .flatMap(({ objects }) => objects)
    .filter((object) => {
      const item = cases.get(objectKey(idOf(object)));
      // This list is the only source for the live references of an unreadable object.
      return item === undefined || item.sighting?.kind === "unreadable";
    });
  const outsiders = [...seen, ...found];
  if (outsiders.length === 0) return [];
  const { manifests } = desired;
  const ofSiblings = siblings.flatMap((sibling) => {
    const theirs = outsiders.filter((object) => isOfSibling(object, sibling));
    return edgesOf(theirs, { manifests, associations: sibling.associations });
  });
  return [...edgesOf(outsiders, { manifests, associations: rules.associations }), ...ofSiblings];
}

function edgesOf(objects: readonly JsonObject[], input: GraphInput): readonly Edge[] {
  const written = objects.map((body) => ({ id: idOf(body), body }));
  const references = findLiveEdges(written, input);
  const ordered = written.filter(({ body }) => isOrderApplied(body));
  if (ordered.length === 0) return references;
  const set = indexManifests(input);
  const orders = ordered.map(({ id, body }) =>
    findAfterEdges({ id, body, where: objectKey(id) }, set),
  );
  const after = orders.flatMap(({ edges }) => edges);
  const replaced = new Set([...after, ...orders.flatMap(({ off }) => off)].map(pairOf));
  return [...references.filter((edge) => !replaced.has(pairOf(edge))), ...after];
}

/** Whether an applier that made the object a member of its set says its order, too: what people write there counts nowhere. */
function isOrderApplied(object: JsonObject): boolean {
  if (annotationOf(object, CONTROL_KEYS.after) === undefined) return false;
  return findOwners(object, ORDER_PATH).some(
    ({ operation, subresource, fields }) =>
      operation === "Apply" && subresource === "" && hasPath(fields, MEMBER_PATH),
  );
}

const ORDER_PATH = metadataPath("annotations", CONTROL_KEYS.after);

/**
 * A live object as it counts for the order of deletes. Annotations of the order are read from Git only: what our own Apply entry owns
 * of them was there once. What somebody else wrote would hold its target for ever, or every delete where it cannot be read: of what
 * Git dropped nobody takes it back.
 */
export function withoutForeignOrder(
  live: JsonObject,
  of: { readonly manager: string; readonly renamedFrom: readonly string[] },
): JsonObject {
  const metadata = objectAt(live, "metadata") ?? {};
  const annotations = objectAt(metadata, "annotations") ?? {};
  const orders = Object.keys(annotations).filter(isOrderKey);
  if (orders.length === 0) return live;
  const names = [of.manager, ...of.renamedFrom];
  function isOurs(key: string): boolean {
    const owners = findOwners(live, metadataPath("annotations", key));
    return owners.some((entry) => names.some((name) => isOwnEntry(entry, name)));
  }
  const foreign = new Set(orders.filter((key) => !isOurs(key)));
  if (foreign.size === 0) return live;
  const kept = Object.entries(annotations).filter(([key]) => !foreign.has(key));
  return { ...live, metadata: { ...metadata, annotations: Object.fromEntries(kept) } };
}

const WAVE_KEY = "argocd.argoproj.io/sync-wave";
const GROUP_PREFIX = "kapp.k14s.io/";

/**
 * Waves, groups and labels of pods say what comes first, not what anybody needs: what stays is not in the way of what goes. A workload
 * with another name takes the place of one that a budget selects.
 */
export function isOrderOnly(edge: Edge): boolean {
  const { origin } = edge;
  return (
    origin === `annotation:${WAVE_KEY}` ||
    origin.startsWith(`annotation:${GROUP_PREFIX}`) ||
    isFoundByLabels(edge) ||
    isPodSetup(edge)
  );
}
