import type { AdoptableDrift } from "../../drift/adopt/adoption.ts";
import { findRenderedField } from "../../drift/adopt/built/render-comparison.ts";
import { withChange } from "../../drift/adopt/text/text-change.ts";
import { parsePath } from "../../drift/ownership/fields/path.ts";
import { valueIn } from "../../drift/ownership/fields/resolution.ts";
import { isSubsetOf } from "../../drift/watched-edits.ts";
import type { Manifest } from "../../manifests/manifest.ts";
import {
  isEmptyValue,
  isJsonEqual,
  isJsonObject,
  type JsonObject,
} from "../../model/object/json.ts";
import { type ObjectId, objectKey } from "../../model/object/object-id.ts";
import { findPrerequisites } from "../../rollout/graph/structure/prerequisites.ts";
import { findConfigReferences } from "../../rollout/references/config-references.ts";
import {
  findPodSpecs,
  type PodTemplatePaths,
  referenceTo,
} from "../../rollout/references/pod-references.ts";

/** The manifest that Git renders once these drifts are adopted. File edits are verified against the same changes. */
export function withLiveValues(manifest: Manifest, drifts: readonly AdoptableDrift[]): Manifest {
  return drifts.reduce((edited, drift) => {
    const field = findRenderedField([edited], drift);
    const body = typeof field === "string" ? undefined : withChange(edited.body, field.change);
    return isJsonObject(body) ? { ...edited, body } : edited;
  }, manifest);
}

/**
 * Whether an object from the API server has exactly the live values. An addition without a manager
 * was the server's choice, such as a node port, so there any value will do.
 */
export function storesLiveValues(object: JsonObject, drifts: readonly AdoptableDrift[]): boolean {
  return drifts.every(({ class: kind, path, live, manager }) => {
    const value = valueIn(object, parsePath(path) ?? []);
    if (live === undefined) return value === undefined || isEmptyValue(value);
    return kind === "added" && manager === "" ? value !== undefined : isJsonEqual(value, live);
  });
}

/** Whether a manifest declares the live values, which may also have the server's defaults. */
export function declaresLiveValues({ body }: Manifest, drifts: readonly AdoptableDrift[]): boolean {
  return drifts.every(({ path, live }) => {
    const value = valueIn(body, parsePath(path) ?? []);
    return value === undefined || live === undefined ? value === live : isSubsetOf(value, live);
  });
}

/** The objects that an edited manifest needs, and the original did not. */
export function findNewReferences(
  original: Pick<Manifest, "id" | "body">,
  edited: Pick<Manifest, "id" | "body">,
  templates: PodTemplatePaths,
): readonly ObjectId[] {
  const known = new Set(listRequired(original, templates).map(objectKey));
  return listRequired(edited, templates).filter((id) => !known.has(objectKey(id)));
}

function listRequired(
  { id, body }: Pick<Manifest, "id" | "body">,
  templates: PodTemplatePaths,
): readonly ObjectId[] {
  const configReferences = findPodSpecs({ id, body }, templates).flatMap(findConfigReferences);
  const others = findPrerequisites({ id, body, where: "" }, templates)
    .map((each) => each.id)
    .filter(
      ({ kind, name }) =>
        !configReferences.some((each) => each.kind === kind && each.name === name),
    )
    // Kubernetes creates this account in every namespace.
    .filter(({ kind, name }) => kind !== "ServiceAccount" || name !== "default");
  return [
    ...configReferences
      .filter(({ isOptional }) => !isOptional)
      .map(({ kind, name }) => referenceTo(kind, id.namespace, name)),
    ...others,
  ];
}
