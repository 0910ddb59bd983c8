import { objectKey } from "../../model/object/object-id.ts";
import type { Edge } from "../../rollout/graph/model/edge.ts";
import type { ObjectStatus, StackStatus } from "../../state/status/status-document.ts";

/** Lists each workload's inferred edges in a plan. A stored status has only those that hold something. */
export function withCalls(plan: StackStatus, edges: readonly Edge[] | undefined): StackStatus {
  if (edges === undefined) return plan;
  const byCaller = Map.groupBy(edges, ({ dependent }): string => objectKey(dependent));
  const objects = plan.objects.map((each): ObjectStatus => {
    const { calls: _, ...object } = each;
    const calls = byCaller.get(object.id)?.map(({ target, origin, informational }) => ({
      to: objectKey(target),
      origin,
      ...(informational && { together: true as const }),
    }));
    return { ...object, ...(calls && { calls }) };
  });
  return { ...plan, objects };
}
