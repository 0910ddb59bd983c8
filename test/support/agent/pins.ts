import { objectAt, textAt } from "../../../src/core/model/object/json.ts";
import { parseRollouts } from "../../../src/core/state/records/rollout-history.ts";
import { keyFrom } from "../plan/snapshot-builder.ts";
import type { FakeCluster } from "./fake-cluster.ts";
import { applyObject } from "./server-side-apply.ts";

/** The value of a key in a stack's state ConfigMap. Empty if it is absent. */
export function stateText(cluster: FakeCluster, stack: string, key: string): string {
  const live = cluster.objects.get(keyFrom(`ConfigMap/agents/lockstep-${stack}`));
  return textAt(live, "data", key) ?? "";
}

/** Sets a key of a stack's state ConfigMap, as a `lockstep` command would. */
export function setStateText(cluster: FakeCluster, stack: string, key: string, text: string): void {
  const live = cluster.objects.get(keyFrom(`ConfigMap/agents/lockstep-${stack}`));
  const { labels = {}, annotations = {}, name = "" } = objectAt(live, "metadata") ?? {};
  const metadata = { name, namespace: "agents", labels, annotations };
  const data = { ...objectAt(live, "data"), [key]: text };
  cluster.put(applyObject(live, { ...live, metadata, data }));
}

/** Requests a rollback from the stack's newest rollout to the one before it. */
export function requestRollback(
  cluster: FakeCluster,
  stack: string,
  nowMs: number,
  fields = {},
): void {
  const [from, to] = parseRollouts(stateText(cluster, stack, "rollouts"));
  if (from === undefined || to === undefined) throw new Error(`${stack} has no two rollouts`);
  const rollback = {
    to: to.commit,
    toInputs: to.inputs,
    from: from.commit,
    fromInputs: from.inputs,
    since: new Date(nowMs).toISOString(),
    reason: "INC-1",
    ...fields,
  };
  setStateText(cluster, stack, "rollback", JSON.stringify(rollback));
}

/** The live `data.x` of a ConfigMap, which `configMapText` sets. `id` is `namespace/name`. */
export function liveValue(cluster: FakeCluster, id: string): string | undefined {
  return textAt(cluster.objects.get(keyFrom(`ConfigMap/${id}`)), "data", "x");
}

/** Deletes the stored revisions of all stacks, so that earlier revisions must be rendered. */
export function removeRevisions(cluster: FakeCluster): void {
  for (const key of cluster.objects.keys()) if (key.includes(".revisions")) cluster.remove(key);
}
