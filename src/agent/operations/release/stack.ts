import { CONTROL_KEYS } from "../../../core/model/base/control-keys.ts";
import type { JsonObject } from "../../../core/model/object/json.ts";
import { labelOf } from "../../../core/model/object/live-object.ts";
import { type ObjectRef, parseKind } from "../../../core/model/object/object-id.ts";
import { ANY_KIND } from "../../../core/plan/inventory/apply-set.ts";
import { readStoredState } from "../../../core/plan/inventory/state-config-map.ts";
import type { ReleasedObject } from "../../../core/report/documents/release-document.ts";
import { listMembers } from "../../cache/member-kinds.ts";
import { failedRelease, releaseObject } from "./object.ts";
import { deleteStackState, readStateConfigMaps, type StackToRelease } from "./state.ts";

/** The result of releasing a stack. */
export interface ReleaseResult {
  readonly objects: readonly ReleasedObject[];
  /**
   * Whether there may be more members, because a kind could not be listed or a state ConfigMap
   * could not be read.
   */
  readonly isUnknown: boolean;
}

/**
 * Releases every member of a stack, and then deletes its state and Leases. If anything fails, the
 * state is kept, because it records where members may be.
 * @throws {ClusterError} if the state ConfigMap cannot be read, or belongs to another tool.
 */
export async function releaseStack(
  stack: StackToRelease,
  {
    isDryRun,
    beforeEach,
  }: { readonly isDryRun: boolean; readonly beforeEach: () => Promise<void> },
): Promise<ReleaseResult> {
  const found = await findMembers(stack);
  const results: ReleasedObject[] = [...found.listFailed];
  for (const ref of found.refs) {
    await beforeEach();
    results.push(await releaseObject(ref, { ...stack.ports, ...ownershipOf(stack), isDryRun }));
  }
  const isComplete = results.every(({ outcome }) => outcome !== "refused");
  const isUnknown = found.listFailed.length > 0;
  if (!isComplete || isDryRun) return { objects: results, isUnknown };
  await beforeEach();
  return { objects: [...results, ...(await deleteStackState(stack))], isUnknown };
}

/**
 * The options that limit a release to this stack's objects, including those whose labels were
 * removed.
 */
export function ownershipOf(
  stack: StackToRelease,
): Pick<Parameters<typeof releaseObject>[1], "managers" | "isOurs"> {
  return {
    managers: [stack.manager, ...stack.renamedFrom],
    isOurs: (live) => belongsToStack(live, stack),
  };
}

function belongsToStack(live: JsonObject, { applySetId, earlierSets }: StackToRelease): boolean {
  const set = labelOf(live, CONTROL_KEYS.partOf);
  return set === undefined || set === applySetId || earlierSets.has(set);
}

interface Members {
  readonly refs: readonly ObjectRef[];
  readonly listFailed: readonly ReleasedObject[];
}

async function findMembers(stack: StackToRelease): Promise<Members> {
  const refs: ObjectRef[] = [];
  const { parents: stateConfigMaps, listFailed: readFailures } = await readStateConfigMaps(stack);
  const listFailures: ReleasedObject[] = [...readFailures];
  stack.ports.cluster.setRecorded(
    stateConfigMaps.flatMap((live) => readStoredState(live).scope.namespaces),
  );
  for (const kind of await findKinds(stack, stateConfigMaps)) {
    try {
      refs.push(...(await listMembers(stack.ports.cluster, stack, kind)));
    } catch (error) {
      listFailures.push(failedRelease(kind, error));
    }
  }
  return { refs, listFailed: listFailures };
}

/**
 * The kinds in the inventory. If the inventory is missing or has a wildcard, the cluster is
 * searched for kinds with members.
 */
async function findKinds(
  stack: StackToRelease,
  stateConfigMaps: readonly JsonObject[],
): Promise<readonly string[]> {
  const { cluster } = stack.ports;
  const named = stateConfigMaps.flatMap((live) => readStoredState(live).scope.kinds);
  const isComplete =
    stateConfigMaps.length > 0 && !named.some((kind) => parseKind(kind).kind === ANY_KIND);
  if (isComplete) return [...new Set(named)].toSorted();
  const sets = [stack.applySetId, ...stack.earlierSets];
  const label = `${CONTROL_KEYS.partOf} in (${sets.join(",")})`;
  const { kinds, unanswered } = await cluster.findKindsOf(label);
  return [...kinds, ...unanswered];
}
