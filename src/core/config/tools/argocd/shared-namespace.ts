import { compareText } from "../../../model/base/text.ts";
import { isJsonEqual, type Json, textAt } from "../../../model/object/json.ts";
import type { MappingContext, ToolObject } from "../tool.ts";
import { findOtherCluster } from "./destination.ts";
import { namespaceMetadataOf, syncsAutomatically } from "./sync-policy.ts";

/**
 * Whether a sibling keeps the same metadata on an Application's namespace. A Namespace can belong to
 * only one stack: that of the automated Application whose name comes first.
 */
export function isNamespaceManagedBySibling(
  application: ToolObject,
  metadata: Json,
  { memos, parent, siblings }: MappingContext,
): boolean {
  const manager = memos
    .call(listManagers, siblings, parent.clusterName)
    .get(namespaceOf(application));
  return (
    manager !== undefined &&
    manager.id.name !== application.id.name &&
    isJsonEqual(namespaceMetadataOf(manager.body), metadata)
  );
}

function listManagers(
  siblings: readonly ToolObject[],
  clusterName: string | undefined,
): ReadonlyMap<string, ToolObject> {
  const candidates = siblings.filter(
    ({ body }) =>
      namespaceMetadataOf(body) !== undefined &&
      syncsAutomatically(body) &&
      findOtherCluster(body, clusterName) === undefined,
  );
  // Of several entries with one key, a Map keeps the last.
  return new Map(
    candidates
      .toSorted((a, b) => compareText(b.id.name, a.id.name))
      .map((each) => [namespaceOf(each), each]),
  );
}

function namespaceOf({ body }: ToolObject): string {
  return textAt(body, "spec", "destination", "namespace") ?? "";
}
