import { CONTROL_KEYS } from "../../../core/model/base/control-keys.ts";
import { type JsonObject, textAt } from "../../../core/model/object/json.ts";
import { labelOf } from "../../../core/model/object/live-object.ts";
import type { ObjectSelection } from "../../../ports/cluster-port.ts";

/**
 * A selection, split into a wide selection that several stacks can watch together and the one
 * filter that narrows it again. For pods in `shop`, `wideSelection` is all pods, `by` is
 * `namespace` and `value` is `shop`.
 */
export interface Partition {
  readonly by: "applySet" | "name" | "namespace";
  readonly value: string;
  readonly wideSelection: ObjectSelection;
}

/**
 * Widens a selection by dropping the filter that differs between stacks: ApplySet, name or
 * namespace.
 */
export function partitionOf(selection: ObjectSelection): Partition {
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
 * Whether one list of the wide selection should replace a list per informer. A wide list also
 * returns objects that no stack selects. Selections by name therefore share one only for ConfigMaps
 * (the stacks' state) and Namespaces, where the stacks usually select most objects.
 */
export function isSharedListWorthwhile(by: Partition["by"], { kind }: ObjectSelection): boolean {
  return by !== "name" || kind === "ConfigMap" || kind === "Namespace";
}

/** The object's ApplySet, name or namespace, depending on `by`. */
export function partitionValueOf(object: JsonObject, by: Partition["by"]): string {
  const value =
    by === "applySet" ? labelOf(object, CONTROL_KEYS.partOf) : textAt(object, "metadata", by);
  return value ?? "";
}
