import pLimit from "p-limit";
import { mayReadStack } from "../../../core/config/access/policy.ts";
import { uniqueBy } from "../../../core/model/base/collections.ts";
import { CONTROL_KEYS } from "../../../core/model/base/control-keys.ts";
import { ClusterError } from "../../../core/model/base/errors.ts";
import type { JsonObject } from "../../../core/model/object/json.ts";
import { mayDeclareVersion, WORKLOAD_KINDS } from "../../../core/model/object/kind-family.ts";
import { idOf, labelOf } from "../../../core/model/object/live-object.ts";
import {
  apiVersionOf,
  kindKey,
  type ObjectId,
  type ObjectKey,
  objectKey,
  parseKind,
} from "../../../core/model/object/object-id.ts";
import type { FoundDependents, UnlistedKind } from "../../../core/plan/model/snapshot.ts";
import { findLockstepDependentKinds } from "../../../core/rollout/graph/associations/association-index.ts";
import { APPLY_SET_KEYS, type ApplySetScope } from "../../../core/state/inventory/apply-set.ts";
import { applySetToolOf, readStoredState } from "../../../core/state/objects/state-config-map.ts";
import type { Announcer } from "../../apply/announcer.ts";
import type { ScopedCluster } from "../../runtime/access/scoped-cluster.ts";
import { memberLabelSelector } from "../../runtime/selections.ts";
import type { StackSetup } from "../../runtime/setup.ts";
import type { StateStore } from "../../state/store.ts";

/** The maximum number of objects of one kind. A longer list counts as failed. */
const OBJECTS_MAX = 20_000;

/** One kind to list. */
interface Search {
  readonly cluster: ScopedCluster;
  readonly kind: string;
  readonly labelSelector: string;
  /**
   * If set, a forbidden cluster-wide list does not hold the downgrade. Instead, these namespaces
   * and the stack's own are searched, where permitted.
   */
  readonly fallbackNamespaces?: readonly string[];
}

interface Deps {
  readonly state: Pick<StateStore, "applySetIds" | "current">;
  readonly announcer: Pick<Announcer, "others">;
}

/**
 * Finds the objects that may depend on targets whose version is about to go down: objects of the kinds that
 * can refer to a target, and members of other stacks, which may have a `lockstep.dev/after` annotation.
 */
export async function searchDependents(
  setup: StackSetup,
  deps: Deps,
  targets: readonly ObjectId[],
): Promise<ReadonlyMap<ObjectKey, FoundDependents>> {
  const { cluster } = setup.ports;
  const limit = pLimit(setup.concurrency);
  async function run(searches: readonly Search[]): Promise<FoundDependents> {
    return mergeResults(await limit.map(searches, runSearch));
  }
  const kinds = [...new Set(targets.map(kindKey))];
  const memberSearches = await findMemberSearches(setup, deps, kinds);
  const members = await run(memberSearches.searches);
  const otherStackMembers = members.objects.filter(
    (each) => !deps.state.applySetIds.includes(labelOf(each, CONTROL_KEYS.partOf) ?? ""),
  );
  const byKind = new Map<string, FoundDependents>();
  for (const targetKind of kinds) {
    const referringKinds = findLockstepDependentKinds(targetKind, setup.rules.associations);
    const referringObjects = await run(
      referringKinds.map((kind) => ({ cluster, kind, labelSelector: "" })),
    );
    const listFailures = [...memberSearches.listFailures, ...members.listFailed];
    byKind.set(
      targetKind,
      mergeResults([referringObjects, { objects: otherStackMembers, listFailed: listFailures }]),
    );
  }
  return new Map(targets.map((id) => [objectKey(id), byKind.get(kindKey(id)) ?? mergeResults([])]));
}

interface MemberSearches {
  readonly searches: readonly Search[];
  /** The error from reading the state ConfigMaps, if any. A forbidden list is not an error. */
  readonly listFailures: readonly UnlistedKind[];
}

/**
 * Plans the searches for members of other stacks. Each stack records its kinds in its state
 * ConfigMap. For this agent's stacks, that ConfigMap is read by name, because the generated RBAC
 * roles cannot list ConfigMaps cluster-wide. Other Lockstep installations can only be found by such
 * a list. If it is forbidden, the workload kinds and this stack's own kinds are searched instead.
 */
