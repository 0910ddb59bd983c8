import { mayReadStack } from "../../core/config/access/policy.ts";
import { rootNameOf, type StackConfig } from "../../core/config/agent-config.ts";
import { environmentKeyOf } from "../../core/config/environments/settings.ts";
import { CONTROL_KEYS } from "../../core/model/base/control-keys.ts";
import { createdAt, idOf, labelOf } from "../../core/model/object/live-object.ts";
import { type ObjectId, objectKey } from "../../core/model/object/object-id.ts";
import { keysOf, type StackWait } from "../../core/plan/model/snapshot.ts";
import {
  findLeftData,
  isSameApplication,
  listDataManifests,
} from "../../core/plan/prune/probable-move.ts";
import { createStackWait } from "../../core/plan/stacks/stack-wait.ts";
import { PRUNE_TRAILER } from "../../core/state/objects/state-config-map.ts";
import { readRecordedChild } from "../../core/state/records/child-record.ts";
import { readObjectIds } from "./predecessors.ts";
import type { StackLookup } from "./removal-holds.ts";
import { orphansOf } from "./running-stack.ts";

type LeftData = ReturnType<typeof findLeftData>[number];
export type NewData = Parameters<typeof findLeftData>[1];

/** The children of one push do not all start in the same second. */
const SAME_PUSH_MS = 5_000;

/**
 * What holds a new child that would start with empty copies of another stack's data, as after a folder
 * is renamed. It ends when the child takes over the old objects, or their prune is confirmed.
 *
 * @param isStarting Whether to wait also for a stack that has a namesake and may still drop it.
 */
export function findMoveWaits(
  child: StackConfig,
  isStarting: boolean,
  lookup: StackLookup,
): readonly StackWait[] {
  const data = findNewData(child, lookup);
  if (data === undefined) return [];
  const root = rootNameOf(child);
  const { byName } = lookup.tree();
  // After a restart, a removed child is only known from its state until its parent has started.
  const unknown = [...lookup.recordedNames()].filter(
    (name) =>
      !byName.has(name) && readRecordedChild(lookup.stateConfigMapOf(name) ?? {})?.root === root,
  );
  const related = (lookup.index().byRoot.get(root) ?? []).filter((each) => mayMove(each, child));
  return [...related.map(({ name }) => name), ...unknown].flatMap((name) => {
    const old = byName.get(name);
    const left = old && findProbableMove(old, child, lookup);
    if (old !== undefined && left !== undefined) {
      const above = byName.get(child.parent?.name ?? "");
      return createStackWait(name, "ProbableMove", explainMove(old, child, left, above));
    }
    const state = lookup.stateConfigMapOf(name);
    if (state === undefined || !isUndecided(old, isStarting, lookup)) return [];
    const items = lookup.memos.call(readObjectIds, state);
    return findLeftData({ name: old?.helm.releaseName ?? name, items }, data).length === 0
      ? []
      : createStackWait(name, "NotObserved", "it has data that may be moving to this stack");
  });
}

/** An orphan of `old` whose data `child` would not get. Not if it is confirmed, or has a likelier successor. */
export function findProbableMove(
  old: StackConfig,
  child: StackConfig,
  lookup: StackLookup,
): LeftData | undefined {
  const from = lookup.running(old.name);
  const orphans = { name: old.helm.releaseName, items: orphansOf(from) };
  if (orphans.items.length === 0) return undefined;
  const ids = { ...orphans, items: orphans.items.map(idOf) };
  const family = lookup.index().byRoot.get(rootNameOf(old)) ?? [];
  function isInGit(id: ObjectId): boolean {
    return family.some(({ name }) => {
      const manifests = lookup.running(name)?.source.active?.desired.manifests;
      return manifests !== undefined && lookup.memos.call(keysOf, manifests).has(objectKey(id));
    });
  }
  function match(other: StackConfig) {
    const data = mayMove(old, other) ? findNewData(other, lookup) : undefined;
    const left = data === undefined ? [] : findLeftData(ids, data);
    if (left.length === 0) return undefined;
    const items = lookup.running(other.name)?.source.active?.desired.manifests ?? [];
    const all = { name: other.helm.releaseName, items };
    if (!isSameApplication(orphans, all, old.parent?.isRemoved === true)) return undefined;
    return { left, names: findLeftData(ids, all).length, gapMs: measureGapMs(old, other, lookup) };
  }
  const own = match(child);
  return own?.left.find(({ from: id }) => {
    if (from?.planning.lastPlan?.confirmedKeys.has(objectKey(id)) || isInGit(id)) return false;
    const matches = family.flatMap((each) => match(each) ?? []);
    const rivals = matches.filter(({ left }) => left.some((each) => each.from === id));
    const gapMaxMs = Math.min(...rivals.map(({ gapMs }) => gapMs)) + SAME_PUSH_MS;
    const hasBetter = rivals.some(({ gapMs, names }) => gapMs <= gapMaxMs && names > own.names);
    return own.gapMs <= gapMaxMs && !hasBetter;
  });
}

