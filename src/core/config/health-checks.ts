import { groupOf, type ObjectRef } from "../model/object/object-id.ts";
import type { StackConfig } from "./agent-config.ts";

/** The objects of `gates.healthChecks`. Each has a namespace, because its kind's scope is not known yet. */
export function listCheckedObjects(stack: StackConfig): readonly ObjectRef[] {
  return (stack.gates.healthChecks ?? []).flatMap(
    ({ apiVersion = "v1", kind, namespace = stack.namespace, name }) =>
      kind === undefined || name === undefined
        ? []
        : [{ apiVersion, id: { group: groupOf(apiVersion), kind, namespace, name } }],
  );
}
