import { CONTROL_KEYS } from "../../../core/model/base/control-keys.ts";
import { type JsonObject, textAt } from "../../../core/model/object/json.ts";
import { labelOf } from "../../../core/model/object/live-object.ts";
import type { Selection } from "../../../ports/cluster-port.ts";

/** A selection as one part of a wider one, whose other parts are the selections of other stacks. */
export interface Partition {
  readonly by: "applySet" | "name" | "namespace";
  readonly value: string;
  readonly wideSelection: Selection;
}

/** Drops the one part in which the selections of different stacks differ. */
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
 * Whether the objects that no stack selects are worth listing with those that stacks do. Of those
 * that are watched by name, only state ConfigMaps and Namespaces are usually the majority.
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
