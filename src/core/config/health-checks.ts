import { groupOf, type ObjectRef } from "../model/object/object-id.ts";
import type { StackConfig } from "./agent-config.ts";

/**
 * The objects of `gates.healthChecks`. Each defaults to the stack's namespace, even a
 * cluster-scoped one, because the scope of a kind is not known before API discovery.
 */
export function listHealthCheckRefs(stack: StackConfig): readonly ObjectRef[] {
  return (stack.gates.healthChecks ?? []).flatMap(
    ({ apiVersion = "v1", kind, namespace = stack.namespace, name }) =>
      kind === undefined || name === undefined
        ? []
        : [{ apiVersion, id: { group: groupOf(apiVersion), kind, namespace, name } }],
  );
}