async function findMemberSearches(
  setup: StackSetup,
  { announcer, state }: Deps,
  targetKinds: readonly string[],
): Promise<MemberSearches> {
  const { cluster } = setup.ports;
  const labelSelector = CONTROL_KEYS.partOf;
  function mayHaveVersion(kind: string): boolean {
    return mayDeclareVersion(kind) || setup.rules.versionPaths.has(kind);
  }
  try {
    const visibleStacks = setup
      .overlappingStacks()
      .filter((other) => mayReadStack(setup.config, other));
    const { objects: stateConfigMaps, isComplete } = await cluster.listPermitted({
      apiVersion: "v1",
      kind: "ConfigMap",
      namespace: "",
      name: "",
      labelSelector: APPLY_SET_KEYS.id,
    });
    const knownApplySetIds = new Set([
      ...state.applySetIds,
      ...visibleStacks.map((other) => setup.idsOf(other).applySetId),
    ]);
    // Only Lockstep reads `lockstep.dev/after`, so the ApplySets of other tools are ignored.
    const otherInstallationKinds = stateConfigMaps
      .filter((each) => applySetToolOf(each) === "lockstep")
      .filter((each) => !knownApplySetIds.has(labelOf(each, APPLY_SET_KEYS.id) ?? ""))
      .flatMap((each) => readStoredState(each).scope.kinds);
    const fallbackKinds = [...WORKLOAD_KINDS, ...(state.current?.content.scope.kinds ?? [])];
    const searches: Search[] = [
      ...new Set(
        isComplete ? otherInstallationKinds : [...otherInstallationKinds, ...fallbackKinds],
      ),
    ]
      .filter(mayHaveVersion)
      .map((kind) => ({
        cluster,
        kind,
        labelSelector,
        ...(!isComplete && { fallbackNamespaces: [] }),
      }));
    const otherStackSearches = await pLimit(setup.concurrency).map(visibleStacks, async (other) => {
      const { stateId, applySetId, earlierApplySetIds } = setup.idsOf(other);
      const scope = announcer.others.scopeOf(other.name) ?? (await readScope(stateId, setup));
      const referringKinds = targetKinds.flatMap((each) =>
        findLockstepDependentKinds(each, other.associations).filter((kind) =>
          scope.kinds.includes(kind),
        ),
      );
      const otherCluster = setup.clusterFor(other);
      return [...new Set([...scope.kinds.filter(mayHaveVersion), ...referringKinds])].map(
        (kind) => ({
          cluster: otherCluster,
          kind,
          labelSelector: memberLabelSelector(applySetId, ...earlierApplySetIds),
          fallbackNamespaces: scope.namespaces,
        }),
      );
    });
    return { searches: [...searches, ...otherStackSearches.flat()], listFailures: [] };
  } catch (error) {
    if (!(error instanceof ClusterError)) throw error;
    return { searches: [], listFailures: [listFailureOf("ConfigMap", error)] };
  }
}

/**
 * Reads the kinds and namespaces in a stack's inventory. Without one, assumes the workload kinds.
 * @throws {ClusterError}
 */
async function readScope(stateId: ObjectId, { ports }: StackSetup): Promise<ApplySetScope> {
  const observation = await ports.agentCluster.read({ id: stateId, apiVersion: "v1" });
  return observation.kind === "present"
    ? readStoredState(observation.object).scope
    : { kinds: WORKLOAD_KINDS, namespaces: [] };
}

/** Lists the objects of one search. A kind that is not served has none. */
async function runSearch(search: Search): Promise<FoundDependents> {
  const { cluster, labelSelector, fallbackNamespaces } = search;
  const groupKind = parseKind(search.kind);
  try {
    const servedKind = await cluster.findKind(groupKind);
    if (servedKind === undefined) return mergeResults([]);
    const apiVersion = apiVersionOf(servedKind);
    const selection = { apiVersion, kind: groupKind.kind, namespace: "", name: "", labelSelector };
    const objects =
      fallbackNamespaces === undefined
        ? await cluster.list(selection)
        : (await cluster.listPermitted(selection, fallbackNamespaces)).objects;
    if (objects.length <= OBJECTS_MAX) return { objects, listFailed: [] };
    const reason = `there are more than ${OBJECTS_MAX}`;
    return { objects: [], listFailed: [{ ...groupKind, reason, isForbidden: false }] };
  } catch (error) {
    if (!(error instanceof ClusterError)) throw error;
    if (error.code === "unknown-kind") return mergeResults([]);
    return { objects: [], listFailed: [listFailureOf(search.kind, error)] };
  }
}

function listFailureOf(
  kind: string,
  { message, code, isPolicyDenial }: ClusterError,
): UnlistedKind {
  return {
    ...parseKind(kind),
    reason: message,
    isForbidden: code === "forbidden",
    ...(isPolicyDenial && { isPolicyDenial }),
  };
}

/** Merges search results and removes duplicates. */
function mergeResults(results: readonly FoundDependents[]): FoundDependents {
  const objects: readonly JsonObject[] = results.flatMap((each) => each.objects);
  return {
    objects: uniqueBy(objects, (each) => objectKey(idOf(each))),
    listFailed: uniqueBy(
      results.flatMap((each) => each.listFailed),
      kindKey,
    ),
  };
}
