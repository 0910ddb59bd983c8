import type { ParsedManifest } from "../../../core/manifests/manifest.ts";
import { kindKey } from "../../../core/model/object/object-id.ts";
import type { SourceCache } from "./source-cache.ts";

type Objects = readonly (readonly ParsedManifest[])[];

/**
 * Adds the Namespace for `createNamespace`, unless Git defines it. A revision without objects gets
 * none, so that it still counts as empty and its prune needs a confirmation.
 */
export function withImplicitNamespace(objects: Objects, name: string, cache: SourceCache): Objects {
  const isInGit = objects.some((file) =>
    file.some(({ id }) => id.name === name && kindKey(id) === "Namespace"),
  );
  if (isInGit || objects.every((file) => file.length === 0)) return objects;
  // The API server sets this label anyway. Without a field to own, the apply would leave
  // `managedFields` empty, and a later manifest would find fields of an unknown manager.
  const metadata = { name, labels: { "kubernetes.io/metadata.name": name } };
  const file = cache.namespaces.get(name) ?? [
    {
      id: { group: "", kind: "Namespace", namespace: "", name },
      apiVersion: "v1",
      body: { apiVersion: "v1", kind: "Namespace", metadata },
      location: { file: "createNamespace", line: 1, column: 1, object: `Namespace/${name}` },
      isImplicit: true,
    },
  ];
  cache.namespaces.set(name, file);
  return [...objects, file];
}
