import { ClusterError } from "../../core/model/base/errors.ts";
import { haveSameItems } from "../../core/model/base/memoize.ts";
import type { JsonObject } from "../../core/model/object/json.ts";
import { isBuiltInKind } from "../../core/model/object/kind-family.ts";
import { idOf, resourceVersionOf, uidOf } from "../../core/model/object/live-object.ts";
import { objectKey } from "../../core/model/object/object-id.ts";
import { findTemplateWorkload } from "../../core/rollout/owned/template-workload.ts";
import { OwnerIndex } from "../../core/rollout/pods/owner-index.ts";
import type { OwnedResources, RolloutStatus } from "../../core/rollout/rollout-status.ts";
import type { ClusterPort, ObjectSelection } from "../../ports/cluster-port.ts";

export interface ListFailure {
  readonly selection: ObjectSelection;
  readonly reason: string;
  readonly isForbidden: boolean;
}

interface ListResult {
  readonly index: OwnerIndex;
  readonly failures: readonly ListFailure[];
}

/**
 * Uses fresh lists, instead of the watches, to find what custom resources own. Resources that
 * are checked together share the lists of their namespace.
 */
export class OwnedLists {
  readonly #cluster: Pick<ClusterPort, "list">;
  readonly #lists = new Map<string, Promise<ListResult>>();

  constructor(cluster: Pick<ClusterPort, "list">) {
    this.#cluster = cluster;
  }

  /**
   * Lists what a custom resource owns.
   * @param object The custom resource, freshly read.
   * @param cachedStatus Its rollout status from before that read.
   */
  async read(
    object: JsonObject,
    selections: readonly ObjectSelection[],
    cachedStatus: RolloutStatus | undefined,
  ): Promise<OwnedResources | undefined> {
    const namespacesKey = [...new Set(selections.map(({ namespace }) => namespace))].join();
    // Reuse the lists only if the resource is unchanged. An operator updates its workloads before
    // its status, so lists that are older than the status could miss that update.
    const isUnchanged =
      cachedStatus && resourceVersionOf(cachedStatus.object) === resourceVersionOf(object);
    const listResult =
      (isUnchanged ? this.#lists.get(namespacesKey) : undefined) ?? this.#list(selections);
    this.#lists.set(namespacesKey, listResult);
    const { index, failures } = await listResult;
    const templateKey = findTemplateWorkload(object);
    const template =
      templateKey && (index.get(templateKey) ?? cachedStatus?.owned?.templateWorkload);
    return toOwnedResources(index.findDescendants(uidOf(object)), failures, template);
  }

  async #list(selections: readonly ObjectSelection[]): Promise<ListResult> {
    const index = new OwnerIndex();
    const failures = await Promise.all(
      selections.map(async (selection): Promise<readonly ListFailure[]> => {
        try {
          for (const each of await this.#cluster.list(selection)) {
            index.set(objectKey(idOf(each)), each);
          }
          return [];
        } catch (error) {
          if (!(error instanceof ClusterError)) throw error;
          if (error.code === "unknown-kind") return [];
          return [{ selection, reason: error.message, isForbidden: error.code === "forbidden" }];
        }
      }),
    );
    return { index, failures: failures.flat() };
  }
}

/**
 * Summarizes what a custom resource owns. Returns `undefined` in the usual case: it is known to own
 * no workloads, and has no template workload.
 */
export function toOwnedResources(
  descendants: readonly JsonObject[],
  failures: readonly ListFailure[],
  templateWorkload: JsonObject | undefined,
): OwnedResources | undefined {
  // Failed lists of custom kinds are ignored, because such a kind may be unrelated to this
  // resource.
  const builtInFailures = failures.filter(({ selection: { apiVersion, kind } }) =>
    isBuiltInKind({ apiVersion, kind }),
  );
  if (descendants.length + builtInFailures.length === 0 && templateWorkload === undefined) {
    return undefined;
  }
  const failedLists = new Set(
    builtInFailures.map(({ selection }) => `${selection.kind} ${selection.namespace}`),
  );
  return {
    objects: descendants.filter((each) => hasVisiblePods(each, failedLists)),
    templateWorkload,
    isPartial: builtInFailures.length > 0,
    unreadable: builtInFailures.find(({ isForbidden }) => !isForbidden)?.reason,
  };
}

/**
 * Whether the workload's pods could be listed. If not, the workload is ignored, because it would never
 * count as rolled out. `failedLists` holds `<kind> <namespace>`.
 */
function hasVisiblePods(object: JsonObject, failedLists: ReadonlySet<string>): boolean {
  const { kind, namespace } = idOf(object);
  return (
    !failedLists.has(`Pod ${namespace}`) &&
    (kind !== "Deployment" || !failedLists.has(`ReplicaSet ${namespace}`))
  );
}

export function isSameOwned(a: OwnedResources | undefined, b: OwnedResources | undefined): boolean {
  return (
    a?.templateWorkload === b?.templateWorkload &&
    a?.isPartial === b?.isPartial &&
    a?.unreadable === b?.unreadable &&
    haveSameItems(a?.objects ?? [], b?.objects ?? [])
  );
}
