import type { Profile } from "../../../core/catalogue/profiles/profiles.ts";
import type { CommonMetadata } from "../../../core/manifests/inputs/common-metadata.ts";
import type { ParsedManifest, Warning } from "../../../core/manifests/manifest.ts";
import { kindKey } from "../../../core/model/object/object-id.ts";
import type { SourceCache } from "./source-cache.ts";

type ObjectsByFile = readonly (readonly ParsedManifest[])[];

interface Options {
  readonly defaultNamespace: string;
  readonly createNamespace?: boolean | undefined;
  readonly namespaceMetadata?: CommonMetadata | undefined;
  readonly profile?: Profile | undefined;
  readonly cache: SourceCache;
}

/**
 * Adds the Namespace for `createNamespace`, unless Git defines it. A revision without objects gets
 * none, so that it still counts as empty and its prune needs a confirmation.
 */
export function withNamespace(objects: ObjectsByFile, options: Options): ObjectsByFile {
  const { defaultNamespace: name, createNamespace, namespaceMetadata, cache } = options;
  if (
    createNamespace !== true ||
    isInGit(objects, name) ||
    objects.every((file) => file.length === 0)
  ) {
    return objects;
  }
  // The API server sets this label anyway. Without a field to own, the apply would leave
  // `managedFields` empty, and a later apply would assign the fields to `before-first-apply`.
  const nameKeys = [
    "kubernetes.io/metadata.name",
    options.profile?.namespaceNameLabel ?? [],
  ].flat();
  const labels = {
    ...namespaceMetadata?.labels,
    ...Object.fromEntries(nameKeys.map((each) => [each, name])),
  };
  // With `namespaceMetadata`, the stack owns the Namespace to keep that metadata in sync, but never deletes
  // it.
  const annotations = { ...namespaceMetadata?.annotations, "lockstep.dev/prune": "disabled" };
  const metadata = { name, labels, ...(namespaceMetadata && { annotations }) };
  const key = JSON.stringify(metadata);
  const file = cache.namespaces.get(key) ?? [
    {
      id: { group: "", kind: "Namespace", namespace: "", name },
      apiVersion: "v1",
      body: { apiVersion: "v1", kind: "Namespace", metadata },
      location: { file: "createNamespace", line: 1, column: 1, object: `Namespace/${name}` },
      ...(namespaceMetadata === undefined && { isImplicit: true as const }),
    },
  ];
  cache.namespaces.set(key, file);
  return [...objects, file];
}

/** Only `validate` treats it as an error. A stack that runs with these settings must keep syncing. */
export const METADATA_WITHOUT_CREATE: Warning = {
  where: "namespaceMetadata",
  code: "UnusedMetadata",
  what: "it has no effect, because createNamespace is not true",
};

/** Warns if `withNamespace` does not apply `namespaceMetadata`. */
export function findNamespaceWarnings(
  objects: ObjectsByFile,
  options: Options,
): readonly Warning[] {
  const { defaultNamespace: name, createNamespace, namespaceMetadata } = options;
  if (namespaceMetadata === undefined) return [];
  if (createNamespace !== true) return [METADATA_WITHOUT_CREATE];
  const what = `it has no effect, because Git has a manifest of Namespace ${name}`;
  return isInGit(objects, name) ? [{ where: "namespaceMetadata", what }] : [];
}

function isInGit(objects: ObjectsByFile, name: string): boolean {
  return objects.some((file) =>
    file.some(({ id }) => id.name === name && kindKey(id) === "Namespace"),
  );
}
