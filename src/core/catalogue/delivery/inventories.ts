import { type Json, type JsonObject, listAt, textAt } from "../../model/object/json.ts";
import { apiVersionOf, type ObjectRef } from "../../model/object/object-id.ts";

/**
 * The objects that a live Kustomization or Application last applied.
 * Sources: `ResourceInventory` in github.com/fluxcd/kustomize-controller, and `ResourceStatus` in
 * github.com/argoproj/argo-cd.
 */
export function readToolInventory(live: JsonObject): readonly ObjectRef[] {
  return [
    ...listAt(live, "status", "inventory", "entries").map(readFluxEntry),
    ...listAt(live, "status", "resources").map(readArgoEntry),
  ].filter(({ id }) => id.kind !== "" && id.name !== "");
}

/** The id is `<namespace>_<name>_<group>_<kind>`. In the name, `__` stands for a colon. */
function readFluxEntry(entry: Json): ObjectRef {
  const [namespace = "", ...parts] = (textAt(entry, "id") ?? "").split("_");
  const [group = "", kind = ""] = parts.slice(-2);
  const name = parts.slice(0, -2).join("_").replaceAll("__", ":");
  const apiVersion = apiVersionOf({ group, version: textAt(entry, "v") ?? "" });
  return { id: { group, kind, namespace, name }, apiVersion };
}

function readArgoEntry(entry: Json): ObjectRef {
  const [group = "", version = "", kind = "", namespace = "", name = ""] = [
    "group",
    "version",
    "kind",
    "namespace",
    "name",
  ].map((key) => textAt(entry, key));
  return { id: { group, kind, namespace, name }, apiVersion: apiVersionOf({ group, version }) };
}
