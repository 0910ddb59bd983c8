// What a child's state says about its delete hooks: enough to generate roles once Git has lost them.

import type { Manifest } from "../../manifests/manifest.ts";
import { objectAt, textAt } from "../../model/object/json.ts";
import { apiVersionOf, objectKey, parseObjectId } from "../../model/object/object-id.ts";

/** An object key for each hook. A binding's is followed by the kind and name of its role. */
export function formatDeleteHooks(hooks: readonly Manifest[]): readonly string[] | undefined {
  const entries = hooks.map(({ id, body }) => {
    const role = objectAt(body, "roleRef");
    return [objectKey(id), ...(role ? [textAt(role, "kind"), textAt(role, "name")] : [])].join(" ");
  });
  return entries.length === 0 ? undefined : [...new Set(entries)].toSorted();
}

/** Manifests without content, for the result of `formatDeleteHooks`. */
export function stubDeleteHooks(entries: readonly string[] = []): readonly Manifest[] {
  return entries.flatMap((entry) => {
    const [key = "", kind = "", name = ""] = entry.split(" ");
    const id = parseObjectId(key);
    if (id === undefined) return [];
    const apiVersion = apiVersionOf({ group: id.group, version: "v1" });
    const metadata = { namespace: id.namespace, name: id.name };
    const body = { apiVersion, kind: id.kind, metadata, roleRef: { kind, name } };
    return { id, apiVersion, body, location: { file: "", line: 1, column: 1 } };
  });
}
