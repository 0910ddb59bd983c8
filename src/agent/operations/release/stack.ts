import type { Successor } from "../../../core/drift/ownership/handover.ts";
import { CONTROL_KEYS } from "../../../core/model/base/control-keys.ts";
import type { JsonObject } from "../../../core/model/object/json.ts";
import { labelOf } from "../../../core/model/object/live-object.ts";
import {
  apiVersionOf,
  type ObjectId,
  type ObjectRef,
  objectKey,
  parseKind,
} from "../../../core/model/object/object-id.ts";
import type { ReleasedObject } from "../../../core/report/documents/release-document.ts";
import { ANY_KIND } from "../../../core/state/inventory/apply-set.ts";
import { hasInventory, readStoredState } from "../../../core/state/objects/state-config-map.ts";
import { readStatus } from "../../../core/state/records/stored-status.ts";
import { failedRelease, releaseObject } from "../../apply/release.ts";
import { listMembers } from "../../cache/member-kinds.ts";
import {
  deleteStackState,
  readStateConfigMaps,
  readStatusJson,
  type StackToRelease,
} from "./state.ts";

/** The result of releasing a stack. */
export interface ReleaseResult {
  readonly objects: readonly ReleasedObject[];
  /**
   * Whether there may be more members, because a kind could not be listed or a state ConfigMap
   * could not be read.
   */
  readonly mayHaveMoreMembers: boolean;
}

/**
 * Releases every member of a stack, and then deletes the stack's state and Leases. If anything
 * fails, the state is kept, because it records where members may be.
 * @throws {ClusterError} if the state ConfigMap cannot be read, or belongs to another tool.
 */
export async function releaseStack(
  stack: StackToRelease,
  {
    isDryRun,
    keepsState = false,
    beforeEachWrite,
    successors = new Map(),
  }: {
    readonly isDryRun: boolean;
    readonly keepsState?: boolean;
    readonly beforeEachWrite: () => Promise<void>;
    readonly successors?: SuccessorsByStack;
  },
): Promise<ReleaseResult> {
  const members = await findMembers(stack);
  const results: ReleasedObject[] = [...members.listFailures];
  const successorOf = await readSuccessorsOfMembers(stack, successors);
  const options = { ...stack.ports, ...releaseOptionsOf(stack), isDryRun };
  for (const ref of members.refs) {
    await beforeEachWrite();
    results.push(await releaseObject(ref, { ...options, successor: successorOf(ref.id) }));
  }
  await beforeEachWrite();
  if (!isDryRun) results.push(...(await correctDeclaration(stack, successors)));
  // Any failed release has the outcome `refused`.
  const hasNoFailures = results.every(({ outcome }) => outcome !== "refused");
  const mayHaveMoreMembers = members.listFailures.length > 0;
  if (!hasNoFailures || isDryRun || keepsState) return { objects: results, mayHaveMoreMembers };
  await beforeEachWrite();
  return { objects: [...results, ...(await deleteStackState(stack))], mayHaveMoreMembers };
}

/** The objects of Flux or Argo CD that apply the stacks after a release, by stack name. */
export type SuccessorsByStack = ReadonlyMap<string, Successor>;

/**
 * Returns a function that finds the successor of a member. An orphan has none, or a tool would
 * delete what Lockstep has kept. One that is moving gets that of the stack that has it in Git.
 * @throws {ClusterError}
 */
export async function readSuccessorsOfMembers(
  stack: StackToRelease,
  successors: SuccessorsByStack,
): Promise<(id: ObjectId) => Successor | "none" | undefined> {
  const status = readStatus(await readStatusJson(stack));
  const stackNames = new Map(
    status?.orphans.filter(({ hook }) => !hook).map(({ id, movingTo = "" }) => [id, movingTo]),
  );
  return (id) => {
    const name = stackNames.get(objectKey(id)) ?? stack.name;
    return name === "" ? "none" : successors.get(name);
  };
}

/**
 * Makes the marks of the live Kustomization, HelmRelease or Application name its present parent. If
 * it has moved, its earlier parent would delete it, and with it the whole application.
 * @returns the failure, if there is one.
 */
async function correctDeclaration(
  stack: StackToRelease,
  successors: SuccessorsByStack,
): Promise<readonly ReleasedObject[]> {
  const id = successors.get(stack.name)?.owner?.id;
  const successor = successors.get(stack.parent?.name ?? "");
  if (id === undefined || successor === undefined) return [];
  const { agentCluster: cluster, clock } = stack.ports;
  const options = { ...releaseOptionsOf(stack), cluster, clock, isDryRun: false };
  try {
    const served = await cluster.findKind(id);
    if (served === undefined) return [];
    const result = await releaseObject(
      { id, apiVersion: apiVersionOf(served) },
      { ...options, successor: { ...successor, needsMarks: true } },
    );
    return result.outcome === "refused" ? [result] : [];
  } catch (error) {
    return [failedRelease(objectKey(id), error)];
  }
}

/**
 * The options that limit a release to this stack's objects, including those whose labels were
 * removed.
 */
export function releaseOptionsOf(
  stack: StackToRelease,
): Pick<Parameters<typeof releaseObject>[1], "managers" | "belongsToStack"> {
  function belongsToStack(live: JsonObject): boolean {
    const partOf = labelOf(live, CONTROL_KEYS.partOf) ?? stack.applySetId;
    return partOf === stack.applySetId || stack.earlierApplySetIds.has(partOf);
  }
  return { managers: [stack.manager, ...stack.renamedFrom], belongsToStack };
}

interface Members {
  readonly refs: readonly ObjectRef[];
  /** Failed lists of kinds, and failed reads of earlier state ConfigMaps. */
  readonly listFailures: readonly ReleasedObject[];
}

async function findMembers(stack: StackToRelease): Promise<Members> {
  const refs: ObjectRef[] = [];
  const { configMaps: stateConfigMaps, readFailures } = await readStateConfigMaps(stack);
  const listFailures: ReleasedObject[] = [...readFailures];
  stack.ports.cluster.setRecordedNamespaces(
    stateConfigMaps.flatMap((live) => readStoredState(live).scope.namespaces),
  );
  for (const kind of await findKinds(stack, stateConfigMaps)) {
    try {
      refs.push(...(await listMembers(stack.ports.cluster, stack, kind)));
    } catch (error) {
      listFailures.push(failedRelease(kind, error));
    }
  }
  return { refs, listFailures };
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
  const recordedKinds = stateConfigMaps.flatMap((live) => readStoredState(live).scope.kinds);
  const isInventoryComplete =
    stateConfigMaps.length > 0 &&
    stateConfigMaps.every(hasInventory) &&
    !recordedKinds.some((kind) => parseKind(kind).kind === ANY_KIND);
  if (isInventoryComplete) return [...new Set(recordedKinds)].toSorted();
  const applySetIds = [stack.applySetId, ...stack.earlierApplySetIds];
  const labelSelector = `${CONTROL_KEYS.partOf} in (${applySetIds.join(",")})`;
  const { kinds, unavailableKinds } = await cluster.findKindsOf(labelSelector);
  return [...kinds, ...unavailableKinds];
}
