import type { StackSetup } from "../../../agent/runtime/setup.ts";
import type { Declarations } from "../../../core/children/declarations/declarations.ts";
import { findChildrenFromState } from "../../../core/children/recorded.ts";
import { declaresChildren } from "../../../core/children/settings/names.ts";
import { sharesCommitOf } from "../../../core/children/settings/record.ts";
import { buildStackTree } from "../../../core/children/tree.ts";
import type { StackConfig } from "../../../core/config/agent-config.ts";
import { ClusterError } from "../../../core/model/base/errors.ts";
import { Memos } from "../../../core/model/base/memoize.ts";
import type { RollbackDocument } from "../../../core/report/documents/rollback-document.ts";
import type { StoredRollback } from "../../../core/state/holds/stored-rollback.ts";
import { readStoredState } from "../../../core/state/objects/state-config-map.ts";
import { parseRollouts } from "../../../core/state/records/rollout-history.ts";
import { readStatus } from "../../../core/state/records/stored-status.ts";
import { findChildTarget, listUndoneInChild } from "../../../core/state/rollback/child-rollback.ts";
import { reverseVersions } from "../../../core/state/rollback/rollback-target.ts";
import type { StackStatus } from "../../../core/state/status/status-document.ts";
import { type ChildStateConfigMap, listChildStates } from "../../context/children/recorded.ts";
import type { Invocation } from "../../invocation/invocation.ts";
import { describeActiveHooks } from "./output.ts";

export type ChildStates = ReadonlyMap<string, ChildStateConfigMap>;

/** The state ConfigMaps of a stack's descendants. A failure is only logged, because it must not stop a rollback. */
export async function readDescendantStates(
  parent: StackConfig,
  { loaded: { config }, context }: Invocation,
): Promise<ChildStates | undefined> {
  if (!declaresChildren(parent)) return undefined;
  try {
    const states = await listChildStates(config, context);
    const descendants = findChildrenFromState([parent], states, config.agent.namespace);
    return new Map(
      descendants.flatMap(({ name }) => states.get(name) ?? []).map((each) => [each.name, each]),
    );
  } catch (error) {
    if (!(error instanceof ClusterError)) throw error;
    context.log.warn(`cannot list the child stacks: ${error.message}`, { code: error.code });
    return undefined;
  }
}

export function listStatuses(states: ChildStates | undefined): readonly StackStatus[] {
  return [...(states?.values() ?? [])].flatMap(
    ({ live }) => readStatus(readStoredState(live).status) ?? [],
  );
}

/** The children that the rollback's target declares, and whose state was deleted with their revisions. */
export function findRestoredChildren(
  { agentNamespace, config }: Pick<StackSetup, "agentNamespace" | "config">,
  declarations: Declarations | undefined,
  states: ChildStates | undefined,
): Pick<RollbackDocument, "restoredChildren"> {
  if (declarations === undefined || states === undefined) return {};
  const tree = buildStackTree({
    configured: [config],
    agentNamespace,
    memos: new Memos(),
    declarationsOf: ({ name }) => (name === config.name ? declarations : undefined),
  });
  const declared = tree.children.get(config.name)?.stacks ?? [];
  return { restoredChildren: declared.flatMap(({ name }) => (states.has(name) ? [] : name)) };
}

/**
 * The descendants that changed in the rollouts to undo, with the version changes that the rollback makes in each.
 * The parent's `versions` lose those of the descendants that stay.
 */
export function findChildrenToRollBack(
  parent: StackConfig,
  { rollback, target, undone, versions }: RollbackDocument,
  states: ChildStates | undefined,
): Pick<RollbackDocument, "children" | "versions"> {
  if (!declaresChildren(parent)) return { versions };
  if (states === undefined || target === undefined) return { children: [], versions };
  const followers = new Set([parent.name]);
  const stayingIds = new Set<string>();
  // Each state comes after that of its parent.
  const children = [...states.values()].flatMap((state) => {
    const { name, live } = state;
    if (!followers.has(state.parent) || !sharesCommitOf(state)) return [];
    followers.add(name);
    const { rollouts, status } = readStoredState(live);
    const records = parseRollouts(rollouts);
    const undoneRollouts = listUndoneInChild(records, { rollback, target, undone });
    if (undoneRollouts.length === 0) {
      for (const { id } of readStatus(status)?.objects ?? []) stayingIds.add(id);
      return [];
    }
    // The child was created by an undone rollout. The trigger `found` marks a stack that already
    // existed when its history began.
    const isNew = undoneRollouts.some(({ number, trigger }) => number === 1 && trigger !== "found");
    const ownTarget = isNew ? undefined : findChildTarget(records, undoneRollouts, rollback);
    return {
      name,
      versions: reverseVersions(
        ownTarget ? records.slice(0, records.indexOf(ownTarget)) : undoneRollouts,
      ),
      ...(isNew && { isNew }),
      ...describeActiveHooks(readStatus(status)),
    };
  });
  return { children, versions: versions.filter(({ id }) => !stayingIds.has(id)) };
}

/** The rollout that each of the document's children returns to, and those of the parents in between. */
export function findChildRollbacks(
  { children = [], rollback, target, undone }: RollbackDocument,
  states: ChildStates | undefined,
): ReadonlyMap<string, StoredRollback> {
  const rollbacks = new Map<string, StoredRollback>();
  const names = new Set(children.flatMap(({ name, isNew }) => (isNew ? [] : name)));
  for (const name of names) {
    const state = states?.get(name);
    if (state === undefined || target === undefined) continue;
    names.add(state.parent);
    const records = parseRollouts(readStoredState(state.live).rollouts);
    const { commit = target.commit, inputs } =
      findChildTarget(
        records,
        listUndoneInChild(records, { rollback, target, undone }),
        rollback,
      ) ?? {};
    const { allowsDowngrade, from, reason, since } = rollback;
    rollbacks.set(name, {
      from,
      reason,
      since,
      to: commit,
      ...(allowsDowngrade && { allowsDowngrade }),
      ...(inputs !== undefined && { toInputs: inputs }),
    });
  }
  return rollbacks;
}

const KEEPING_CHILDREN_MAX = 5;

/** The statuses of the first descendants that warn of an object that this rollback has left as it is. */
export function listKeepingChildren(
  { since }: Pick<StoredRollback, "since">,
  statuses: readonly StackStatus[],
): readonly StackStatus[] {
  return statuses
    .filter(
      ({ lints, objects, rollback }) =>
        rollback?.since === since &&
        objects.some(
          ({ id, mode }) => mode === "create-only" && lints.some(({ where }) => where === id),
        ),
    )
    .slice(0, KEEPING_CHILDREN_MAX);
}
