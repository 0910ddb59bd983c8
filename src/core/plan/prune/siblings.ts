import type { Memos } from "../../base/memoize.ts";
import { resolveCatalogue } from "../../graph/associations/catalogue.ts";
import { findEdges } from "../../graph/edges.ts";
import { type GraphObject, indexObjects } from "../../graph/model/object-set.ts";
import type { JsonObject } from "../../object/json.ts";
import { isBuiltInKind, workloadFamilyOf } from "../../object/kind-family.ts";
import { idOf } from "../../object/live-object.ts";
import { type ObjectKey, objectKey } from "../../object/object-id.ts";
import { assessHealth } from "../../rollout/health/health.ts";
import { mayRunOlderSpec } from "../../rollout/pods/revisions.ts";
import type { RolloutReading } from "../../rollout/reading.ts";
import { isOrderOnly } from "../context/live-edges.ts";
import type { World } from "../context/world.ts";
import { isOfSibling, type Sibling } from "../model/look.ts";
import type { Orphan } from "./dependents.ts";
import { USED_BY_PODS } from "./pod-use.ts";

/** A live object of another stack that uses an orphan, or may do so. */
export interface SiblingUse {
  readonly target: ObjectKey;
  readonly by: ObjectKey;
  readonly stack: string;
  /** What the orphan waits for. */
  readonly reason: string;
}

/**
 * Who of the other stacks uses the orphans, by what their last looks saw. One commit may drop an object here and its use there; until
 * that is rolled out there, it is in use.
 */
export function findSiblingUse(
  { look, cases }: World,
  orphans: ReadonlyMap<ObjectKey, Orphan>,
): readonly SiblingUse[] {
  return look.siblings.flatMap((sibling) => {
    const live = [...(sibling.readings ?? [])].filter(
      ([key, { object }]) => isOfSibling(object, sibling) && !orphans.has(key) && !cases.has(key),
    );
    if (live.length === 0) return [];
    const readings = live.map(([, reading]) => reading);
    const named = findNamed(sibling, readings, orphans);
    const known = new Set(named.map(pairOf));
    const running = findRunning(sibling, readings, orphans, look.memos);
    return [...named, ...running.filter((each) => !known.has(pairOf(each)))];
  });
}

function pairOf({ target, by }: SiblingUse): string {
  return `${target}\n${by}`;
}

function findNamed(
  { name, associations }: Sibling,
  readings: readonly RolloutReading[],
  orphans: ReadonlyMap<ObjectKey, Orphan>,
): readonly SiblingUse[] {
  const live = readings.map(({ object }) => graphObject(object));
  const gone = [...orphans.values()].map(({ object }) => graphObject(object));
  const { edges } = findEdges(indexObjects([...live, ...gone]), resolveCatalogue(associations));
  return edges.flatMap((edge): SiblingUse[] => {
    const [target, dependent] = [objectKey(edge.target), objectKey(edge.dependent)];
    const isUse = orphans.has(target) && !orphans.has(dependent);
    if (!isUse || edge.informational || isOrderOnly(edge)) return [];
    const reason = `waits for ${dependent} in stack ${name}, which still depends on it (${edge.origin})`;
    return [{ target, by: dependent, stack: name, reason }];
  });
}

function findRunning(
  { name }: Sibling,
  readings: readonly RolloutReading[],
  orphans: ReadonlyMap<ObjectKey, Orphan>,
  memos: Memos,
): readonly SiblingUse[] {
  const used = [...orphans].filter(
    ([, { ref }]) => ref.id.group === "" && USED_BY_PODS.has(ref.id.kind),
  );
  if (used.length === 0) return [];
  const rolling = readings.filter((each) => memos.call(isRolling, each));
  return rolling.flatMap(({ object }) => {
    const id = idOf(object);
    const by = objectKey(id);
    const reason = `waits for ${by} in stack ${name}, which may use it until its rollout completes`;
    return used
      .filter(([, { ref }]) => ref.id.namespace === id.namespace)
      .map(([target]) => ({ target, by, stack: name, reason }));
  });
}

function isRolling(reading: RolloutReading): boolean {
  const { object } = reading;
  const runsPods = workloadFamilyOf(object) !== undefined || !isBuiltInKind(object);
  return runsPods && assessHealth(reading).kind !== "ok" && mayRunOlderSpec(reading);
}

function graphObject(object: JsonObject): GraphObject {
  const id = idOf(object);
  return { id, body: object, where: objectKey(id) };
}