/** The time between the commit that dropped the data and the arrival of `child`; 0 if it is unknown. */
function measureGapMs(old: StackConfig, child: StackConfig, lookup: StackLookup): number {
  const [drop, change] = [old, child].map(({ name }) => lookup.running(name)?.source);
  if (drop?.changedBy === undefined || drop.changedBy === change?.changedBy) return 0;
  const addedAt =
    createdAt(lookup.stateConfigMapOf(child.name) ?? {}) || change?.changes.lastChange?.seenAt;
  const gapMs = Date.parse(addedAt ?? "") - Date.parse(drop.changes.lastChange?.seenAt ?? "") || 0;
  // A stack that is still in Git may have dropped the data before its last change.
  return old.parent?.isRemoved === true ? Math.abs(gapMs) : Math.max(0, gapMs);
}

export function mayMove(old: StackConfig, child: StackConfig): boolean {
  return (
    old.name !== child.name &&
    environmentKeyOf(old) === environmentKeyOf(child) &&
    mayReadStack(child, old)
  );
}

/** The manifests with data of a child that has applied nothing yet; `undefined` if there are none. */
export function findNewData(
  { helm, name, parent }: StackConfig,
  lookup: StackLookup,
): NewData | undefined {
  const stack = lookup.running(name);
  const manifests = stack?.source.active?.desired.manifests;
  if (parent === undefined || stack === undefined || manifests === undefined) return undefined;
  for (const { object } of stack.cache.rollouts?.values() ?? []) {
    if (labelOf(object, CONTROL_KEYS.stack) === name) return undefined;
  }
  const items = lookup.memos.call(listDataManifests, manifests, stack.setup.rules);
  return items.length === 0 ? undefined : { name: helm.releaseName, items };
}

/** Whether the stack is yet to plan its family's newest commit. Only a removed one is awaited without limit. */
function isUndecided(
  config: StackConfig | undefined,
  isStarting: boolean,
  lookup: StackLookup,
): boolean {
  const stack = config && lookup.running(config.name);
  if (config?.parent?.isRemoved === true) return stack?.planning.lastPlan?.isRemoval !== true;
  return isStarting && (config === undefined || isAboutToPlan(config, lookup));
}

function isAboutToPlan({ name, parent }: StackConfig, lookup: StackLookup): boolean {
  const stack = lookup.running(name);
  if (stack === undefined) return true;
  const { target, tip } = stack.source;
  if (target.state === "failed") return false;
  if (stack.planning.lastPlan?.revision !== target.commit) return true;
  const above = parent?.sharesCommit === true ? lookup.tree().byName.get(parent.name) : undefined;
  if (above === undefined || lookup.running(above.name)?.source.target.state === "failed") {
    return false;
  }
  return lookup.feedOf(above.name)?.isCurrent(name, tip) !== true || isAboutToPlan(above, lookup);
}

/** @param above The child's parent. */
export function explainMove(
  old: StackConfig,
  child: StackConfig,
  { from, to }: LeftData,
  above: StackConfig | undefined,
): string {
  const namespace = from.namespace === to.id.namespace ? old.namespace : from.namespace;
  const { releaseName } = old.helm;
  const needsRelease = to.rendering?.isInRelease === true && releaseName !== child.helm.releaseName;
  const rename = needsRelease || from.name === to.id.name ? "" : "restore its name, and ";
  const settings = { namespace, ...(needsRelease && { helm: { releaseName } }) };
  return [
    `${objectKey(to.id)} would start without the data of ${objectKey(from)} in stack ${old.name}`,
    `To keep the data, ${rename}${adviseDeclaring(child, settings, above)}`,
    `To start empty, confirm the prune with the commit trailer "${PRUNE_TRAILER}: ${old.name}"`,
  ].join(". ");
}

/** A folder needs a new Stack document. Any other child has a declaration to change. */
function adviseDeclaring(
  { name, parent, source: { path } }: StackConfig,
  settings: { readonly namespace: string; readonly helm?: { readonly releaseName: string } },
  above: StackConfig | undefined,
): string {
  if (above === undefined || parent?.file !== path) {
    const release = settings.helm ? ` and the Helm release name ${settings.helm.releaseName}` : "";
    return `declare it with the namespace ${settings.namespace}${release} in ${parent?.file}`;
  }
  const spec = { source: { path }, ...settings };
  const document = { apiVersion: "lockstep.dev/v1", kind: "Stack", metadata: { name }, spec };
  const advice = `commit this document to the folder ${above.source.path}: ${JSON.stringify(document)}`;
  return above.children?.from.includes("lockstep") === true
    ? advice
    : `add lockstep to children.from of stack ${above.name}, and ${advice}`;
}
