import { CONTROL_KEYS } from "../../../core/base/control-keys.ts";
import type { ReleasedObject } from "../../../core/documents/release-document.ts";
import { ANY_KIND } from "../../../core/inventory/apply-set.ts";
import { readParent } from "../../../core/inventory/stack-parent.ts";
import type { JsonObject } from "../../../core/object/json.ts";
import { labelOf } from "../../../core/object/live-object.ts";
import { type ObjectRef, parseKind } from "../../../core/object/object-id.ts";
import { listMembers } from "../../cache/member-kinds.ts";
import { letGo, refusedRelease } from "./object.ts";
import { forgetStack, type LeavingStack, readParents } from "./state.ts";

/** The result of releasing a stack. */
export interface LeftStack {
  readonly objects: readonly ReleasedObject[];
  /**
   * Whether there may be more members, because a kind could not be listed or a state ConfigMap
   * could not be read.
   */
  readonly isUnknown: boolean;
}

/**
 * Releases every member of a stack, and then deletes its state and Leases. After any failure the
 * state stays, because it records where members may be.
 *
 * @throws {ClusterError} if the state ConfigMap cannot be read, or belongs to another tool.
 */
export async function letGoOfStack(
  stack: LeavingStack,
  {
    isDryRun,
    beforeEach,
  }: { readonly isDryRun: boolean; readonly beforeEach: () => Promise<void> },
): Promise<LeftStack> {
  const found = await findMembers(stack);
  const results: ReleasedObject[] = [...found.unlisted];
  for (const ref of found.refs) {
    await beforeEach();
    results.push(await letGo(ref, { ...stack.ports, ...ownersOf(stack), isDryRun }));
  }
  const isWhole = results.every(({ outcome }) => outcome !== "refused");
  const isUnknown = found.unlisted.length > 0;
  if (!isWhole || isDryRun) return { objects: results, isUnknown };
  await beforeEach();
  return { objects: [...results, ...(await forgetStack(stack))], isUnknown };
}

/**
 * The options that limit a release to this stack's objects, including those whose labels were
 * removed.
 */
export function ownersOf(
  stack: LeavingStack,
): Pick<Parameters<typeof letGo>[1], "managers" | "isOurs"> {
  return {
    managers: [stack.manager, ...stack.renamedFrom],
    isOurs: (live) => isOfStack(live, stack),
  };
}

function isOfStack(live: JsonObject, { applySetId, earlierSets }: LeavingStack): boolean {
  const set = labelOf(live, CONTROL_KEYS.partOf);
  return set === undefined || set === applySetId || earlierSets.has(set);
}

interface Members {
  readonly refs: readonly ObjectRef[];
  readonly unlisted: readonly ReleasedObject[];
}

async function findMembers(stack: LeavingStack): Promise<Members> {
  const refs: ObjectRef[] = [];
  const { parents, unseen } = await readParents(stack);
  const unlisted: ReleasedObject[] = [...unseen];
  stack.ports.cluster.setRecorded(parents.flatMap((live) => readParent(live).scope.namespaces));
  for (const kind of await findKinds(stack, parents)) {
    try {
      refs.push(...(await listMembers(stack.ports.cluster, stack, kind)));
    } catch (error) {
      unlisted.push(refusedRelease(kind, error));
    }
  }
  return { refs, unlisted };
}

/**
 * The kinds in the inventory. If there is none, or it has a wildcard, every kind is searched for
 * members.
 */
async function findKinds(
  stack: LeavingStack,
  parents: readonly JsonObject[],
): Promise<readonly string[]> {
  const { cluster } = stack.ports;
  const named = parents.flatMap((live) => readParent(live).scope.kinds);
  const isComplete = parents.length > 0 && !named.some((kind) => parseKind(kind).kind === ANY_KIND);
  if (isComplete) return [...new Set(named)].toSorted();
  const sets = [stack.applySetId, ...stack.earlierSets];
  const label = `${CONTROL_KEYS.partOf} in (${sets.join(",")})`;
  const { kinds, unanswered } = await cluster.findKindsOf(label);
  return [...kinds, ...unanswered];
}
