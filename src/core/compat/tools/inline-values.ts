import { sourcesOf, splitIntoStacks } from "../../compat/argocd/sources.ts";
import type { InlineValues } from "../../drift/adopt/built/declared-values.ts";
import { parseValues } from "../../manifests/inputs/values/merge.ts";
import type { ParsedManifest } from "../../manifests/manifest.ts";
import {
  isJsonObject,
  listAt,
  objectAt,
  type PathSegment,
  textAt,
  valueAt,
} from "../../model/object/json.ts";
import type { ObjectId } from "../../model/object/object-id.ts";

/**
 * Finds the Helm values in the HelmRelease or Application `id`.
 * @param stack The name of the child stack. It selects the source in an Application with several
 * sources, each of which becomes its own stack.
 */
export function findInlineValues(
  objects: readonly ParsedManifest[],
  id: ObjectId,
  stack: string,
): InlineValues | undefined {
  const object = objects.find(
    ({ id: each }) =>
      each.group === id.group &&
      each.kind === id.kind &&
      each.name === id.name &&
      [id.namespace, ""].includes(each.namespace),
  );
  if (object === undefined) return undefined;
  const steps = id.kind === "HelmRelease" ? ["spec", "values"] : locateInApplication(object, stack);
  const renderedValues = valueAt(object.body, ...steps) ?? {};
  const values = typeof renderedValues === "string" ? parseValues(renderedValues) : renderedValues;
  return isJsonObject(values) ? { object, steps, values } : undefined;
}

function locateInApplication({ id, body }: ParsedManifest, stack: string): readonly PathSegment[] {
  const stackSources = splitIntoStacks({ id, body }).find(({ name }) => name === stack);
  const index = sourcesOf(body).indexOf(stackSources?.source ?? {});
  const usesSourcesList = listAt(body, "spec", "sources").length > 0;
  const helm = ["spec", ...(usesSourcesList ? ["sources", index] : ["source"]), "helm"];
  const isText =
    objectAt(body, ...helm, "valuesObject") === undefined &&
    textAt(body, ...helm, "values") !== undefined;
  return [...helm, isText ? "values" : "valuesObject"];
}
