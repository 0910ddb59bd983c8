// Without a kustomization, Flux reads a folder with all its subfolders, even one that another
// Kustomization reads. Both then apply the same objects. Lockstep leaves those to the child.

import { findConfiguredSource } from "../../compat/flux/configured-sources.ts";
import { FLUX } from "../../compat/flux/flux.ts";
import { GROUPS } from "../../compat/flux/names.ts";
import { clampPath, locateFolder } from "../../compat/flux/sources.ts";
import { KUSTOMIZATION_SPEC, readSpec } from "../../compat/flux/specs.ts";
import { sourceKeysOf } from "../../compat/repositories.ts";
import type { ToolObject } from "../../compat/tool.ts";
import type { StackConfig } from "../../config/agent-config.ts";
import { isWithin, normalizeFolder } from "../../manifests/files/source-tree.ts";
import type { ParsedManifest } from "../../manifests/manifest.ts";
import { objectAt, textAt } from "../../model/object/json.ts";
import { type ObjectId, objectKey } from "../../model/object/object-id.ts";
import { readToolObject } from "../tools/tools.ts";

/** A subfolder of a stack that one of its Kustomizations reads. */
interface Subfolder {
  readonly path: string;
  readonly targetNamespace: string | undefined;
}

/**
 * Builds a test for the objects of `stack` that a Kustomization among `toolDocuments` applies from the same
 * file. `undefined` if there can be none.
 */
export function matchObjectsOfChildren(
  toolDocuments: readonly ParsedManifest[],
  stack: StackConfig,
): ((manifest: ParsedManifest) => boolean) | undefined {
  if (stack.children?.from.includes("flux") !== true) return undefined;
  const own = normalizeFolder(stack.source.path);
  const candidates = toolDocuments.filter(({ body, id, location }) => {
    if (id.group !== GROUPS.kustomize) return false;
    const path = clampPath(textAt(body, "spec", "path") ?? ".");
    return path !== own && isWithin(path, own) && !isWithin(location.file, path);
  });
  const subfolders = candidates.flatMap((each) => readSubfolder(each, toolDocuments, stack) ?? []);
  if (subfolders.length === 0) return undefined;
  return ({ id, location }) =>
    subfolders.some(
      ({ path, targetNamespace = id.namespace }) =>
        isWithin(location.file, path) && ["", targetNamespace].includes(id.namespace),
    );
}

function readSubfolder(
  kustomization: ParsedManifest,
  toolDocuments: readonly ParsedManifest[],
  stack: StackConfig,
): Subfolder | undefined {
  function read(manifest: ParsedManifest | undefined): ToolObject | undefined {
    if (manifest === undefined) return undefined;
    // The folder does not depend on the object's secrets, which can take long to read.
    const { rendering: _, ...withoutSecrets } = manifest;
    return readToolObject(withoutSecrets, [FLUX], stack.namespace);
  }
  function find(wanted: ObjectId): ToolObject | undefined {
    const inGit = toolDocuments.find(
      ({ id }) =>
        objectKey({ ...id, namespace: id.namespace || stack.namespace }) === objectKey(wanted),
    );
    return findConfiguredSource(wanted, stack) ?? read(inGit);
  }
  const referrer = read(kustomization);
  const spec = referrer && readSpec(referrer, KUSTOMIZATION_SPEC);
  if (referrer === undefined || spec?.ok !== true) return undefined;
  const { namePrefix, nameSuffix, path, serviceAccountName, sourceRef, targetNamespace } =
    spec.value;
  // These make other objects of the files, or may need the parent to apply the child's account.
  const cluster = objectAt(referrer.body, "spec", "kubeConfig");
  if ((namePrefix ?? nameSuffix ?? serviceAccountName ?? cluster) !== undefined) return undefined;
  const context = {
    parent: stack,
    find,
    toSourceSettings: (keys = {}) => sourceKeysOf(keys, stack),
  };
  const folder = locateFolder({ referrer, reference: sourceRef, context }, path);
  const readsSameFiles =
    folder.ok &&
    Object.keys(folder.value.source).every((key) => /^(?:path|conventions)$/.test(key));
  return readsSameFiles && sourceRef.kind !== "ExternalArtifact"
    ? { path: clampPath(path), targetNamespace }
    : undefined;
}
