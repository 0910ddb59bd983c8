import { CONTROL_KEYS } from "../../../core/model/base/control-keys.ts";
import { type JsonObject, textAt } from "../../../core/model/object/json.ts";
import { labelOf } from "../../../core/model/object/live-object.ts";
import type { Selection } from "../../../ports/cluster-port.ts";

/** One stack's part of a wider selection that several stacks can share. */
export interface Partition {
  readonly by: "applySet" | "name" | "namespace";
  readonly value: string;
  readonly wideSelection: Selection;
}

/**
 * Widens a selection by dropping the filter that differs between stacks: ApplySet, name or
 * namespace.
 */
export function partitionOf(selection: Selection): Partition {
  const { labelSelector, name, namespace } = selection;
  const [, label, applySet = ""] = /^([^=]+)=([\w.-]+)$/.exec(labelSelector) ?? [];
  if (label === CONTROL_KEYS.partOf) {
    return {
      by: "applySet",
      value: applySet,
      wideSelection: { ...selection, labelSelector: label },
    };
  }
  return name === ""
    ? { by: "namespace", value: namespace, wideSelection: { ...selection, namespace: "" } }
    : { by: "name", value: name, wideSelection: { ...selection, name: "" } };
}

/**
 * Whether one wide list is worthwhile, although it also returns objects that no stack selects. For
 * watches by name, it is only for state ConfigMaps and Namespaces, where stacks usually select most
 * objects.
 */
export function isWorthListing(by: Partition["by"], { kind }: Selection): boolean {
  return by !== "name" || kind === "ConfigMap" || kind === "Namespace";
}

/** The `value` of the partition that an object is in. */
export function partitionValueOf(object: JsonObject, by: Partition["by"]): string {
  const value =
    by === "applySet" ? labelOf(object, CONTROL_KEYS.partOf) : textAt(object, "metadata", by);
  return value ?? "";
}
