import { attributeValue } from "../../drift/attribution.ts";
import type { Drift } from "../../drift/drift.ts";
import { findFieldOwners } from "../../drift/ownership/field-owners.ts";
import { fieldPath } from "../../drift/ownership/fields/path.ts";
import { isPersonLike } from "../../drift/ownership/rules/field-managers.ts";
import type { Manifest } from "../../manifests/manifest.ts";
import { type JsonObject, valueAt } from "../../model/object/json.ts";
import type { StackRules } from "../model/snapshot.ts";

/** That list is atomic, so any client that changes a schema becomes its owner. */
export const VERSIONS_PATH = fieldPath(["spec", "versions"]);

/** A person's edit of a CRD's schemas. A program that writes them installs its own, newer CRD instead. */
export function findSchemaEdit(
  { body, id }: Manifest,
  live: JsonObject,
  { people = [] }: StackRules,
): Drift | undefined {
  const owners = findFieldOwners(live, VERSIONS_PATH);
  if (!owners.some(({ manager }) => isPersonLike(manager, people))) return undefined;
  return {
    id,
    class: "changed",
    path: "/spec/versions",
    desired: valueAt(body, "spec", "versions"),
    live: valueAt(live, "spec", "versions"),
    ...attributeValue(owners),
  };
}
