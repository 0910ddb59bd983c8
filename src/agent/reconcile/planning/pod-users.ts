import { ClusterError } from "../../../core/model/base/errors.ts";
import type { JsonObject } from "../../../core/model/object/json.ts";
import { POD_CONTROLLERS } from "../../../core/model/object/kind-family.ts";
import { isTerminating, uidOf } from "../../../core/model/object/live-object.ts";
import { type ObjectKey, objectKey } from "../../../core/model/object/object-id.ts";
import type { Plan, Query } from "../../../core/plan/model/plan.ts";
import type { ListedPods, PodUser } from "../../../core/plan/model/snapshot.ts";
import { POD_USE_RECHECK_MS } from "../../../core/plan/prune/pod-use.ts";
import { isPodFinished } from "../../../core/rollout/pods/owned-pods.ts";
import type { ClusterPort } from "../../../ports/cluster-port.ts";
import type { Watches } from "../../cache/watches.ts";
import { kindAndNamespaceOf, podSelection } from "../../runtime/selections.ts";

/** Lists the pods of a namespace, followed by the pod controllers that we are permitted to list. */
export async function listPodsAndControllers(
  { key, podsOnlyIn }: Extract<Query, { readonly type: "pods" }>,
  cluster: ClusterPort,
): Promise<ListedPods> {
  const selection = podSelection("Pod", podsOnlyIn ?? key);
  try {
    if (podsOnlyIn !== undefined) return await cluster.list(selection);
    // List controllers first, so that a pod that is created in between appears in the pod list.
    const controllers = await Promise.all(
      POD_CONTROLLERS.map(async (kind) =>
        cluster.list({ ...selection, ...kind }).catch(emptyIfForbidden),
      ),
    );
    return [...(await cluster.list(selection)), ...controllers.flat()];
  } catch (error) {
    if (!(error instanceof ClusterError)) throw error;
    return error.code === "forbidden" ? "forbidden" : "unreadable";
  }
}

function emptyIfForbidden(error: unknown): readonly JsonObject[] {
  if (error instanceof ClusterError && error.code === "forbidden") return [];
  throw error;
}

/**
 * Caches the pod or controller that still uses each orphan and so blocks its prune. This avoids
 * listing the namespace in every pass.
 */
export class PodUsers {
  #blockers = new Map<ObjectKey, { readonly user: PodUser; readonly listedAtMs: number }>();

  update({ orphans }: Plan, nowMs: number): void {
    const previous = this.#blockers;
    this.#blockers = new Map();
    for (const { ref, user } of orphans) {
      if (user === undefined) continue;
      const key = objectKey(ref.id);
      this.#blockers.set(key, { user, listedAtMs: previous.get(key)?.listedAtMs ?? nowMs });
    }
  }

  /**
   * Drops outdated entries and returns the rest. A watched pod is kept until it finishes or starts
   * terminating. Any other entry expires after a short time, or when the stack changes.
   */
  read(watches: Watches, hasStackChanged: boolean, nowMs: number): ReadonlyMap<ObjectKey, PodUser> {
    for (const [key, { user, listedAtMs }] of this.#blockers) {
      const { kind, namespace } = kindAndNamespaceOf(user.key);
      const watch = kind === "Pod" ? watches.stateOf(podSelection(kind, namespace)) : undefined;
      const isStillValid =
        watch?.kind === "synced"
          ? isActivePod(watch.objects.get(user.key), user.uid)
          : !hasStackChanged && nowMs - listedAtMs < POD_USE_RECHECK_MS;
      if (!isStillValid) this.#blockers.delete(key);
    }
    return new Map([...this.#blockers].map(([key, { user }]) => [key, user]));
  }
}

function isActivePod(pod: JsonObject | undefined, uid: string): boolean {
  return pod !== undefined && uidOf(pod) === uid && !isPodFinished(pod) && !isTerminating(pod);
}
